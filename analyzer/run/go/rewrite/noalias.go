//go:build !go1.23

// The counterpart of alias.go before Go 1.23, where package types resolves aliases by itself.

package main

import "go/types"

func unalias(t types.Type) types.Type { return t }

//go:build go1.23

// Resolves type aliases when the rewriter is built with Go 1.23 or later, where package types represents them as types
// of their own. noalias.go is the counterpart for older versions.

package main

import (
	"go/types"
	"os"
)

// This module's own language version would turn generic aliases off in package types.
func init() { os.Setenv("GODEBUG", os.Getenv("GODEBUG")+",gotypesalias=1") }

func unalias(t types.Type) types.Type { return types.Unalias(t) }

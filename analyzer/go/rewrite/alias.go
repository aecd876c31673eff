//go:build go1.23

package main

import (
	"go/types"
	"os"
)

// This module's own language version would turn generic aliases off in package types.
func init() { os.Setenv("GODEBUG", os.Getenv("GODEBUG")+",gotypesalias=1") }

func unalias(t types.Type) types.Type { return types.Unalias(t) }

// Reads names.txt, which the inference for Rust uses too.

package main

import (
	_ "embed"
	"strings"
)

//go:embed names.txt
var namesFile string

// namesOf returns the patterns for a key of the state mapping, the best one first.
func namesOf(key string) []string {
	for _, line := range strings.Split(namesFile, "\n") {
		if words := strings.Fields(line); len(words) > 1 && words[0] == key {
			return words[1:]
		}
	}
	panic("names.txt has no key " + key)
}

// Package a has variables that the linker sets.
package a

var early = mark()

var version, cluster = "dev", ""

var (
	build    string
	greeting = "version " + version
)

func mark() bool {
	cluster += "!"
	return true
}

// Settings also changes them, which no other start may see.
func Settings() string {
	defer func() { version, build = "changed", "changed" }()
	return greeting + ", " + cluster + ", " + build
}

//go:build !go1.23

// Replaces stacks_profile.go in a Go whose goroutine profile has another form.

package rt

func profiledStacks(tasks []quietTask) []stack { return make([]stack, len(tasks)) }

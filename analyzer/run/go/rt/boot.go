//go:build !darwin

// Reads the id of the machine's current boot on Linux.

package rt

import "os"

// bootID identifies this boot of the machine. Traces with the same ID share a clock.
func bootID() (string, error) {
	id, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return string(id), err
}

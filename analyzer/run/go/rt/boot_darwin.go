// Reads the id of the machine's current boot on macOS. See boot.go.

package rt

import "syscall"

func bootID() (string, error) { return syscall.Sysctl("kern.bootsessionuuid") }

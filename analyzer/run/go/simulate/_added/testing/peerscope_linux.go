package testing

import (
	"os"
	"syscall"
)

// A test binary that the peerscope command starts directly must not outlive it.
func init() {
	const variable = "PEERSCOPE_END_WITH_PARENT"
	if os.Getenv(variable) != "" {
		os.Unsetenv(variable)
		syscall.RawSyscall(syscall.SYS_PRCTL, syscall.PR_SET_PDEATHSIG, uintptr(syscall.SIGKILL), 0)
	}
}

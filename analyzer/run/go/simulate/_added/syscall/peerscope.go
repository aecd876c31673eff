// Lets package syscall end a simulation when the program does something that cannot be simulated.

package syscall

import "runtime"

func simRefuse(cause string) { runtime.PeerscopeRefuse(cause) }

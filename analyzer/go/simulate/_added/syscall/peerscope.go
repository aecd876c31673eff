package syscall

import "runtime"

func simRefuse(cause string) { runtime.PeerscopeRefuse(cause) }

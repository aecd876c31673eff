// Lets package os tell a node of a scenario from the test.

package os

import "runtime"

func simIsInNode() bool { return runtime.PeerscopeOwnNode() != nil }

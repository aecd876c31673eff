// Reports the numbers that the top-level functions return, so that the event of a choice can name them.

package rand

import "runtime"

func simGave[T any](result T) T {
	if runtime.PeerscopeAwaitsResult {
		runtime.PeerscopeGave(result)
	}
	return result
}

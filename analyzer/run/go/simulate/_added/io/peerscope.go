// Reports the uses of a pipe. Only their order with its closing can change a result.

package io

import "runtime"

func (p *pipe) simObserve(closes bool) { runtime.PeerscopeObserve("", closes, p) }

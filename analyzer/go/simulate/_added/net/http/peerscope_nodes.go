// Gives each node of a scenario its own default transport and default mux.

package http

import "runtime"

func (t *Transport) simOwn() *Transport {
	if runtime.PeerscopeOwnNode() == nil || DefaultTransport != RoundTripper(t) {
		return t
	}
	return runtime.PeerscopeOwn(t, t.Clone)
}

func (mux *ServeMux) simOwn() *ServeMux {
	if mux != &defaultServeMux {
		return mux
	}
	return runtime.PeerscopeOwn(mux, NewServeMux)
}

func (mux *serveMux121) simOwn() *serveMux121 {
	if mux != &defaultServeMux.mux121 {
		return mux
	}
	return &defaultServeMux.simOwn().mux121
}

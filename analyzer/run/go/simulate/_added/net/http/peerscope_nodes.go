// Gives each node of a scenario its own default mux, client and transport.

package http

import "runtime"

func init() {
	runtime.PeerscopePerNode(&DefaultServeMux, NewServeMux)
	runtime.PeerscopePerNode(&DefaultClient, func() *Client { return &Client{} })
	runtime.PeerscopePerNode(&DefaultTransport, func() RoundTripper {
		if shared, ok := DefaultTransport.(*Transport); ok {
			own := shared.Clone()
			own.TLSNextProto = nil // It would lead to the shared connections of HTTP/2.
			return own
		}
		return DefaultTransport
	})
}

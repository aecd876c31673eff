// Package labgob encodes RPC payloads and persistent state.
package labgob

import (
	"encoding/gob"
	"io"
)

// NewEncoder returns an encoder that writes to w.
func NewEncoder(w io.Writer) *gob.Encoder { return gob.NewEncoder(w) }

// NewDecoder returns a decoder that reads from r.
func NewDecoder(r io.Reader) *gob.Decoder { return gob.NewDecoder(r) }

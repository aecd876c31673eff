// Shares the work on descriptions of types among all Encoders and Decoders. The file's name makes its init function
// run after those that fill the package's tables.

package gob

import (
	"bytes"
	"reflect"
	"sync/atomic"
)

// simWireTypes make up the description of a type. Iterating over the keys of simEngines would count as a choice.
var simWireTypes = [...]any{&wireType{}, arrayType{}, sliceType{}, structType{}, fieldType{}, mapType{}, gobEncoderType{}}

// simEngines decode those types. They involve only built-in type ids, so they suit any stream.
var simEngines map[reflect.Type]map[typeId]**decEngine

func init() {
	dec := NewDecoder(new(bytes.Reader))
	if _, err := dec.getDecEnginePtr(tWireType, userType(reflect.TypeFor[*wireType]())); err != nil {
		panic(err)
	}
	simEngines = dec.decoderCache
}

// simShareEngines gives a Decoder all keys that compiling those engines would add to its cache. It uses only the first,
// but the growth of a map is an arrival that schedules count.
func (dec *Decoder) simShareEngines() {
	if dec.decoderCache[reflect.TypeFor[*wireType]()] != nil {
		return
	}
	for _, value := range simWireTypes {
		local := reflect.TypeOf(value)
		dec.decoderCache[local] = simEngines[local]
	}
	// A program can decode into this exported type, which adds an engine.
	dec.decoderCache[reflect.TypeFor[CommonType]()] = map[typeId]**decEngine{}
}

// simDescription is the encoded description of a type, once an Encoder has sent it.
type simDescription struct{ simEncoded atomic.Pointer[[]byte] }

// simDescribe appends the description to b. The first time, encode does that.
func (d *simDescription) simDescribe(b *encBuffer, encode func()) {
	if known := d.simEncoded.Load(); known != nil {
		b.Write(*known)
		return
	}
	start := b.Len()
	encode()
	encoded := bytes.Clone(b.Bytes()[start:])
	d.simEncoded.Store(&encoded)
}

// Edits that keep encoding/gob from repeating its setup. A lab makes an Encoder and a Decoder for each message, and
// exchanging the descriptions of types would be a third of its time.

package simulate

var gobEdits = []edit{
	replace("encoding/gob/decoder.go", "wire := new(wireType)", "dec.simShareEngines(); $0"),
	// A shared engine must read from the Decoder that runs it, not from the one that compiled it.
	replace("encoding/gob/decode.go", "dec.decodeStruct(*enginePtr, value)", "state.$0"),

	replace("encoding/gob/type.go", "type typeInfo struct {", "$0 simDescription;"),
	replace("encoding/gob/encoder.go", "enc.encode(state.b, reflect.ValueOf(info.wire), wireTypeUserInfo)", "info.simDescribe(state.b, func() { $0 })"),
}

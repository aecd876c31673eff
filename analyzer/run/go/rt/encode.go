// Encodes the values of an event's fields in the binary trace format.

package rt

import (
	"math"
	"strings"
	"unicode/utf8"
)

// Fields is a map, written as alternating keys and values.
type Fields []interface{}

const maxText = 8 << 10

// Type tags of values.
const (
	tagNull = iota
	tagFalse
	tagTrue
	tagUnsigned
	tagNegative
	tagFloat
	tagText
	_
	tagList
	tagMap
)

// encoder writes into a fixed buffer, and only counts the bytes that do not fit.
type encoder struct {
	bytes []byte
	n     int
}

func (e *encoder) fits() bool { return e.n <= len(e.bytes) }

func (e *encoder) byte(b byte) {
	if e.n < len(e.bytes) {
		e.bytes[e.n] = b
	}
	e.n++
}

func (e *encoder) varint(v uint64) {
	for ; v >= 0x80; v >>= 7 {
		e.byte(byte(v) | 0x80)
	}
	e.byte(byte(v))
}

func (e *encoder) tagged(tag byte, v uint64) {
	e.byte(tag)
	e.varint(v)
}

func (e *encoder) integer(v int64) {
	if v >= 0 {
		e.tagged(tagUnsigned, uint64(v))
	} else {
		e.tagged(tagNegative, uint64(v<<1^v>>63))
	}
}

// privateCopy returns a copy that library code can read without a race report.
func privateCopy(text string) string {
	bytes := make([]byte, len(text))
	for i := range bytes {
		bytes[i] = text[i]
	}
	return string(bytes)
}

func (e *encoder) text(text string) {
	if len(text) > maxText {
		text = shortened(text, maxText)
	}
	for _, r := range text {
		if r == utf8.RuneError {
			text = strings.ToValidUTF8(privateCopy(text), "\uFFFD")
			break
		}
	}
	e.varint(uint64(len(text)))
	for i := 0; i < len(text); i++ {
		e.byte(text[i])
	}
}

func encodeList[T any](e *encoder, list []T) {
	e.tagged(tagList, uint64(len(list)))
	for i := range list {
		e.value(list[i])
	}
}

func (e *encoder) value(value interface{}) {
	switch v := value.(type) {
	case bool:
		if v {
			e.byte(tagTrue)
		} else {
			e.byte(tagFalse)
		}
	case int:
		e.integer(int64(v))
	case *int:
		e.integer(int64(*v))
	case *uint64:
		e.tagged(tagUnsigned, *v)
	case *string:
		e.byte(tagText)
		e.text(*v)
	case int32:
		e.integer(int64(v))
	case int64:
		e.integer(v)
	case uint64:
		e.tagged(tagUnsigned, v)
	case float64:
		e.byte(tagFloat)
		for shift := 0; shift < 64; shift += 8 {
			e.byte(byte(math.Float64bits(v) >> shift))
		}
	case string:
		e.byte(tagText)
		e.text(v)
	case []int:
		encodeList(e, v)
	case []string:
		encodeList(e, v)
	case []interface{}:
		encodeList(e, v)
	case Fields:
		e.tagged(tagMap, uint64(len(v)/2))
		for i := 0; i+1 < len(v); i += 2 {
			e.text(v[i].(string))
			e.value(v[i+1])
		}
	default:
		e.byte(tagNull)
	}
}

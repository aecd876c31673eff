// The texts of a detailed replay. A record has only the ends of a long string, and a hash of a struct. This file has each
// distinct long string once in full, and the fields of each struct that is the key of a map.

package rt

import (
	"reflect"
	"strconv"
	"unsafe"
)

const (
	maxTextsSize = 32 << 20
	maxTextSize  = 64 << 10
	// The file begins with its used size.
	textsHeaderSize = 8
	// A text follows the summary in its records (8 bytes), the type of a key or else 0 (4), and its length (4).
	textHeaderSize = 16
)

var (
	texts     []byte // The mapped file, or nil.
	keptTexts table[bool]
)

// openTexts ignores errors, because the analyzer reports the strings that it lacks.
func openTexts(path string) {
	if mapped, err := mapNewFile(path, maxTextsSize); err == nil {
		texts = mapped
		*usedByTexts() = textsHeaderSize
	}
}

func usedByTexts() *uint64 { return (*uint64)(unsafe.Pointer(&texts[0])) }

func isTextKept(summary uint64, keyType uint32) bool {
	return keptTexts.get(mix(uint64(keyType), summary))
}

func keepText(summary uint64, keyType uint32, text string) {
	if texts == nil || len(text) > maxTextSize || isTextKept(summary, keyType) {
		return
	}
	start := *usedByTexts()
	end := start + textHeaderSize + uint64(len(text))
	if end > maxTextsSize {
		return
	}
	keptTexts.put(mix(uint64(keyType), summary), true)
	for i, word := range [2]uint64{summary, uint64(len(text))<<32 | uint64(keyType)} {
		for j := 0; j < 8; j++ {
			texts[start+uint64(8*i+j)] = byte(word >> (8 * j))
		}
	}
	// The race detector would see the builtin copy.
	for i := 0; i < len(text); i++ {
		texts[start+textHeaderSize+uint64(i)] = text[i]
	}
	*usedByTexts() = end
}

// keepKey keeps the text of a map's key, if that is a struct.
func (t *valueType) keepKey(p unsafe.Pointer) {
	if t.kind != reflect.Struct {
		return
	}
	if _, summary, _ := t.summarize(p); !isTextKept(summary, t.id) {
		keepText(summary, t.id, t.keyText(p))
	}
}

func (t *valueType) keyText(p unsafe.Pointer) string {
	switch {
	case t.isConcealed(p):
	case t.kind == reflect.Struct:
		text := ""
		for i, field := range t.fields {
			if i > 0 {
				text += " "
			}
			text += t.names[i] + ":" + field.keyText(unsafe.Add(p, t.offsets[i]))
		}
		return "{" + text + "}"
	case t.kind == reflect.String:
		return privateCopy(*(*string)(p))
	case t.kind == reflect.Bool:
		return strconv.FormatBool(*(*bool)(p))
	case reflect.Int <= t.kind && t.kind <= reflect.Int64:
		_, number, _ := t.summarize(p)
		return strconv.FormatInt(int64(number), 10)
	case reflect.Uint <= t.kind && t.kind <= reflect.Uint64:
		return strconv.FormatUint(readNumber(p, t.size), 10)
	}
	return "…"
}

// Finds the largest part of an encoded value, in a replay with values. The sizes of parts are estimates of gob's.

package rt

import (
	"fmt"
	"math"
	"math/bits"
	"reflect"
	"strconv"
)

const (
	minDividedBytes = 32
	// A type with its own encoding may have cycles.
	maxSizedDepth, maxSizedValues = 16, 1 << 20
)

// sizedPart is a value, or a field, element or entry in one.
type sizedPart struct {
	selector      string // As in ".Command" or "[3]".
	bytes, length int    // The length is 0 unless it is a slice, array or map.
	fields        string // Of the outermost struct, the bytes of each.
	address, size uint64
	inMap, key    uint64 // As in the records of values.
	largest       *sizedPart
}

// sizer counts the values that it has visited.
type sizer int

func largestParts(v reflect.Value) *sizedPart {
	whole := &sizedPart{}
	withoutChoices(func() { whole.divide(v, 0) })
	return whole
}

// eachPart visits what gob encodes of a struct or a container. Only an entry of a map has a key.
func eachPart(v reflect.Value, visit func(index int, key, part reflect.Value)) {
	switch v.Kind() {
	case reflect.Struct:
		for i := 0; i < v.NumField(); i++ {
			if field := v.Field(i); field.CanInterface() && !field.IsZero() {
				visit(i, reflect.Value{}, field)
			}
		}
	case reflect.Slice, reflect.Array:
		for i := 0; i < v.Len(); i++ {
			visit(i, reflect.Value{}, v.Index(i))
		}
	case reflect.Map:
		for it := v.MapRange(); it.Next(); {
			visit(0, it.Key(), it.Value())
		}
	}
}

func numberBytes(n uint64) int {
	if n < 128 {
		return 1
	}
	return 1 + (bits.Len64(n)+7)/8
}

func (s *sizer) bytes(v reflect.Value, depth int) int {
	*s++
	switch kind := v.Kind(); {
	case kind == reflect.Invalid || depth > maxSizedDepth || *s > maxSizedValues:
		return 0
	case v.CanInt():
		return numberBytes(uint64(v.Int()<<1 ^ v.Int()>>63))
	case v.CanUint():
		return numberBytes(v.Uint())
	case v.CanFloat():
		return numberBytes(bits.ReverseBytes64(math.Float64bits(v.Float())))
	case kind == reflect.String || isEncoded(v):
		return numberBytes(uint64(v.Len())) + v.Len()
	case kind == reflect.Pointer:
		return s.bytes(v.Elem(), depth+1)
	case kind == reflect.Interface && !v.IsNil():
		// The name and ID of the type, and two lengths.
		return len(v.Elem().Type().String()) + 4 + s.bytes(v.Elem(), depth+1)
	}
	total := 1
	eachPart(v, func(_ int, key, part reflect.Value) {
		if total += s.bytes(key, depth+1) + s.bytes(part, depth+1); v.Kind() == reflect.Struct {
			total++
		}
	})
	return total
}

// divide finds the largest part of v, and divides that in turn if it is most of v.
func (p *sizedPart) divide(v reflect.Value, depth int) {
	if v = indirect(v); isEncoded(v) || depth > maxSizedDepth {
		return
	}
	var s sizer
	var largest mapEntry
	var position, most, total int
	eachPart(v, func(index int, key, part reflect.Value) {
		bytes := s.bytes(key, 0) + s.bytes(part, 0)
		if total += bytes; bytes > most {
			largest, position, most = mapEntry{key, part}, index, bytes
		}
		if v.Kind() != reflect.Struct {
			p.length++
		} else if depth == 0 {
			p.fields += ", `" + v.Type().Field(index).Name + "` " + strconv.Itoa(bytes)
		}
	})
	if most == 0 || s > maxSizedValues {
		p.fields = ""
		return
	}
	part := &sizedPart{selector: "[" + strconv.Itoa(position) + "]", bytes: most}
	if v.Kind() == reflect.Struct {
		part.selector = "." + v.Type().Field(position).Name
	} else if v.Kind() == reflect.Map {
		part.setKey(v, largest.key)
	}
	if largest.value.CanAddr() {
		part.address, part.size = uint64(largest.value.UnsafeAddr()), uint64(largest.value.Type().Size())
	}
	if p.largest = part; 2*most > total || v.Kind() == reflect.Struct {
		part.divide(largest.value, depth+1)
	}
}

func (p *sizedPart) setKey(m, key reflect.Value) {
	text := string(describe(nil, key))
	if len(text) > maxTail {
		text = text[:maxTail] + "…"
	}
	if key.Kind() == reflect.String {
		text = strconv.Quote(text)
	}
	p.selector, p.inMap = "["+text+"]", uint64(m.Pointer())
	if values != nil {
		stored := reflect.New(key.Type())
		stored.Elem().Set(key)
		_, p.key, _ = describeType(key.Type()).summarize(stored.UnsafePointer())
	}
}

// words continues a sentence about the value with this name. It names each container, and the innermost part.
func (p *sizedPart) words(name string) (text string) {
	if p != nil && p.fields != "" {
		text = "; its fields take about" + p.fields[1:]
	}
	for ; p != nil; p = p.largest {
		switch name += p.selector; {
		case p.selector == "" && p.length > 0:
			text += fmt.Sprintf("; its length is %d", p.length)
		case p.length > 0:
			text += fmt.Sprintf("; `%s` has length %d and about %d bytes", name, p.length, p.bytes)
		case p.selector != "" && p.largest == nil:
			text += fmt.Sprintf("; the largest part is `%s`, with about %d bytes", name, p.bytes)
		}
	}
	return text
}

// places lists where the largest parts are in memory, from the outermost.
func (p *sizedPart) places(name string) (places []interface{}) {
	for ; p != nil; p = p.largest {
		if name += p.selector; p.inMap != 0 {
			places = append(places, Fields{"name", name, "map", p.inMap, "key", p.key})
		} else if p.address != 0 {
			places = append(places, Fields{"name", name, "address", p.address, "size", p.size})
		}
	}
	return places
}

// Keeps secrets out of a detailed replay that a report has started.
//
// A program can cut, join and encode a secret, so no comparison recognizes it. A program that may hold one therefore has
// none of its texts recorded. Each gets a serial number instead, which still shows where it came from.

package rt

import (
	"os"
	"reflect"
	"strconv"
	"strings"
	"syscall"
	"unsafe"
)

// concealEnv is "all" if the run has called noteSecrets, or "redacted" for only the strings whose type hides them. The
// replay for a question does not have it.
const concealEnv = "PEERSCOPE_CONCEAL"

// Smaller numbers occur in any environment.
const smallestSecretNumber = 1000

var (
	concealsAll      = os.Getenv(concealEnv) == "all"
	concealsRedacted = os.Getenv(concealEnv) != ""
	secretNumbers    table[bool]
	serialNumbers    table[uint64] // By the summary that each replaces.
	concealedType    *valueType
)

// concealNumbersIn notes the numbers that the program can parse from these variables and arguments.
func concealNumbersIn(inputs []string) {
	isNoDigit := func(letter rune) bool { return letter < '0' || letter > '9' }
	for _, input := range inputs {
		if strings.HasPrefix(input, "PEERSCOPE_") {
			continue
		}
		for _, digits := range strings.FieldsFunc(input, isNoDigit) {
			if number, err := strconv.ParseUint(digits, 10, 64); err == nil && number >= smallestSecretNumber {
				secretNumbers.put(number, true)
			}
		}
	}
}

// isConcealed reports whether the value at p is left out of the replay.
func (t *valueType) isConcealed(p unsafe.Pointer) bool {
	if t.kind == reflect.String {
		text := *(*string)(p)
		if concealsAll {
			return text != ""
		}
		return concealsRedacted && hasOwnFormat(t.of) && veil{true, knownText(t.of, p)}.hidesText(text)
	}
	if !concealsAll {
		return false
	}
	// A named type of that size is an enumeration.
	isUnnamed := t.of.PkgPath() == ""
	switch {
	case t.kind == reflect.Array, t.kind == reflect.Uint8 && isUnnamed:
		return true
	case t.kind == reflect.Int32 && isUnnamed && *(*rune)(p) >= ' ':
		return true
	case reflect.Int <= t.kind && t.kind <= reflect.Uint64:
		return secretNumbers.get(readNumber(p, t.size))
	}
	return false
}

// conceal returns the type and the number that stand for the value at p.
func (t *valueType) conceal(p unsafe.Pointer) (*valueType, uint64) {
	if concealedType == nil {
		concealedType = &valueType{id: concealedTypeID}
		syscall.Write(values.types, []byte(strconv.Itoa(concealedTypeID)+" concealed 0 0\t\n"))
		values.records[0][2] = 1
	}
	key := hashBytes(p, t.size)
	if t.kind == reflect.String {
		key = hashString(*(*string)(p))
	}
	if serialNumbers.get(key) == 0 {
		serialNumbers.put(key, uint64(serialNumbers.size+1))
	}
	// No serial number is mistaken for an index.
	return concealedType, 1<<62 | serialNumbers.get(key)
}

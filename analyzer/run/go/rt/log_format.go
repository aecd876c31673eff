// Formats a line that the program itself does not format, as package fmt would. This file has the verbs, and
// log_format_values.go walks through a value.
//
// Package fmt cannot do the job. It calls the program's methods, which may lock or panic. The race detector would also
// see its reads, and take its pool of buffers for synchronization.

package rt

import (
	"math"
	"os"
	"reflect"
	"runtime/debug"
	"strconv"
	"strings"
	"unicode/utf8"
	"unsafe"
)

// wantsLogValues holds if somebody reads the lines of this run, as with `--log`.
var wantsLogValues = os.Getenv("PEERSCOPE_LOG_VALUES") != ""

// Formatter writes one text. The copy of a String method gets one in place of package fmt.
type Formatter struct {
	text []byte
	// isThorough is false in a search, which formats many lines that nobody reads. It then skips what is slow.
	isThorough bool
	limit      int // Lists and structs are cut once the text has this size.
	depth      int
	methods    int // How many String methods this line has called.
	// hasPlaceholder holds once a value has been shown by its type.
	hasPlaceholder bool
	verb
}

// verb is a directive such as %-5d.
type verb struct {
	letter                          rune
	plus, minus, sharp, space, zero bool
	hasNames                        bool // Of fields, as with %+v.
	width, precision                int  // The precision is -1 if there is none.
}

// reusesMemory holds if one goroutine runs at a time, and no race detector sees them share a buffer.
const reusesMemory = isSimulated && !raceEnabled

var spareFormatter Formatter

var plainVerb = verb{letter: 'v', precision: -1}

// isBareDecimal reports whether an integer is only its digits.
func (v verb) isBareDecimal() bool {
	return (v.letter == 'v' || v.letter == 'd') && v.width == 0 && v.precision < 0 && !v.plus && !v.space
}

// formatLine is fmt.Sprintf, or fmt.Sprintln without its line break if the format is empty. The result is valid only until
// the next call.
func formatLine(format string, args []interface{}, isThorough bool) string {
	f := &spareFormatter
	if !reusesMemory {
		f = &Formatter{text: make([]byte, 0, 256)}
	}
	*f = Formatter{text: f.text[:0], isThorough: isThorough, limit: maxText}
	if format != "" {
		f.printf(format, args)
		return f.result()
	}
	for i, arg := range args {
		if i > 0 {
			f.put(" ")
		}
		f.argument(plainVerb, arg)
	}
	return f.result()
}

// Sprintf replaces fmt.Sprintf.
func (f *Formatter) Sprintf(format string, args ...interface{}) string {
	inner := Formatter{isThorough: f.isThorough, limit: f.limit - len(f.text), depth: f.depth + 1, methods: f.methods}
	inner.printf(format, args)
	f.methods = inner.methods
	f.hasPlaceholder = f.hasPlaceholder || inner.hasPlaceholder
	return inner.result()
}

func (f *Formatter) result() string { return unsafe.String(unsafe.SliceData(f.text), len(f.text)) }

func (f *Formatter) put(text string) {
	if !raceEnabled {
		f.text = append(f.text, text...)
		return
	}
	// The race detector would see the copy of append.
	for i := 0; i < len(text); i++ {
		f.text = append(f.text, text[i])
	}
}

func (f *Formatter) printf(format string, args []interface{}) {
	p := formatParser{rest: format, args: args}
	for p.rest != "" {
		if !p.takes('%') {
			f.put(p.literal())
			continue
		}
		switch v := p.verb(); {
		case v.letter == 0:
			f.put("%!(NOVERB)")
		case v.letter == '%':
			f.put("%")
		case p.next >= len(args):
			f.put("%!" + string(v.letter) + "(MISSING)")
		default:
			f.argument(v, args[p.next])
			p.next++
		}
	}
	if p.isReordered || p.next >= len(args) {
		return
	}
	separator := "%!(EXTRA "
	for _, arg := range args[p.next:] {
		f.put(separator)
		separator = ", "
		if arg != nil {
			f.put(reflect.TypeOf(arg).String() + "=")
		}
		f.argument(plainVerb, arg)
	}
	f.put(")")
}

type formatParser struct {
	rest        string
	args        []interface{}
	next        int
	isReordered bool
}

func (p *formatParser) takes(letter byte) bool {
	if p.rest == "" || p.rest[0] != letter {
		return false
	}
	p.rest = p.rest[1:]
	return true
}

// literal reads up to the next percent sign.
func (p *formatParser) literal() string {
	text := p.rest
	end := strings.IndexByte(text, '%')
	if end < 0 {
		end = len(text)
	}
	p.rest = text[end:]
	return text[:end]
}

// verb reads what follows a percent sign. Its letter is 0 if the format ends first.
func (p *formatParser) verb() verb {
	v := verb{precision: -1}
	if p.rest != "" && 'a' <= p.rest[0] && p.rest[0] <= 'z' {
		v.letter = rune(p.rest[0]) // The usual case.
		p.rest = p.rest[1:]
		return v
	}
	for isFlag := true; isFlag; {
		switch {
		case p.takes('+'):
			v.plus = true
		case p.takes('-'):
			v.minus = true
		case p.takes('#'):
			v.sharp = true
		case p.takes(' '):
			v.space = true
		case p.takes('0'):
			v.zero = true
		default:
			isFlag = false
		}
	}
	v.width = p.number()
	if p.takes('.') {
		v.precision = p.number()
	}
	if p.takes('[') {
		if position := p.number(); p.takes(']') && position > 0 {
			p.next = position - 1
			p.isReordered = true
		}
	}
	if p.rest != "" {
		letter, size := utf8.DecodeRuneInString(p.rest)
		v.letter = letter
		p.rest = p.rest[size:]
	}
	if v.letter == 'v' {
		v.hasNames = v.plus || v.sharp
		v.plus = false
	}
	return v
}

// number reads digits, or takes the next argument for a star. The result is never more than a line can hold.
func (p *formatParser) number() (n int) {
	if p.takes('*') && p.next < len(p.args) {
		n, _ = p.args[p.next].(int)
		p.next++
	}
	for ; p.rest != "" && '0' <= p.rest[0] && p.rest[0] <= '9'; p.rest = p.rest[1:] {
		n = 10*n + int(p.rest[0]-'0')
	}
	if n < 0 || n > maxText {
		return 0
	}
	return n
}

func (f *Formatter) argument(v verb, arg interface{}) {
	f.verb = v
	number, isInt := arg.(int)
	switch {
	case isInt && v.isBareDecimal():
		f.text = strconv.AppendInt(f.text, int64(number), 10)
	case arg == nil && (v.letter == 'v' || v.letter == 'T'):
		f.pad("<nil>")
	case arg == nil:
		f.put("%!" + string(v.letter) + "(<nil>)")
	case v.letter == 'T':
		f.pad(reflect.TypeOf(arg).String())
	default:
		f.guardedValue(arg)
	}
}

// guardedValue survives a String method that panics, and half of a slice that a racing write has left behind.
func (f *Formatter) guardedValue(arg interface{}) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer f.recoverValue(reflect.TypeOf(arg), f.depth)
	f.held(&arg, nesting{isArgument: true})
}

func (f *Formatter) recoverValue(t reflect.Type, depth int) {
	if recover() != nil {
		f.depth = depth
		f.placeholder(t)
	}
}

func (f *Formatter) placeholder(t reflect.Type) {
	f.hasPlaceholder = true
	f.put("<" + t.String() + ">")
}

func (f *Formatter) pad(text string) {
	missing := 0
	if f.width > 0 {
		missing = f.width - utf8.RuneCountInString(text)
	}
	switch {
	case missing <= 0:
		f.put(text)
	case f.minus:
		f.put(text + strings.Repeat(" ", missing))
	case f.zero:
		f.put(strings.Repeat("0", missing) + text)
	default:
		f.put(strings.Repeat(" ", missing) + text)
	}
}

// signed writes a number, whose zeros come after its sign.
func (f *Formatter) signed(isNegative bool, digits string) {
	sign := ""
	switch {
	case isNegative:
		sign = "-"
	case f.plus:
		sign = "+"
	case f.space:
		sign = " "
	}
	if missing := f.width - len(sign) - len(digits); f.zero && !f.minus && missing > 0 {
		digits = strings.Repeat("0", missing) + digits
	}
	f.pad(sign + digits)
}

// integer, float and string report whether the verb fits the value.
func (f *Formatter) integer(isNegative bool, magnitude uint64) bool {
	base := 10
	prefix := ""
	switch f.letter {
	case 'v', 'd':
	case 'b':
		base = 2
		prefix = "0b"
	case 'o':
		base = 8
		prefix = "0"
	case 'x', 'X':
		base = 16
		prefix = "0x"
	case 'c':
		f.pad(string(rune(magnitude)))
		return true
	case 'q':
		f.pad(strconv.QuoteRune(rune(magnitude)))
		return true
	default:
		return false
	}
	digits := strconv.FormatUint(magnitude, base)
	if len(digits) < f.precision {
		digits = strings.Repeat("0", f.precision-len(digits)) + digits
	}
	if f.sharp {
		digits = prefix + digits
	}
	if f.letter == 'X' {
		digits = strings.ToUpper(digits)
	}
	f.signed(isNegative, digits)
	return true
}

func (f *Formatter) float(number float64, bits int) bool {
	letter := byte(f.letter)
	precision := f.precision
	switch f.letter {
	case 'v':
		letter = 'g'
	case 'g', 'G', 'x', 'X':
	case 'e', 'E', 'f':
		if precision < 0 {
			precision = 6
		}
	default:
		return false
	}
	if math.IsInf(number, 0) {
		f.pad(strconv.FormatFloat(number, 'g', -1, bits))
		return true
	}
	f.signed(math.Signbit(number), strconv.FormatFloat(math.Abs(number), letter, precision, bits))
	return true
}

func (f *Formatter) string(text string) bool {
	if f.letter == 'v' && !f.sharp && f.width == 0 && f.precision < 0 && len(text) <= maxText {
		f.put(text) // The usual case needs no copy.
		return true
	}
	text = startOf(text, maxText)
	count := 0
	for end := range text {
		if count++; f.precision >= 0 && count > f.precision {
			text = text[:end]
			break
		}
	}
	switch {
	case f.letter == 'q', f.letter == 'v' && f.sharp:
		f.pad(strconv.Quote(text))
	case f.letter == 'v', f.letter == 's':
		f.pad(text)
	case f.letter == 'x':
		f.pad(inHexadecimal(text))
	case f.letter == 'X':
		f.pad(strings.ToUpper(inHexadecimal(text)))
	default:
		return false
	}
	return true
}

func inHexadecimal(text string) string {
	const digits = "0123456789abcdef"
	out := make([]byte, 0, 2*len(text))
	for i := 0; i < len(text); i++ {
		out = append(out, digits[text[i]>>4], digits[text[i]&15])
	}
	return string(out)
}

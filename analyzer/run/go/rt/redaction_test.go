package rt

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
)

type (
	byString    string
	byGoString  string
	byError     struct{ Text string }
	byText      []byte
	byJSON      struct{ Text string }
	byPointer   struct{ Text string }
	Generated   struct{ Text string }
	byWrapper   struct{ *Generated }
	code        int
	transparent struct {
		Round int
		By    string
	}
)

func (byString) String() string             { return "***" }
func (byGoString) GoString() string         { return "***" }
func (byError) Error() string               { return "***" }
func (byText) MarshalText() ([]byte, error) { return nil, nil }
func (byJSON) MarshalJSON() ([]byte, error) { return nil, nil }
func (*byPointer) String() string           { return "***" }
func (*Generated) ProtoMessage()            {}
func (byWrapper) String() string            { return "***" }
func (code) String() string                 { return "***" }
func (b transparent) String() string        { return fmt.Sprintf("%d.%s", b.Round, b.By) }

func init() { DeclareString(func(_ *Formatter, b transparent) string { return b.String() }) }

func TestATypeThatFormatsItselfKeepsItsSecret(t *testing.T) {
	const secret = "4711"
	for _, value := range []interface{}{
		byString(secret), pointerTo(byString(secret)), byGoString(secret), byError{secret}, byText(secret), byJSON{secret},
		&byPointer{secret}, byWrapper{&Generated{secret}}, code(4711),
	} {
		for _, holder := range []interface{}{value, logged{value}, []interface{}{value}} {
			if text := fmt.Sprint(attributeValue(holder, printsText)); strings.Contains(text, secret) || !isIncomplete(text) {
				t.Errorf("the attribute %#v is %s", holder, text)
			}
			if text := fmt.Sprint(messageValue(reflect.ValueOf(holder))); strings.Contains(text, secret) {
				t.Errorf("the message %#v is %s", holder, text)
			}
			for _, format := range []string{"%v", "%+v", "%#v", "%s"} {
				line, printed := formatLine(format, []interface{}{holder}, true), fmt.Sprintf(format, holder)
				if strings.Contains(line, secret) && !strings.Contains(printed, secret) {
					t.Errorf("%s is %s, but the program prints %s", format, line, printed)
				}
			}
		}
	}
}

func TestWhatATypePrintsIsStillRecorded(t *testing.T) {
	if got := attributeValue(transparent{4711, "alice"}, printsText); got != "transparent{Round:4711 By:alice}" {
		t.Errorf("got %v", got)
	}
	if got := attributeValue(code(2), printsText); got != int64(2) {
		t.Errorf("the value of an enumeration is %v", got)
	}
	type request struct {
		User     string
		Password byString
	}
	if got := fmt.Sprint((&RPC{}).content(nil, reflect.ValueOf(request{"alice", "x"}))); got != "[User alice]" {
		t.Errorf("a lab's request is %s", got)
	}
	if got := fmt.Sprint(messageValue(reflect.ValueOf(&request{"alice", "x"}))); got != "[User alice]" {
		t.Errorf("got %s", got)
	}
}

package rt

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"
)

type (
	commit    struct{}
	abort     struct{}
	logged    struct{ Value interface{} }
	chained   struct{ Next *chained }
	oneKind   int
	otherKind int
)

func pointerTo[T any](value T) *T { return &value }

// differentValues returns new copies of values that all differ.
func differentValues() []interface{} {
	long := strings.Repeat("x", 3*maxText)
	return []interface{}{
		commit{}, abort{}, logged{commit{}}, logged{abort{}}, logged{}, logged{"<nil>"},
		logged{[]byte("put x")}, logged{[]byte("put y")}, logged{pointerTo(1)}, logged{pointerTo(2)},
		logged{long + "1"}, logged{long + "2"}, logged{time.Unix(1, 0)}, logged{time.Unix(1, 1)},
		logged{int8(-1)}, logged{float32(0.5)}, logged{2i}, logged{fmt.Errorf("a")}, logged{fmt.Errorf("b")},
		logged{oneKind(1)}, logged{otherKind(1)}, logged{"1"}, logged{"oneKind(1)"}, logged{true}, logged{"true"},
		[]string{"a b"}, []string{"a", "b"}, []string{""}, []string{},
		[16]byte{15: 1}, [16]byte{15: 2}, sha256.Sum256([]byte("a")), sha256.Sum256([]byte("b")),
		[]int{5000: 1}, []int{5000: 2}, long + "1", long + "2", []byte(long + "3"), "\xff", "\xfe",
	}
}

func TestOnlyEqualAttributesAreRecordedAlike(t *testing.T) {
	seen := map[string]int{}
	copies := differentValues()
	for i, value := range differentValues() {
		text := attributeValue(value, printsText).(string)
		if other, ok := seen[text]; ok {
			t.Errorf("values %d and %d are both %.100s", other, i, text)
		}
		seen[text] = i
		if text != attributeValue(copies[i], printsText) || strings.Contains(text, notRead) || len(text) > maxText {
			t.Errorf("value %d is not recorded whole and short: %.100s", i, text)
		}
	}
	hash := sha256.Sum256(nil)
	words := "two words"
	type message struct {
		sizeCache int32
		Key       string
	}
	for _, pair := range [][2]interface{}{
		{hash, hash[:]},
		{words, &words},
		{logged{1}, &logged{1}},
		{logged{1}, logged{1.0}}, // As after JSON.
		{logged{oneKind(1)}, logged{pointerTo(oneKind(1))}},
		{logged{[]int{}}, logged{[]int(nil)}},
		{logged{time.Unix(1, 0).UTC()}, logged{time.Unix(1, 0).In(time.FixedZone("", 3600))}},
		{message{0, "a"}, message{3, "a"}},
	} {
		if attributeValue(pair[0], printsText) != attributeValue(pair[1], printsText) {
			t.Errorf("%v and %v differ", attributeValue(pair[0], printsText), attributeValue(pair[1], printsText))
		}
	}
}

func TestAnAttributeThatCannotBeReadIsMarked(t *testing.T) {
	cycle := &chained{}
	cycle.Next = cycle
	endless := make([]interface{}, 10)
	for i := range endless {
		endless[i] = endless
	}
	huge := make([]byte, maxDigested+1)
	for name, value := range map[string]interface{}{
		"cycle":           cycle,
		"endless":         endless,
		"many elements":   make([]int, maxValueText),
		"many bytes":      huge,
		"nested bytes":    logged{huge},
		"map":             map[int]int{1: 2},
		"lock":            &struct{ mu sync.Mutex }{},
		"private pointer": struct{ n *int }{new(int)},
		"channel":         logged{make(chan int)},
		"function":        logged{t.Name},
		"timer":           logged{&time.Timer{}},
	} {
		if text := attributeValue(value, printsText).(string); !strings.HasSuffix(text, notRead) || len(text) > maxContentBytes {
			t.Errorf("%s: %.100s", name, text)
		}
	}
}

func TestTheEncoderKeepsLongTextsApart(t *testing.T) {
	encoded := func(text string) string {
		e := encoder{bytes: make([]byte, 2*maxText)}
		e.text(text)
		return string(e.bytes[:e.n])
	}
	long := strings.Repeat("é", maxText)
	if one := encoded(long + "1"); one == encoded(long+"2") || strings.Contains(one, "\uFFFD") {
		t.Errorf("got %s", one[len(one)-40:])
	}
}

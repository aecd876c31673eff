package rt

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"
)

type shade int

func (s shade) String() string { return [...]string{"light", "dark"}[s] }

type swatch struct {
	Shade  shade
	hidden shade
	Wait   time.Duration
	Any    interface{}
}

func init() { DeclareString(func(_ *Formatter, s shade) string { return s.String() }) }

func TestASilentLineIsFormattedLikeAPrintedOne(t *testing.T) {
	dark := shade(1)
	samples := []interface{}{
		nil, 0, -17, int8(-128), uint64(math.MaxUint64), true, "", "käse \"x\"", 2.5, float32(-0.1), 1e6, 1e21, 1e-7,
		dark, time.Second, []int{1, -2}, []int(nil), [2]bool{}, []byte("ab"), []string{"a", "b"}, []shade{0, 1},
		swatch{1, 1, time.Minute, "x"}, &swatch{Any: []interface{}{nil, dark}}, &[]int{3},
	}
	for _, format := range strings.Fields("%v %+v %d %s %5v| %-7v| %05d %+d %x %X %.2f %8.3f %t %T %.2s %% %v%v %[1]v,%[1]v none %") {
		for _, sample := range samples {
			if got, want := formatLine(format, []interface{}{sample}, true), fmt.Sprintf(format, sample); got != want {
				t.Errorf("%s of %#v: got %s, expected %s", format, sample, got, want)
			}
		}
	}
	args := []interface{}{4, 7, "a\n", 'x', &dark, errors.New("lost"), fmt.Errorf("very %w", errors.New("lost")), (*swatch)(nil)}
	const format = "%*d %q %c %v %v %s %v"
	if got, want := formatLine(format, args, true), fmt.Sprintf(format, args...); got != want {
		t.Errorf("got %s, expected %s", got, want)
	}
}

func TestASilentLineSurvivesAnyValue(t *testing.T) {
	endless := make([]interface{}, 10)
	for i := range endless {
		endless[i] = endless
	}
	if got := formatLine("%v", []interface{}{endless}, true); len(got) > 2*maxText {
		t.Errorf("got %d bytes", len(got))
	}
	// The method of ring is not declared, that of shade panics, and real time leaves maps and inner pointers alone.
	r := &ring{}
	got := formatLine("%v, %v, %v", []interface{}{shade(2), r, logged{[]interface{}{map[int]int{}, &swatch{}}}}, true)
	if got != "<rt.shade>, <*rt.ring>, {[<map[int]int> <*rt.swatch>]}" {
		t.Errorf("got %s", got)
	}
}

func TestAPrintedLineLosesOnlyItsColorsTimeAndTopic(t *testing.T) {
	for printed, want := range map[string]string{
		"001234 VOTE S1 votes":                    "S1 votes",
		"\x1b[38;5;9m12 RAFT [VOTE] votes\x1b[0m": "RAFT votes",
		"12 peers \x1b[2J":                        "12 peers \x1b[2J",
		"S1 has sent a VOTE to S2":                "S1 has sent a VOTE to S2",
	} {
		if got := withoutTopic(withoutColors(printed), "VOTE"); got != want {
			t.Errorf("got %q, expected %q", got, want)
		}
	}
}

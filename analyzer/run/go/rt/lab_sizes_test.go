package rt

import (
	"bytes"
	"encoding/gob"
	"reflect"
	"strings"
	"testing"
)

type sizedEntry struct {
	Term    int
	Command interface{}
	cached  string
}

func TestLargestPartOfAnEncodedValue(t *testing.T) {
	long := strings.Repeat("x", 1000)
	state := struct {
		Vote int
		Log  []sizedEntry
	}{1, []sizedEntry{{1, 5, long + long}, {1, map[string]string{"a": "", "b": long}, ""}}}
	const want = "; its fields take about `Vote` 1, `Log` 1047; `s.Log` has length 2 and about 1047 bytes" +
		"; `s.Log[1].Command` has length 2 and about 1030 bytes; the largest part is `s.Log[1].Command[\"b\"]`, with about 1005 bytes"
	if got := largestParts(reflect.ValueOf(&state)).words("s"); got != want {
		t.Errorf("got %s", got)
	}
}

func TestEstimatedSizeIsNearGobs(t *testing.T) {
	var log []sizedEntry
	for i := 0; i < 1000; i++ {
		log = append(log, sizedEntry{Term: i, Command: strings.Repeat("x", i%50)})
	}
	var encoded bytes.Buffer
	if err := gob.NewEncoder(&encoded).Encode(log); err != nil {
		t.Fatal(err)
	}
	if got := new(sizer).bytes(reflect.ValueOf(log), 0); got < encoded.Len()*95/100 || got > encoded.Len()*105/100 {
		t.Errorf("estimated %d bytes, and gob wrote %d", got, encoded.Len())
	}
}

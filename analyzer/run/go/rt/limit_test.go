package rt

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestSizesHaveUnitsOrAreBytes(t *testing.T) {
	for text, want := range map[string]uint64{"0": 0, "4096": 4096, "3KiB": 3 << 10, "2 GiB": 2 << 30} {
		if got, ok := parseSize(text); !ok || got != want {
			t.Errorf("%q is %d, %v", text, got, ok)
		}
	}
	for _, text := range []string{"", "MiB", "-1", "1.5GiB", "64MB", "99999999999GiB"} {
		if _, ok := parseSize(text); ok {
			t.Errorf("%q is accepted", text)
		}
	}
}

func TestAFloodOfOneUrgencyLeavesRoomForTheNext(t *testing.T) {
	t.Setenv(parentEnv, "") // A new recorder sets it.
	t.Setenv(limitEnv, "1MiB")
	path := filepath.Join(t.TempDir(), "run.pscope")
	defer func(before *recorder) { rec = before }(rec)
	rec = newRecorder(path)
	g := &G{ID: 1, taskState: &taskState{}}
	long := strings.Repeat("x", 1000)
	// flood returns how many events the trace takes. Each needs definitions of its own, which fill chunks too.
	flood := func(u urgency, kind string) (taken int) {
		for lost := littleEndian.Uint64(rec.file.mapped[lostEventsOffset:]); ; taken++ {
			g.Scope = NewScope(long, nil, nil, 0)
			g.emitUrgent(u, &Site{}, kind, "text", long)
			if littleEndian.Uint64(rec.file.mapped[lostEventsOffset:]) != lost {
				return taken
			}
		}
	}
	for _, step := range []struct {
		urgency urgency
		kind    string
		hasRoom bool
	}{
		{ordinaryEvent, "log", true},
		{ordinaryEvent, "log", false},
		{ordinaryEvent, "role", true},
		{ordinaryEvent, "peer.start", false},
		{assertionEvent, "log", true},
		{ordinaryEvent, "log", false},
		{failureEvent, "test.end", true},
		{exitEvent, "process.end", true},
	} {
		if taken := flood(step.urgency, step.kind); (taken > 0) != step.hasRoom {
			t.Errorf("%+v: the trace takes %d events", step, taken)
		}
	}
	if info, _ := os.Stat(path); info.Size() > 1<<20+2<<20 {
		t.Errorf("the trace has %d bytes", info.Size())
	}
}

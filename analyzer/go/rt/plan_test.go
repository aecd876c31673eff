package rt

import (
	"reflect"
	"testing"
)

// delayedArrivals returns which of ten arrivals of a peer at a lock are delayed.
func delayedArrivals(t *testing.T, rules, src string, peer int) (delayed []uint64) {
	p, err := parsePlan(planHeader + "7\n" + rules + "\n")
	if err != nil {
		t.Fatal(err)
	}
	p.exempt = []sourceRange{{"config.go", 10, 20}}
	for i := 0; i < 10; i++ {
		if nth, rule, _ := p.arrive(&Site{key: 1, Src: src}, beforeLock, delays, NewScope("TestA", nil, peer, 0)); rule != nil {
			delayed = append(delayed, nth)
		}
	}
	return delayed
}

func TestRulesSelectArrivals(t *testing.T) {
	for _, c := range []struct {
		rule, src string
		want      []uint64
	}{
		{"at=a.go:1\ttest=TestA\tpeer=2\tinc=0\tnth=3", "a.go:1", []uint64{3}},
		{"limit=2", "config.go:21", []uint64{1, 2}},
		{"limit=2", "config.go:20", nil},
		{"at=a.go:2", "a.go:1", nil},
		{"test=TestB", "a.go:1", nil},
		{"peer=1", "a.go:1", nil},
		{"inc=1", "a.go:1", nil},
		{"point=unlock", "a.go:1", nil},
		{"effect=delay-test", "a.go:1", nil},
		{"effect=preempt", "a.go:1", nil},
	} {
		if got := delayedArrivals(t, "point=lock\tfor=5\t"+c.rule, c.src, 2); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%q at %s: delayed %v, want %v", c.rule, c.src, got, c.want)
		}
	}
}

func TestDrawsSurviveEditsAndShrinking(t *testing.T) {
	first := delayedArrivals(t, "point=start\tfor=9\npoint=lock\tfor=5\tppm=500000\tat=a.go:1", "a.go:1", 0)
	moved := delayedArrivals(t, "point=lock\tfor=5\tppm=500000\tat=a.go:8", "a.go:8", 0)
	if len(first) == 0 || len(first) == 10 || !reflect.DeepEqual(first, moved) {
		t.Errorf("delayed %v, and after the edit %v", first, moved)
	}
}

func TestDamagedPlansAreRefused(t *testing.T) {
	for _, text := range []string{"", "7", "peerscope-plan 2 7", planHeader + "7\nfor=soon", planHeader + "7\nnew=1"} {
		if _, err := parsePlan(text); err == nil {
			t.Errorf("%q was accepted", text)
		}
	}
}

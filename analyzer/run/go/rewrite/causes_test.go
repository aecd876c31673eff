//go:build go1.22

package main

import (
	"go/build"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// plannedRuns runs the tests of testdata/causes with a plan.
type plannedRuns struct {
	fixture
	binary func(env string, args ...string) (string, []traceEvent)
}

func newPlannedRuns(t *testing.T, flags ...string) *plannedRuns {
	const dir = "testdata/causes"
	return &plannedRuns{fixture{t: t, dir: dir}, simulatedBinaryOf(t, dir, flags...)}
}

// run takes rules whose fields are separated by spaces. Their point is `sync`, unless they have one.
func (p *plannedRuns) run(seed int, tests string, rules ...string) (string, []traceEvent) {
	path, text := filepath.Join(p.t.TempDir(), "plan"), "peerscope-plan 1 1\n"
	for _, rule := range rules {
		text += strings.ReplaceAll("point=sync "+rule, " ", "\t") + "\n"
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		p.t.Fatal(err)
	}
	out, events := p.binary("PEERSCOPE_SEED="+strconv.Itoa(seed)+" PEERSCOPE_PLAN="+path, "-test.run=^Test("+tests+")$")
	if !strings.HasSuffix(out, "PASS\n") {
		p.t.Errorf("%s with %q:\n%s", tests, rules, out)
	}
	return out, events
}

func (p *plannedRuns) line(text string) string { return p.lineOf("causes_test.go", text) }

func chooseAll(salt string) (rules []string) {
	for _, kind := range strings.Fields("map-order select random clock") {
		rules = append(rules, "effect=choose for=0 kind="+kind+" salt="+salt)
	}
	return rules
}

func TestSimulationFindsCauses(t *testing.T) {
	p := newPlannedRuns(t)
	t.Run("census", p.checkCensus)
	t.Run("pauses", p.checkPauses)
	t.Run("independence", p.checkIndependence)
	t.Run("phrases", p.checkPhrases)
	t.Run("single choice", p.checkSingleChoice)
	t.Run("clock", p.checkClock)
	t.Run("overtaking", p.checkOvertaking)
}

func TestSimulationFindsCausesWithRaceDetector(t *testing.T) {
	skipIfShort(t)
	p := newPlannedRuns(t, "-race")
	rules := append(chooseAll("1"), "effect=pause for=0", "effect=pause for=1000 ppm=100000", "effect=stall for=1000 ppm=100000")
	p.run(1, ".*", append(rules, "effect=preempt at="+p.lineOf("door.go", "turned.Add"))...)
}

func (p *plannedRuns) checkCensus(t *testing.T) {
	const tests = "Busy|SmallMap|Select|Random|Overtaken"
	plainOut, plain := p.run(1, tests)
	out, events := p.run(1, tests, "effect=pause for=0")
	others := slices.DeleteFunc(slices.Clone(events), func(e traceEvent) bool { return e["topic"] == "arrival" })
	if out != plainOut || !reflect.DeepEqual(others, plain) {
		t.Error("a census changed the run")
	}
	for nth, count := range map[string]int{"1": 1, "2": 1, "3": 0, "4": 1, "5": 0} {
		expectEvents(t, events, count, traceEvent{"topic": "arrival", "context": "TestBusy//", "src": p.lineOf("door.go", "turned.Add"), "nth": nth, "place": ""})
	}
	for code, place := range map[string]string{
		"start, ticked":       "clock",
		"time.AfterFunc":      "clock",
		"context.WithTimeout": "clock",
		"took :=":             "clock",
		"library.Nap":         "wake",
		"time.Sleep(time.M":   "wake",
	} {
		expectEvents(t, events, 1, traceEvent{"topic": "arrival", "src": p.line(code), "nth": "1", "place": place})
	}
}

func (p *plannedRuns) checkPauses(t *testing.T) {
	turn := p.lineOf("door.go", "turned.Add")
	for effect, want := range map[string]string{"pause": "late: true timer late: false", "stall": "late: true timer late: true"} {
		out, events := p.run(1, "Busy", "effect=pause for=0", "effect="+effect+" for=2000000000 nth=3 at="+turn)
		if !strings.HasPrefix(out, want) {
			t.Errorf("%s: expected %s, got %s", effect, want, out)
		}
		expectEvents(t, events, 1, traceEvent{"kind": "fault"})
		expectEvents(t, events, 1, traceEvent{"topic": "clock", "read": "true"})
		expectEvents(t, events, 1, traceEvent{"what": effect, "src": turn, "point": "sync", "for": "2000000000", "rule": "1", "nth": "3", "own": "true", "place": ""})
	}
	if out, _ := p.run(1, "Busy", "effect=pause for=2000000000 at="+p.line("took :=")); !strings.HasPrefix(out, "late: true") {
		t.Error("the pause did not come before the reading of the clock:", out)
	}
}

func (p *plannedRuns) checkIndependence(t *testing.T) {
	tests := []string{"SmallMap", "Select", "Random", "Wall"}
	if slices.Contains(build.Default.ReleaseTags, "go1.24") {
		tests = append(tests, "LargeMap")
	}
	for _, test := range tests {
		out, _ := p.run(1, test, chooseAll("1")...)
		if reseeded, _ := p.run(2, test, chooseAll("1")...); reseeded != out {
			t.Errorf("%s depends on the seed:\n%s%s", test, out, reseeded)
		}
		if salted, _ := p.run(1, test, chooseAll("2")...); salted == out {
			t.Errorf("%s does not depend on the salt:\n%s", test, out)
		}
	}
}

func (p *plannedRuns) checkPhrases(t *testing.T) {
	expect := func(events []traceEvent, kind, src, call, phrase string) {
		t.Helper()
		expectEvents(t, events, 1, traceEvent{"topic": "choice", "choice": kind, "salt": "1", "nth": "1", "src": src, "call": call, "msg": phrase})
	}
	out, events := p.run(1, "SmallMap", chooseAll("1")...)
	expect(events, "map-order", p.line("range map[string]"), "range", `gave "`+strings.Fields(out)[0]+`" first`)
	expectEvents(t, events, 1, traceEvent{"choice": "map-order", "src": p.line("range map[loud]")})
	expectEvents(t, events, 9, traceEvent{"topic": "choice", "context": "TestSmallMap//"})

	out, events = p.run(1, "Select", chooseAll("1")...)
	expect(events, "select", p.line("select {"), "select", "took the case at "+p.line("// "+out[:1]+"\n"))
	expectEvents(t, events, 20, traceEvent{"choice": "select"})

	out, events = p.run(1, "Random", chooseAll("1")...)
	values := strings.Split(out, "\n")
	expect(events, "random", p.line("Println(rand.Intn"), "rand.Intn", "gave "+values[0])
	expect(events, "random", p.line("v2.IntN"), "rand.IntN", "gave "+values[1])
	expect(events, "random", p.line("library.Draw()"), "rand.Intn", "gave "+values[2])
	expect(events, "random", p.line("crypto.Int"), "crypto/rand.Int", "")
	expect(events, "random", p.line("var initial"), "rand.Intn", "gave "+values[5])
	expectEvents(t, events, 256, traceEvent{"choice": "random", "src": p.line("rand.Float64")})
	inLibrary := func(e traceEvent) bool {
		return e["msg"] == "gave "+values[3] && strings.Contains(e["src"], "library.go:")
	}
	if at := slices.IndexFunc(events, inLibrary); at < 0 || events[at]["context"] != "TestRandom//" {
		t.Error("the choice of a library's goroutine is not recorded for its test")
	}
	expectEvents(t, events, 0, traceEvent{"name": "goroutine of uninstrumented code"})
}

// checkSingleChoice expects the value of the wildcard rule at the matched arrival, and the seed's at all others.
func (p *plannedRuns) checkSingleChoice(t *testing.T) {
	for _, c := range []struct {
		test, rule string
		word       int
	}{
		{"Random", "kind=random at=" + p.line("v2.IntN"), 1},
		{"Select", "kind=select nth=3 at=" + p.line("select {"), 2},
	} {
		seeded, _ := p.run(1, c.test)
		chosen, _ := p.run(1, c.test, chooseAll("1")...)
		out, _ := p.run(1, c.test, "effect=choose salt=2 test=Other "+c.rule, "effect=choose salt=1 "+c.rule, "effect=choose salt=3 "+c.rule)
		want := strings.Fields(seeded)
		if want[c.word] = strings.Fields(chosen)[c.word]; !reflect.DeepEqual(strings.Fields(out), want) {
			t.Errorf("%s: expected %v, got %s", c.rule, want, out)
		}
	}
}

func (p *plannedRuns) checkClock(t *testing.T) {
	out, events := p.run(1, "Select|Wall|WallAgain", "effect=choose kind=clock salt=7000000250 at=nowhere.go:1 nth=9", "effect=choose kind=clock salt=1")
	words := strings.Fields(out)[20:]
	first, _ := strconv.Atoi(words[1])
	second, _ := strconv.Atoi(words[4])
	if words[0] != "999999750" || words[3] != words[0] || second < first+48*3600 {
		t.Error("expected two tests that begin 250 ns before a second, two days apart:", words)
	}
	expectEvents(t, events, 2, traceEvent{"topic": "choice"})
	expectEvents(t, events, 2, traceEvent{"choice": "clock", "src": p.line("now := "), "call": "time.Now", "rule": "0", "nth": "1"})
}

func (p *plannedRuns) checkOvertaking(t *testing.T) {
	door := func(text string) string { return p.lineOf("door.go", text) }
	for _, c := range []struct{ point, at, call, caller, byAt, byCall, byCaller string }{
		{"sync", door("turned.Add"), "Add", p.line("{ d.Turn() }"), door("turned.Load"), "Load", p.line("_ = d.Turned()")},
		{"lock", door("to write"), "Lock", p.line("{ d.Lock() }"), door("to read"), "Lock", p.line("_ = d.Locked()")},
		{"channel", p.line("results <- 1"), "send", "", p.line("case <-results"), "receive", ""},
	} {
		_, events := p.run(1, "Overtaken", "effect=preempt rank=1 point="+c.point+" at="+c.at)
		expectEvents(t, events, 1, traceEvent{"what": "preempt", "src": c.at, "caller": c.caller})
		expectEvents(t, events, 1, traceEvent{"topic": "overtake"})
		expectEvents(t, events, 1, traceEvent{"topic": "overtake", "src": c.byAt, "call": c.byCall, "caller": c.byCaller, "preempted": c.at, "preempted_call": c.call})
	}
	_, events := p.run(1, "Overtaken", "effect=preempt rank=1")
	expectEvents(t, events, 0, traceEvent{"topic": "overtake"})
}

package rt

import (
	"fmt"
	"os"
	"reflect"
	"strconv"
	"strings"
	"testing"
)

// vectorRun is one run of a plan from analyzer/run/plans.txt, which describes its own format.
type vectorRun struct {
	text string
	plan *runPlan // Parsed at the first arrival.
}

// arrive makes count arrivals and returns their outcomes.
func (run *vectorRun) arrive(t *testing.T, fields []string, count int) (outcomes []string) {
	if run.plan == nil {
		run.plan = mustParsePlan(t, run.text)
	}
	keys := map[string]string{"at": "a:1", "point": "lock", "test": "t", "inc": "0", "effect": "", "cluster": "", "peer": ""}
	for _, field := range fields {
		key, value, _ := strings.Cut(field, "=")
		if _, ok := keys[key]; !ok {
			t.Fatalf("unknown key in %q", field)
		}
		keys[key] = value
	}
	id := func(text string) interface{} {
		if n, err := strconv.Atoi(text); err == nil {
			return n
		}
		return text
	}
	scope := NewScope(keys["test"], id(keys["cluster"]), id(keys["peer"]), id(keys["inc"]).(int))
	lines, does := strings.Split(keys["at"], ","), effect(keys["effect"])
	for i := 0; i < count; i++ {
		src, outcome := lines[i%len(lines)], "-"
		if nth, rule, draw := run.plan.arrive(&Site{key: hashString(src), Src: src}, point(keys["point"]), does, scope); rule != nil {
			amount := rule.duration
			if does == preempts {
				amount = rule.rankFor(draw)
			}
			outcome = fmt.Sprintf("%d:%d:%d", rule.index, nth, amount)
		}
		outcomes = append(outcomes, outcome)
	}
	return outcomes
}

func mustParsePlan(t *testing.T, text string) *runPlan {
	p, err := parsePlan(text)
	if err != nil {
		t.Fatalf("%q is refused: %v", text, err)
	}
	return p
}

func setLab(t *testing.T, value bool) {
	old := isLab
	isLab = value
	t.Cleanup(func() { isLab = old })
}

func TestPlanVectors(t *testing.T) {
	file, err := os.ReadFile("../../plans.txt")
	if err != nil {
		t.Fatal(err)
	}
	setLab(t, true)
	unescape := strings.NewReplacer(`\n`, "\n", `\t`, "\t").Replace
	var run vectorRun
	var samples map[string][]string
	applies, vectors := false, 0
	for i, line := range strings.Split(string(file), "\n") {
		words := strings.Fields(line)
		if len(words) == 0 || line[0] == '#' || !applies && words[0] != "vector" {
			continue
		}
		expect := func(holds bool, got interface{}) {
			if !holds {
				t.Errorf("plans.txt:%d: %s: got %v", i+1, line, got)
			}
		}
		sample := func(name string) []string {
			expect(samples[name] != nil, "an unknown sample")
			return samples[name]
		}
		switch command, args := words[0], words[1:]; command {
		case "vector":
			if applies = args[0] == "all" || strings.Contains(","+args[0]+",", ",go,"); applies {
				vectors++
			}
			run, samples = vectorRun{}, map[string][]string{}
		case "plan":
			run = vectorRun{text: planHeader + args[0] + "\n"}
		case "rule":
			expect(run.plan == nil, "a rule after an arrival")
			run.text += strings.Join(args, "\t") + "\n"
		case "arrive":
			fields, outcomes, hasArrow := strings.Cut(strings.Join(args, " "), "->")
			want := strings.Fields(outcomes)
			got := run.arrive(t, strings.Fields(fields), len(want))
			expect(hasArrow && reflect.DeepEqual(got, want), strings.Join(got, " "))
		case "sample":
			outcomes := run.arrive(t, args[1:], 1000)
			for j, outcome := range outcomes {
				_, outcomes[j], _ = strings.Cut(outcome, ":") // Empty if no rule fired.
			}
			samples[args[0]] = outcomes
		case "same", "differ":
			expect(reflect.DeepEqual(sample(args[0]), sample(args[1])) == (command == "same"), "the opposite")
		case "fires":
			var count, least, most int
			for _, outcome := range sample(args[0]) {
				if outcome != "" {
					count++
				}
			}
			_, err := fmt.Sscan(strings.Join(args[1:], " "), &least, &most)
			expect(err == nil && least <= count && count <= most, count)
		case "accept":
			_, err := parsePlan(unescape(strings.Join(args, " ")))
			expect(err == nil, err)
		case "refuse":
			_, err := parsePlan(unescape(strings.Join(args[1:], " ")))
			expect(err != nil && strings.HasPrefix(err.Error(), "line "+args[0]+": "), err)
		default:
			expect(false, "an invalid command")
		}
	}
	if vectors <= 10 {
		t.Errorf("only %d vectors apply", vectors)
	}
}

func TestExemptFunctionsAreNotDelayed(t *testing.T) {
	run := vectorRun{plan: mustParsePlan(t, planHeader+"7\npoint=lock\tfor=5\n")}
	run.plan.exempt = []sourceRange{{"config.go", 10, 20}}
	got := run.arrive(t, []string{"at=config.go:9,config.go:10,config.go:20,config.go:21,a.go:10"}, 5)
	if want := "0:1:5 - - 0:1:5 0:1:5"; strings.Join(got, " ") != want {
		t.Errorf("got %v, want %s", got, want)
	}
}

func TestPeersShareArrivalsOutsideTheLabs(t *testing.T) {
	setLab(t, false)
	run := vectorRun{text: planHeader + "7\npoint=lock\tfor=5\tpeer=2\n"}
	got := append(run.arrive(t, []string{"peer=1"}, 1), run.arrive(t, []string{"peer=2", "inc=1"}, 1)...)
	if want := "- 0:2:5"; strings.Join(got, " ") != want {
		t.Errorf("got %v, want %s", got, want)
	}
}

// usePlan makes a plan the process's, with no arrivals so far.
func usePlan(t *testing.T, rules string) {
	old := plan
	plan, arrivalsByLine = mustParsePlan(t, planHeader+"7\n"+strings.ReplaceAll(rules, " ", "\t")), table[*lineArrivals]{}
	t.Cleanup(func() { plan = old })
}

func TestPausesAndStallsShareArrivals(t *testing.T) {
	usePlan(t, "effect=pause for=0\neffect=stall for=1 nth=2\neffect=pause for=1 limit=2\neffect=stall for=1 test=u\n")
	plan.exempt = []sourceRange{{"config.go", 10, 20}}
	var got []string
	for _, src := range strings.Fields("config.go:10 a:1 a:1 a:1 a:1 a:2 a:2") {
		site, scope, outcome := &Site{Src: src}, NewScope("t", nil, nil, 0), "-"
		line := countArrival(string(pauses), site, scope, plan.pauses)
		if rule, hasCensus := plan.pauseFor(line, site, scope); hasCensus == (src == "config.go:10") {
			t.Errorf("%s: the census is %v", src, hasCensus)
		} else if rule != nil {
			outcome = fmt.Sprintf("%d:%d", rule.index, line.count)
		}
		got = append(got, outcome)
	}
	if want := "- 2:1 1:2 2:3 - - 1:2"; strings.Join(got, " ") != want {
		t.Errorf("got %v, want %s", got, want)
	}
}

func TestAMovedLineDrawsAsBefore(t *testing.T) {
	const rules = "effect=choose kind=random salt=5\neffect=preempt point=lock\neffect=pause for=1 ppm=500000\n"
	draws := func(src, moves string) (all string) {
		usePlan(t, rules+moves)
		site, by := &Site{Src: src, key: 1}, visitor{scope: NewScope("t", nil, nil, 0)}
		for i := 0; i < 20; i++ {
			c, _ := plan.choose(randomValue, site, by)
			_, _, draw := plan.arrive(site, beforeLock, preempts, by.scope)
			pause, _ := plan.pauseFor(countArrival(string(pauses), site, by.scope, plan.pauses), site, by.scope)
			all += fmt.Sprintln(c.value(), draw, pause != nil)
		}
		return all
	}
	before := draws("a:1", "")
	if after := draws("a:2", "effect=line at=a:2 as=a:1\n"); after != before {
		t.Errorf("got\n%swant\n%s", after, before)
	}
	if draws("a:2", "") == before {
		t.Error("another line has the same draws")
	}
}

// If these values change, saved schedules no longer replay.
func TestChosenValuesNeverChange(t *testing.T) {
	for _, rules := range []string{"effect=choose kind=random salt=5\n", "effect=choose kind=select salt=6\neffect=choose kind=random salt=5 at=a:1\n"} {
		usePlan(t, rules)
		by := visitor{scope: NewScope("t", nil, nil, 0)}
		plan.choose(selectOrder, &Site{Src: "a:1"}, by)
		for _, want := range []uint64{2018114995179289366, 8140930780253938028} {
			if c, _ := plan.choose(randomValue, &Site{Src: "a:1"}, by); c.value() != want {
				t.Errorf("%q: got %d, want %d", rules, c.value(), want)
			}
		}
	}
}

package rt

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
)

type checkedPeers struct {
	agreement
	machines [2]machine
	failures []string
}

func (p *checkedPeers) fail(_ string, _ *Site, format string, args ...interface{}) {
	p.failures = append(p.failures, fmt.Sprintf(format, args...))
}

func (p *checkedPeers) act(t *testing.T, action string) {
	var words [4]string
	copy(words[:], strings.Fields(action))
	number := func(at int) int {
		value, _ := strconv.Atoi(words[at])
		return value
	}
	snapshot := func(at int) []byte {
		if number(at) > 0 {
			return snapshotAt(number(at))
		}
		return []byte(words[at])
	}
	switch m := &p.machines[number(1)]; words[0] {
	case "promise":
		p.promised.put(uint64(number(2)), number(3))
	case "apply":
		p.checkEntry(m, number(2), number(3), false, p)
	case "deliver":
		p.checkSnapshot(m, number(2), snapshot(3), p)
	case "refuse":
		m.refused = number(2)
	case "restart":
		*m = machine{id: m.id, life: m.life + 1}
		m.restore(string(snapshot(2)))
	default:
		t.Fatalf("invalid action %q", action)
	}
}

func TestScenarioChecksAgreeWithTheVectorsThatRustAlsoReads(t *testing.T) {
	vectors, err := os.ReadFile("../../../../trace-macros/src/scenario/checks.txt")
	if err != nil || len(vectors) == 0 {
		t.Fatal("no vectors: ", err)
	}
	for _, line := range strings.Split(string(vectors), "\n") {
		if line == "" || line[0] == '#' {
			continue
		}
		parts := strings.Split(line, " => ")
		peers := &checkedPeers{agreement: agreement{submitted: 3}, machines: [2]machine{{id: 0}, {id: 1}}}
		for _, action := range strings.Split("apply 0 1 1, apply 0 2 2, "+parts[0], ", ") {
			peers.act(t, action)
		}
		if first := append(peers.failures, "passes")[0]; !strings.Contains(first, parts[1]) {
			t.Errorf("%s: %s", line, first)
		}
	}
}

func TestAStallSaysWhatTheSlowestServiceHasReceived(t *testing.T) {
	a := &agreement{log: []int{1, 2, 3}}
	for applied, want := range map[int]string{
		2: "the service of peer 1 has received 2 of 3 entries",
		3: "no peer applies a new command",
	} {
		if got := a.describeProgress(&machine{id: 1, applied: applied}); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

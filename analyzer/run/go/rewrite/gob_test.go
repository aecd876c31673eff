//go:build go1.22

package main

import (
	"path/filepath"
	"testing"
)

const gobProgram = `package m
import ("bytes"; "encoding/gob"; "reflect"; "testing")
type Entry struct { Term int; Command any }
type Request struct { Entries []Entry; Votes [2]bool; Next map[string]int }
func roundTrip(t *testing.T, sent, received any) string {
	var stream bytes.Buffer
	gob.NewEncoder(&stream).Encode(sent)
	encoded := stream.String()
	if err := gob.NewDecoder(&stream).Decode(received); err != nil || !reflect.DeepEqual(sent, received) { t.Error(received, err) }
	return encoded
}
func TestStreams(t *testing.T) {
	sent := &Request{[]Entry{{1, "a"}, {2, 7}}, [2]bool{true}, map[string]int{"b": 3}}
	streams := make(chan string)
	go func() { streams <- roundTrip(t, sent, &Request{}) }()
	if roundTrip(t, sent, &Request{}) != <-streams { t.Error("the streams differ") }
}
func TestSmall(t *testing.T) {
	for i := 0; i < 3; i++ { roundTrip(t, &Entry{Term: i}, &Entry{}) }
}
`

func TestGobSharesItsSetupWithoutChangingARun(t *testing.T) {
	skipIfShort(t)
	dir := writeSources(t, t.TempDir(), map[string]string{
		"go.mod":    "module m\ngo 1.21\n",
		"m_test.go": gobProgram,
		"plan":      "peerscope-plan 1 1\neffect=choose\tkind=map-order\tsalt=1\n",
	})
	run := simulatedBinaryOf(t, dir, "-race")
	if out, _ := run("PEERSCOPE_SEED=1"); out != "PASS\n" {
		t.Error(out)
	}
	// In the unedited package, each Decoder's cache outgrows a small map. Before Go 1.24, that is no choice.
	if p, _ := findProject(dir); minorVersion(p.env.GOVERSION) >= 24 {
		_, events := run("PEERSCOPE_SEED=1 PEERSCOPE_PLAN="+filepath.Join(dir, "plan"), "-test.run=Small")
		expectEvents(t, events, 3, traceEvent{"call": "map", "src": "m_test.go:9"})
	}
}

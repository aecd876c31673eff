package main

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestScenariosThatCannotRunAreUnchecked(t *testing.T) {
	const server = "type Server struct{}\nfunc MakeServer() *Server { return nil }\nfunc MakeNetwork("
	for _, c := range []struct{ old, new, gap string }{
		{"", "", ""},
		{"me int, disk", "_ int, disk", "keep the course's `Raft`, `GetState`, `Make`"},
		{"dispatch(", "deliver(", "labrpc is not recognized"},
	} {
		dir := filepath.Join(t.TempDir(), "lab")
		if err := exec.Command("cp", "-r", "testdata/lab", dir).Run(); err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{"raft/raft.go", "labrpc/labrpc.go"} {
			source, _ := os.ReadFile(filepath.Join(dir, name))
			text := strings.Replace(string(source), "func MakeNetwork(", server, 1)
			writeSources(t, dir, map[string]string{name: strings.ReplaceAll(text, c.old, c.new)})
		}
		f := &fixture{t: t, dir: dir, out: t.TempDir(), options: options{simulated: true}}
		f.rewrite()
		_, run := buildLab(t, f)
		var gaps string
		for _, event := range run("NoTest") {
			if event["asked"] == "scenarios" {
				gaps += event["msg"]
			}
		}
		if !strings.Contains(gaps, c.gap) || (gaps == "") != (c.gap == "") {
			t.Errorf("with %q, the gaps are %q", c.new, gaps)
		}
	}
}

func TestReusedOverlayKeepsItsGaps(t *testing.T) {
	root := writeSources(t, t.TempDir(), map[string]string{
		"lib/go.mod": "module example.com/lib\ngo 1.21\n",
		// The rewriter imports its runtime under this name.
		"lib/lib.go":  "package lib\nvar _ps = make(chan int, 1)\nfunc Send() { _ps <- 1 }\n",
		"app/go.mod":  "module app\ngo 1.21\nrequire example.com/lib v1.0.0\nreplace example.com/lib => ../lib\n",
		"app/main.go": "package main\nimport \"example.com/lib\"\nfunc main() { lib.Send() }\n",
	})
	f := &fixture{t: t, dir: filepath.Join(root, "app"), out: t.TempDir(), options: options{simulated: true}}
	for _, build := range []string{"new", "reused"} {
		f.rewrite()
		var stamp overlayStamp
		text, _ := os.ReadFile(filepath.Join(f.out, "stamp"))
		json.Unmarshal(text, &stamp)
		if len(stamp.Gaps) != 1 || !strings.HasPrefix(stamp.Gaps[0], "preemptions inside package example.com/lib") {
			t.Errorf("the %s overlay has the gaps %q", build, stamp.Gaps)
		}
	}
}

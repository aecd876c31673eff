//go:build go1.22

package main

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

func TestSimulationInformsTheSearch(t *testing.T) {
	run := tracedBinaryOf(t, "testdata/choices", options{simulated: true})
	plan := filepath.Join(t.TempDir(), "plan")
	if err := os.WriteFile(plan, []byte("peerscope-plan 1 1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	meta := func(env, tests string) map[string]string {
		_, trace := run("PEERSCOPE_SEED=1 PEERSCOPE_PLAN="+plan+" "+env, "-test.run=^Test("+tests+")$", "-test.timeout=10m", "-test.v")
		_, meta := readTrace(t, trace)
		return meta
	}
	t.Run("choices", func(t *testing.T) { checkChoices(t, meta) })
	t.Run("writes", func(t *testing.T) { checkWrites(t, meta) })
	t.Run("subtests", func(t *testing.T) { checkSubtests(t, run) })
}

func checkChoices(t *testing.T, meta func(env, tests string) map[string]string) {
	for _, c := range []struct{ env, tests, want string }{
		{"", "Table", ""},
		{"", "Sequential", ""},
		{"", "Failing", ""},
		{"", "Alone", ""},
		{"", "Go", "order"},
		{"", "Library", "order"},
		{"", "ParallelSubtest", "order"},
		{"", "AfterFunc", "order clock"},
		{"", "Map", "map-order"},
		{"", "Reflect", "map-order"},
		{"", "SyncMap", "map-order"},
		{"", "Select", "select"},
		{"", "Rand", "random"},
		{"", "RandV2", "random"},
		{"", "Crypto", "random"},
		{"", "Maphash", "random"},
		{"", "Now", "clock"},
		{"", "Sleep", "clock"},
		{"", "Ticker", "clock"},
		{"", "AfterFatal", "random"},
		{"", "Alone|AloneToo", "order"},
		{"INIT_CLOCK=1", "Table", "clock"},
		{"MAIN_RANDOM=1", "Table", "random"},
	} {
		got := meta(c.env, c.tests)
		if choices, isSet := got["choices"]; !isSet || choices != c.want || got["writes"] != "" {
			t.Errorf("%s %s: expected the choices %q and no writes, got %v", c.env, c.tests, c.want, got)
		}
	}
	if choices, isSet := meta("PEERSCOPE_PLAN=", "Go")["choices"]; isSet {
		t.Errorf("a run without a plan has the choices %q", choices)
	}
}

func checkWrites(t *testing.T, meta func(env, tests string) map[string]string) {
	root, _ := filepath.EvalSymlinks(t.TempDir())
	os.Mkdir(root+"/tmp", 0o700)
	for env, want := range map[string]bool{
		"CALL=create FILE=ROOT/file":         true,
		"CALL=create FILE=ROOT/tmp2":         true,
		"CALL=create FILE=ROOT/tmp/../file":  true,
		"CALL=create FILE=file DIR=ROOT":     true,
		"CALL=open FILE=ROOT/file":           true,
		"CALL=mkdir FILE=ROOT/directory":     true,
		"CALL=remove FILE=ROOT/directory":    true,
		"CALL=rename FILE=ROOT/renamed":      true,
		"INIT_WRITE=ROOT/file":               true,
		"CALL=create FILE=ROOT/tmp/file":     false,
		"CALL=create FILE=file DIR=ROOT/tmp": false,
		"CALL=create FILE=/dev/null":         false,
		"CALL=read FILE=ROOT/file":           false,
		"CALL=temp FILE=ROOT":                false,
	} {
		if got := meta(strings.ReplaceAll("TMPDIR=ROOT/tmp/ "+env, "ROOT", root), "Write")["writes"]; (got == "true") != want {
			t.Errorf("%s: writes is %q", env, got)
		}
	}
}

func checkSubtests(t *testing.T, run func(string, ...string) (string, string)) {
	list := func(env string, args ...string) (names, out string, events []traceEvent) {
		path := filepath.Join(t.TempDir(), "subtests")
		out, trace := run("PEERSCOPE_SEED=1 PEERSCOPE_SUBTESTS="+path+" "+env, args...)
		text, _ := os.ReadFile(path)
		return string(text), out, readEvents(t, trace)
	}
	const all = "TestTable/case_1\nTestTable/case_2\nTestTable/case_3\n"
	_, _, plain := list("PEERSCOPE_SUBTESTS=", "-test.run=Table")
	if names, out, events := list("", "-test.run=Table"); names != all || !strings.Contains(out, "ran 3") || !reflect.DeepEqual(events, plain) {
		t.Errorf("listing: %q, or other events than without it:\n%s", names, out)
	}
	if names, out, _ := list("", "-test.run=Table/[12]", "-test.skip=Table/1"); names != "TestTable/case_2\n" {
		t.Errorf("filtering: %q\n%s", names, out)
	}
	if names, out, _ := list("PEERSCOPE_SKIP_SUBTESTS=1", "-test.run=Table|Environment"); names != all || out != "inherited: false\nPASS\n" {
		t.Errorf("skipping: %q\n%s", names, out)
	}
}

// The recorder's package has another path there.
func TestSimulationIgnoresTheRecordersChoicesWithVendoring(t *testing.T) {
	skipIfShort(t)
	dir := t.TempDir()
	os.Mkdir(filepath.Join(dir, "vendor"), 0o700)
	for name, text := range map[string]string{
		"go.mod":             "module example.com/vendored\n\ngo 1.22\n",
		"vendor/modules.txt": "",
		"a_test.go":          "package a\n\nimport \"testing\"\n\nfunc TestA(t *testing.T) {}\n",
		"plan":               "peerscope-plan 1 1\n",
	} {
		os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600)
	}
	_, trace := tracedBinaryOf(t, dir, options{simulated: true})("PEERSCOPE_SEED=1 PEERSCOPE_PLAN=" + filepath.Join(dir, "plan"))
	_, meta := readTrace(t, trace)
	if choices, isSet := meta["choices"]; !isSet || choices != "" {
		t.Error(meta)
	}
}

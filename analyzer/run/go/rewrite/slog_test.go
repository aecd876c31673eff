package main

import (
	"fmt"
	"go/build"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestSlogLinesKeepTheirAttributes(t *testing.T) {
	f := newFixture(t, "testdata/slogged")
	events := f.sameOutput()
	lines := map[string]traceEvent{
		`"deferred`: {"level": "warn", "topic": "log"},
		`"plain`:    {"msg": "plain {{n}}", "args": `n:-1,ok:true,err:no,data:a\xff`, "context": "//"},
		`"disabled`: {"level": "debug", "args": "key:<main.secret>[... not read],ballot:ballot{round:2 by:1}"},
		`"grouped`:  {"level": "error", "topic": "decide", "args": "peer:1,txn.id:7,txn.by.peer:2", "context": "//1"},
		`"reserved`: {"topic": "app.panic", "args": "peer:1"},
		`"indirect`: {"args": "peer:b", "context": "//b"},
	}
	for code, line := range lines {
		line["src"] = f.lineOf("main.go", code)
		expectEvents(t, events, 1, line)
	}
	expectEvents(t, events, len(lines), traceEvent{"kind": "log"})
}

func TestSlogLinesPassAnyHandlerOnce(t *testing.T) {
	f := newFixture(t, "testdata/handlers")
	events := f.sameOutput()
	lines := map[string]traceEvent{
		`"wrapped"`:       {"topic": "own", "args": "n:1"},
		`"derived"`:       {"topic": "attrs", "args": "g.n:2"},
		`"by value"`:      {"topic": "value"},
		`"through"`:       {"topic": "attrs"},
		`"rebuilt"`:       {"topic": "log"},
		`"in the back`:    {"topic": "log"},
		`"both"`:          {"topic": "log"},
		`"queued"`:        {"topic": "log"},
		`"forwarded"`:     {"topic": "log"},
		`"extended"`:      {"topic": "log"},
		`"printed"`:       {"topic": "log"},
		`"bridged"`:       {"topic": "attrs"},
		`"default"`:       {"topic": "own"},
		`"given out"`:     {"topic": "own"},
		`Handle(ctx, two`: {"msg": "fanned out"},
		`DeepEqual(two`:   {"msg": "true", "topic": "printed"},
	}
	for code, line := range lines {
		line["src"] = f.lineOf("main.go", code)
		expectEvents(t, events, 1, line)
	}
	expectEvents(t, events, len(lines), traceEvent{"kind": "log"})
}

func TestSlogLinesShowNoMoreThanTheProgramPrints(t *testing.T) {
	f := newFixture(t, "testdata/redacted")
	events := f.sameOutput()
	const hidden, notPrinted = "[redacted][... not read]", "<not printed>[... not read]"
	lines := map[string]traceEvent{
		`"by type"`:          {"args": "user:alice,password:" + hidden + ",key:" + hidden},
		`"nested"`:           {"args": "login:login{User:alice Password:<main.secret> Attempt:1000}[... not read]"},
		`"disabled type"`:    {"args": "user:alice,password:" + hidden + ",key:<main.key>[... not read]"},
		`"skipped by json"`:  {"args": "account:account{Name:alice Hash:<string> salt:<string>}[... not read]"},
		`"replaced"`:         {"args": "token:" + hidden + ",user:alice,g.token:" + hidden + ",g.n:1000"},
		`"removed"`:          {"args": "drop:" + notPrinted + ",user:alice"},
		`"disabled replace"`: {"args": "token:" + notPrinted + ",n:3"},
		`"hidden peer"`:      {"args": "peer:" + notPrinted, "context": "//hidden1"},
		`"printed peer"`:     {"args": "peer:n1", "context": "//n1"},
		`"known peer"`:       {"args": "peer:n1", "context": "//n1"},
		`"wrapped"`:          {"args": "token:" + hidden + ",user:alice"},
		`"own handler"`:      {"args": "token:" + notPrinted + ",n:3"},
		`"exits"`:            {"args": "token:" + notPrinted},
		`"message "`:         {"msg": "message [redacted]"},
		`"disabled "`:        {"msg": notPrinted},
		`"bridged "`:         {"msg": "bridged [redacted]"},
		`"silent `:           {"msg": "silent alice [redacted] <main.formatted>"},
	}
	for code, line := range lines {
		line["src"] = f.lineOf("main.go", code)
		expectEvents(t, events, 1, line)
	}
	if text := fmt.Sprint(events); strings.Contains(text, "hunter2") {
		t.Errorf("the trace has the secret: %s", text)
	}
}

func TestUnseenSlogLinesAreNoted(t *testing.T) {
	f := newFixture(t, "testdata/handlers")
	path := filepath.Join(t.TempDir(), "trace.pscope")
	t.Log(f.output(append(f.env, "PEERSCOPE_TRACE="+path), "run", "."))
	_, meta := readTrace(t, path)
	for key, reason := range map[string]string{
		"unseen_lines":        "Enabled returns false",
		"unseen_field.tenant": "a handler adds it",
		"unseen_field.lost":   "returns itself",
	} {
		if !strings.Contains(meta[key], reason) {
			t.Errorf("%s is %q", key, meta[key])
		}
	}
	if text := meta["unseen_field.topic"]; text != "" {
		t.Errorf("each topic is recorded, but the trace notes %s", text)
	}
}

func TestSlogIsEditedWhollyOrNotAtAll(t *testing.T) {
	files := map[string][]byte{}
	hookSlog(build.Default.GOROOT, files)
	if len(files) != len(slogEdits) {
		t.Fatalf("%d files of this Go are edited", len(files))
	}
	logger, _ := os.ReadFile(filepath.Join(build.Default.GOROOT, "src/log/slog/logger.go"))
	changed := map[string]string{"src/log/slog/logger.go": string(logger), "src/log/slog/record.go": "package slog"}
	files = map[string][]byte{}
	if hookSlog(writeSources(t, t.TempDir(), changed), files); len(files) > 0 {
		t.Error("a file is edited although another lacks its anchors")
	}
}

func TestMissingSlogHooksAreNoted(t *testing.T) {
	edits := slogEdits["record.go"]
	defer func() { slogEdits["record.go"] = edits }()
	slogEdits["record.go"] = [][2]string{{"no such anchor", ""}}

	f := newFixture(t, "testdata/handlers")
	path := filepath.Join(t.TempDir(), "trace.pscope")
	t.Log(f.output(append(f.env, "PEERSCOPE_TRACE="+path), "run", "."))
	if _, meta := readTrace(t, path); !strings.HasPrefix(meta["unseen_lines"], "all lines of log/slog") {
		t.Errorf("the trace notes %q", meta["unseen_lines"])
	}
}

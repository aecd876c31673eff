package main

import "testing"

func TestSlogLinesKeepTheirAttributes(t *testing.T) {
	f := newFixture(t, "testdata/slogged")
	events := f.sameOutput()
	lines := map[string]traceEvent{
		`"deferred`: {"level": "warn", "topic": "log"},
		`"plain`:    {"msg": "plain {{n}}", "args": `n:-1,ok:true,err:no,data:a\xff`, "context": "//"},
		`"disabled`: {"level": "debug", "args": "key:<main.secret>,ballot:{2 1}"},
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

package rt

import (
	"io"
	"log"
	"reflect"
	"sync"
	"testing"
)

type watchedNode struct {
	next  *watchedNode
	count int
}

func TestOnlyAChangeOfTheSolutionsOwnStateChangesTheDigest(t *testing.T) {
	var (
		once   sync.Once
		shared = new(sync.Once)
		mu     sync.Mutex
		late   *watchedNode
		cycle  = &watchedNode{}
		seen   = map[int]bool{}
		names  = []string{"a"}
		logger = log.New(io.Discard, "", 0)
	)
	cycle.next = cycle
	defer func(before []global) { globals = before }(globals)
	WatchGlobals(reflect.TypeOf(*cycle).PkgPath(), &once, &shared, &mu, &late, &cycle, &seen, &names, &logger)

	for _, step := range []struct {
		name    string
		do      func()
		changes bool
	}{
		{"a lock that is free again", func() { mu.Lock(); defer mu.Unlock() }, false},
		{"the state of a library", func() { logger.SetPrefix("p") }, false},
		{"sync.Once", func() { once.Do(func() {}) }, true},
		{"a pointer to sync.Once", func() { shared.Do(func() {}) }, true},
		{"a new pointer", func() { late = &watchedNode{} }, true},
		{"a field behind a pointer", func() { cycle.count++ }, true},
		{"a key of a map", func() { seen[1] = true }, true},
		{"an element", func() { names[0] = "b" }, true},
	} {
		before := digestOfGlobals()
		step.do()
		if changes := digestOfGlobals() != before; changes != step.changes {
			t.Errorf("%s: the digest has changed: %t, expected %t", step.name, changes, step.changes)
		}
	}
}

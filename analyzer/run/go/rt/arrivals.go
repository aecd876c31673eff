// Counts the arrivals that the rules pause, stall and choose select from, and records events about them. Only a
// simulation has these. It runs one goroutine at a time, so the counts need no lock.
//
// Counting and recording must not change the run, nor what the analyzer concludes about its tasks.

package rt

// lineArrivals are the arrivals of one kind at one line in one test.
type lineArrivals struct {
	rules          []*planRule // Those that name this line and test, or all.
	count, matched uint64
}

var (
	arrivalsByLine table[*lineArrivals]
	// testScopes has the scope of each test by the simulator's number for it.
	testScopes [256]*Scope
)

// countArrival counts an arrival of a kind. The rules must be the same in each call for that kind.
func countArrival(kind string, s *Site, scope *Scope, rules []*planRule) *lineArrivals {
	key := mix(mix(hashString(kind), hashString(scope.Test)), hashString(s.Src))
	line := arrivalsByLine.get(key)
	if line == nil {
		line = &lineArrivals{}
		for _, r := range rules {
			if (r.at == "" || r.at == s.Src) && r.appliesToTest(scope) && (r.effect == chooses || !plan.isExempt(s.Src)) {
				line.rules = push(line.rules, r)
			}
		}
		arrivalsByLine.put(key, line)
	}
	line.count++
	return line
}

// visitor is the goroutine that arrives. Unlike Current, it does not make a task of a library's goroutine.
type visitor struct {
	task  *G // May be nil.
	scope *Scope
}

func currentVisitor() visitor {
	if g := knownTask(); g != nil {
		return visitor{g, g.Scope}
	} else if scope := testScopes[simulatedTest()]; scope != nil {
		return visitor{nil, scope}
	}
	return visitor{nil, processScope}
}

// bystander writes the events of visitors. It has no goroutine, so it never enters the census of tasks.
var bystander = G{taskState: &taskState{}}

// note records an event that does not count as progress. The event has no task if the task is inside a recorded
// wait, which its next event would end.
func (v visitor) note(s *Site, name string, pairs ...interface{}) {
	rec.Lock()
	v.noteLocked(s, name, pairs...)
	rec.Unlock()
}

func (v visitor) noteLocked(s *Site, name string, pairs ...interface{}) {
	bystander.ID, bystander.Scope = 0, v.scope
	if v.task != nil && len(v.task.waits) == 0 {
		bystander.ID = v.task.ID
	}
	count := eventCount
	bystander.emit(s, name, pairs...)
	eventCount = count
}

// optional returns nil, which is recorded as absent, for a zero value.
func optional[T comparable](value T) interface{} {
	var zero T
	if value == zero {
		return nil
	}
	return value
}

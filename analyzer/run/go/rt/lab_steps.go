// Records the steps of a lab's tester, such as one() and checkOneLeader(), as spans with the topic "tester".
//
// The events have no task and do not count as progress, so they change neither the run nor what the analyzer concludes
// about the tester's goroutines.

package rt

import (
	"strconv"
	"strings"
)

// TesterStep is a call of the tester that has not returned yet.
type TesterStep struct {
	id   uint64
	name string
	site *Site
	by   visitor
}

// testerSteps numbers the steps. NextID would renumber the later messages. The recorder's lock guards it.
var testerSteps uint64

// BeginStep records the call of a tester's method, at the line of its caller.
func BeginStep(name string, args ...interface{}) TesterStep {
	step := TesterStep{name: name, site: frameSite(callStack()[1]), by: visitor{nil, Current().Scope}}
	call := name + "(" + stepValues(args) + ")"
	rec.Lock()
	defer rec.Unlock()
	testerSteps++
	step.id = rec.idBase + testerSteps
	step.by.noteLocked(step.site, "span.enter", "span", step.id, "name", name, "topic", "tester", "call", call)
	return step
}

// End records the return of a step. The result is nil unless the method returns one number.
func (step TesterStep) End(result *int) {
	// A step that fails the test has not returned.
	for _, frame := range callStack() {
		if frame.Function == "runtime.Goexit" || frame.Function == "runtime.gopanic" {
			return
		}
	}
	var returned interface{}
	if result != nil {
		returned = *result
	}
	step.by.note(step.site, "span.exit", "span", step.id, "name", step.name, "topic", "tester", "result", returned)
}

// stepValues formats numbers and flags. Other values may be large, or secret.
func stepValues(values []interface{}) string {
	var texts []string
	for _, value := range values {
		switch v := value.(type) {
		case int:
			texts = push(texts, strconv.Itoa(v))
		case bool:
			texts = push(texts, strconv.FormatBool(v))
		default:
			texts = push(texts, "…")
		}
	}
	return strings.Join(texts, ", ")
}

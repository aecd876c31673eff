// Simulates a busy machine: pauses one task, or stalls the whole process, where the plan says so. A pause of no
// duration is a census, which only reports where pauses are possible.

package rt

// watchedArrivals is how many arrivals of each line a census reports under a watch rule.
const watchedArrivals = 10_000

// place is a kind of arrival that only pauses and stalls have.
type place string

const (
	atPoint     place = ""
	beforeClock place = "clock" // A reading of the clock, or the start of a timer.
	afterSleep  place = "wake"
)

func (p place) subject(at point) string {
	switch p {
	case beforeClock:
		return "the use of the clock at "
	case afterSleep:
		return "the code after the sleep at "
	}
	return at.subject()
}

// interrupt counts an arrival, and applies the first pause or stall that selects it. It is called without the
// recorder's lock.
func (s *Site) interrupt(at point, where place) {
	if !isSimulated || plan == nil || len(plan.pauses) == 0 || s == nil {
		return
	}
	v := currentVisitor()
	if g := v.task; isLab && g != nil && g.test != nil && g.test.ended {
		return
	}
	line := countArrival(string(pauses), s, v.scope, plan.pauses)
	nth := line.count
	rule, hasCensus := plan.pauseFor(line, s, v.scope)
	isReported := hasCensus && (nth&(nth-1) == 0 || plan.watch != nil && nth <= watchedArrivals)
	// A bubble of testing/synctest has its own clock, which a busy machine does not move.
	if rule == nil && !isReported || hasFakeClock() {
		return
	}
	if isReported {
		v.note(s, "log", "level", "trace", "topic", "arrival", "nth", nth, "place", optional(string(where)))
	}
	if rule == nil {
		return
	}
	length := milliseconds(rule.duration)
	detail := where.subject(at) + s.Src + " is " + length + " late"
	if rule.effect == stalls {
		detail = "the process stalls for " + length + " before " + where.subject(at) + s.Src
	}
	v.note(s, "fault", "what", string(rule.effect), "detail", detail, "point", string(at), "for", rule.duration, "rule", rule.index,
		"nth", nth, "place", optional(string(where)), "own", optional(v.task != nil && v.task.isTestOrMain()))
	excuse(rule.duration)
	hasUnmeasuredPause = true
	if rule.effect == stalls {
		stall(rule.duration)
	} else {
		v.task.sleepFor(rule)
	}
}

// hasUnmeasuredPause is whether no goroutine has read the clock since a pause began.
var hasUnmeasuredPause bool

// noteReading records the first reading of the clock since a pause began. A dependency can compare the result with a
// limit, which leaves no other event.
func noteReading() {
	if hasUnmeasuredPause {
		hasUnmeasuredPause = false
		visitor{nil, currentVisitor().scope}.note(nil, "log", "level", "trace", "topic", "clock", "msg", "read the clock", "read", true)
	}
}

// pauseFor returns the first rule that selects the latest arrival at a line, if any, and whether a census counts it.
func (p *runPlan) pauseFor(line *lineArrivals, s *Site, scope *Scope) (rule *planRule, hasCensus bool) {
	for _, r := range line.rules {
		if r.effect == pauses && r.duration == 0 {
			hasCensus = true
			continue
		}
		if rule != nil || r.nth != 0 && r.nth != line.count {
			continue
		}
		// The draw is the same whether the rule names one line or all.
		who := mix(mix(hashString(string(r.effect)), hashString(scope.Test)), p.placeInDraws(s))
		draw := mix(mix(mix(p.seed, who), r.duration), line.count)
		if (r.perMillion == 0 || draw%1e6 < r.perMillion) && p.takeQuota(r, scope) {
			rule = r
		}
	}
	return rule, hasCensus
}

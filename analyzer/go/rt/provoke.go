// Executes a plan of delays. The analyzer chooses them; docs/reference/schedule.md describes the plan.

package rt

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"
)

const planEnv, planHeader = "PEERSCOPE_PLAN", "peerscope-plan 1 "

// delayRule selects arrivals at a point. An empty or zero field selects all.
type delayRule struct {
	index                   int
	at, test, cluster, peer string
	point                   point
	life                    uint64 // The incarnation plus one.
	nth, perMillion, limit  uint64
	duration                uint64
}

// sourceRange is a function in which nothing is delayed.
type sourceRange struct {
	file        string
	first, last int
}

// plannedSite has the rules that may apply at a site.
type plannedSite struct{ rules []*delayRule }

type delayPlan struct {
	hiddenMutex
	seed     uint64
	rules    []*delayRule
	exempt   []sourceRange
	sites    table[*plannedSite]
	arrivals table[uint64] // By line, point, test and incarnation, so a count does not depend on the rules.
	fired    table[uint64] // By rule and test.
}

// plan is nil unless the run is provoked.
var plan = readPlan(os.Getenv(planEnv))

func readPlan(path string) *delayPlan {
	if path == "" {
		return nil
	}
	var p *delayPlan
	text, err := os.ReadFile(path)
	if err == nil {
		p, err = parsePlan(string(text))
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "peerscope: cannot use %s=%s: %v\n", planEnv, path, err)
		os.Exit(2)
	}
	return p
}

func parsePlan(text string) (*delayPlan, error) {
	lines := strings.Split(strings.TrimSuffix(text, "\n"), "\n")
	seed, err := strconv.ParseUint(strings.TrimPrefix(lines[0], planHeader), 10, 64)
	if err != nil || !strings.HasPrefix(lines[0], planHeader) {
		return nil, fmt.Errorf("line 1: expected `%sSEED`", planHeader)
	}
	p := &delayPlan{seed: seed}
	for i, line := range lines[1:] {
		r := &delayRule{index: i}
		texts := map[string]*string{"at": &r.at, "point": (*string)(&r.point), "test": &r.test, "cluster": &r.cluster, "peer": &r.peer}
		numbers := map[string]*uint64{"inc": &r.life, "nth": &r.nth, "ppm": &r.perMillion, "limit": &r.limit, "for": &r.duration}
		for _, field := range strings.Split(line, "\t") {
			key, value, _ := strings.Cut(field, "=")
			if n, err := strconv.ParseUint(value, 10, 63); numbers[key] != nil && err == nil {
				if *numbers[key] = n; key == "inc" {
					r.life++
				}
			} else if texts[key] != nil {
				*texts[key] = value
			} else {
				return nil, fmt.Errorf("line %d: invalid field %q", i+2, field)
			}
		}
		p.rules = push(p.rules, r)
	}
	return p, nil
}

// NeverDelay exempts a function of the course's tester, or one that prints debug output. It runs during initialization.
func NeverDelay(file string, first, last int) {
	if plan != nil {
		plan.Lock()
		plan.exempt = push(plan.exempt, sourceRange{file, first, last})
		plan.Unlock()
	}
}

func (p *delayPlan) isExempt(src string) bool {
	colon := strings.LastIndexByte(src, ':')
	line, _ := strconv.Atoi(src[colon+1:])
	for _, r := range p.exempt {
		if colon > 0 && r.file == src[:colon] && r.first <= line && line <= r.last {
			return true
		}
	}
	return colon < 0
}

func (p *delayPlan) rulesAt(s *Site) []*delayRule {
	site := p.sites.get(s.key)
	if site == nil {
		site = &plannedSite{}
		for _, r := range p.rules {
			if r.at == "" || r.at == s.Src {
				site.rules = push(site.rules, r)
			}
		}
		if len(site.rules) > 0 && p.isExempt(s.Src) {
			site.rules = nil
		}
		p.sites.put(s.key, site)
	}
	return site.rules
}

func mix(sum, value uint64) uint64 {
	x := sum*0x9e3779b97f4a7c15 + value
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// idText formats a peer or a cluster without package fmt, whose pool of buffers would order goroutines.
func idText(id interface{}) string {
	if n, ok := id.(int); ok {
		return strconv.Itoa(n)
	}
	text, _ := id.(string)
	return text
}

// arrive counts an arrival, and returns its number and the first rule that delays it.
func (p *delayPlan) arrive(s *Site, at point, scope *Scope) (nth uint64, _ *delayRule) {
	p.Lock()
	defer p.Unlock()
	var cluster, peer string
	var who uint64
	for _, r := range p.rulesAt(s) {
		if r.point != at || r.test != "" && r.test != scope.Test {
			continue
		}
		if nth == 0 {
			cluster, peer = idText(scope.Cluster), idText(scope.Peer)
			who = mix(mix(mix(mix(hashString(string(at)), hashString(scope.Test)), hashString(cluster)), hashString(peer)), uint64(scope.Inc))
			key := mix(who, hashString(s.Src))
			nth = p.arrivals.get(key) + 1
			p.arrivals.put(key, nth)
		}
		// A draw depends neither on the line of a rule nor on its position, which edits and shrinking change.
		draw := mix(mix(mix(p.seed, who), r.duration), nth)
		if r.at == "" {
			draw = mix(draw, hashString(s.Src))
		}
		quota := mix(hashString(scope.Test), uint64(r.index))
		switch {
		case r.cluster != "" && r.cluster != cluster, r.peer != "" && r.peer != peer, r.life != 0 && r.life != uint64(scope.Inc)+1:
		case r.nth != 0 && r.nth != nth, r.perMillion != 0 && draw%1e6 >= r.perMillion:
		case r.limit == 0 || p.fired.get(quota) < r.limit:
			p.fired.put(quota, p.fired.get(quota)+1)
			return nth, r
		}
	}
	return nth, nil
}

func (at point) subject() string {
	switch at {
	case beforeLock:
		return "the lock acquisition at "
	case afterUnlock:
		return "the code after the unlock at "
	case beforeChannel:
		return "the channel operation at "
	case beforeSync:
		return "the synchronization at "
	case atStart:
		return "the task started at "
	case inRequest:
		return "the request sent at "
	}
	return "the handler at "
}

// provoke delays the goroutine if the plan says so. It is called without the recorder's lock.
func (s *Site) provoke(at point) {
	if plan != nil && s != nil {
		plan.execute(s, at)
	}
}

// isTestOrMain relies on only these goroutines having sites without a key.
func (g *G) isTestOrMain() bool { return g.site.key == 0 && !g.adopted }

func (p *delayPlan) execute(s *Site, at point) {
	g := Current()
	// A test's deadlines assume that its own goroutine is fast.
	if g.isTestOrMain() || isLab && g.test != nil && g.test.ended {
		return
	}
	nth, rule := p.arrive(s, at, g.Scope)
	// A bubble of testing/synctest would never pass the time while a mutex is contended.
	if rule == nil || hasFakeClock() {
		return
	}
	detail := at.subject() + s.Src + " is delayed by " + strconv.FormatFloat(float64(rule.duration)/1e6, 'f', -1, 64) + " ms"
	g.Emit(s, "fault", "what", "delay", "detail", detail, "point", string(at), "for", rule.duration, "rule", rule.index, "nth", nth)
	time.Sleep(time.Duration(rule.duration))
}

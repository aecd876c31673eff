//go:build simulation

// Executes the steps of a scenario, which the peerscope command has put into the plan. Each step that has an effect
// becomes a phase of the test. docs/reference/scenarios.md lists them.

package rt

import (
	"fmt"
	"time"
)

const (
	pollTime     = 50 * time.Millisecond
	electionTime = 5 * time.Second  // The course allows as much.
	recoveryTime = 30 * time.Second // Three times what it allows for one agreement.
	// A cluster that handles this many requests without progress is in a loop. Simulating all of that would be slow.
	futileRequests = 2000
)

type scenario struct {
	cluster
	groupSize int
	lateness
	requests int // How many the peers have handled.
	progress struct {
		applied, requests int
		at                uint64
	} // When the slowest peer was last seen to advance.
	commandPeriod time.Duration
	draws         uint64
	driver        *G
	awakeSince    uint64 // When the driver's latest sleep ends.
	hasEnded      bool
}

func (lab *labInterface) runScenario(test interface{}) {
	joinBatch()
	t := test.(TB)
	defer Test(driverSite(""), 0, t).Return()
	defer refuseOwnPanic()
	s := &scenario{cluster: cluster{labInterface: lab, network: invoke(lab.makeNetwork)}, groupSize: 3}
	s.t, onLeg, beforeSend, onPersist = t, s.interfere, s.noteSend, s.noteWrite
	s.driver, s.awakeSince = Current(), now()
	var steps []*planRule
	if plan != nil {
		steps, s.draws = plan.steps, plan.seed
	}
	if len(steps) > 0 && steps[0].action == "five-peers" {
		s.groupSize = 5
		recordStep(steps[0], "the cluster has five peers")
	}
	for _, step := range steps {
		if step.action == "snapshots" && s.isStore() {
			s.hasSnapshots = true
			recordStep(step, "the servers take snapshots, with a maxraftstate of %d", courseStateLimit)
		}
	}
	if s.isSharded {
		s.startShards()
	} else {
		s.group = s.addGroup(0)
	}
	if raft := s.members[0].raft; !s.isStore() && hasMethod(raft, "Snapshot") && !hasCourseSnapshots(raft) {
		Gap(driverSite(""), "scenarios with snapshots, because Snapshot or CondInstallSnapshot does not have the course's signature")
	}
	s.await(electionTime, s.hasLeader)
	for _, step := range steps {
		if s.hasFailed || !s.isStore() && s.isLooping(0) {
			break
		}
		// A step without an effect must not call a peer, because the replay lacks that step.
		if s.execute(step) {
			s.sleep(time.Duration(step.duration))
			s.removeGroups()
			s.hasLeader()
		}
	}
	if !s.hasFailed && plan.hasRecovery() {
		s.recover()
	}
	s.end()
}

func (s *scenario) addGroup(gid int) *group {
	g := &group{gid: gid, name: idText(gid), makeMember: s.makePeer, members: make([]*member, s.groupSize)}
	g.setLatency(s.networkLatency)
	s.groups = push(s.groups, g)
	s.startGroup(g)
	return g
}

func (s *scenario) end() {
	if s.hasEnded = true; s.isSharded {
		s.groups = push(s.groups, s.controller)
	}
	for _, m := range s.allMembers() {
		m.isDown = true
	}
	for _, ck := range s.clerks {
		ck.isDismissed = true
	}
	s.net().Cleanup()
	for _, m := range s.allMembers() {
		m.kill()
	}
}

func recordStep(step *planRule, format string, args ...interface{}) {
	Current().Emit(nil, "test.phase", step.fields(fmt.Sprintf(format, args...))...)
}

// recordCommands records a step whose commands go to these leaders, such as "to peer 0", or to none.
func recordCommands(step *planRule, to string) {
	text := fmt.Sprintf("%d commands go %s", step.amount, to)
	if to == "" {
		text = "no peer leads"
	} else if step.amount == 1 {
		text = "a command goes " + to
	}
	Current().Emit(nil, "test.phase", append(step.fields(text), "commands_to", to)...)
}

func (step *planRule) fields(name string) []interface{} {
	return []interface{}{"name", name, "action", step.action, "who", step.who,
		"amount", step.amount, "for", step.duration, "rule", step.index}
}

// recordFault records a step that names a peer of the group.
func (g *group) recordFault(step *planRule, format string, args ...interface{}) {
	fields := step.fields(g.prefix() + fmt.Sprintf(format, args...))
	if g.gid != 0 {
		fields = append(fields, "sharded", true)
	}
	Current().Emit(nil, "test.phase", fields...)
}

func (s *scenario) sleep(duration time.Duration) {
	s.awakeSince = now() + uint64(duration)
	driverSite("").Sleep(duration)
}

// checkDriver ends a run in which a peer blocks the driver while other peers keep sending. It first ends our own delays.
func (s *scenario) checkDriver() {
	blocked := time.Duration(int64(now() - s.awakeSince))
	if blocked > recoveryTime/2 {
		s.endDelays()
	}
	if blocked > recoveryTime {
		// An event of the driver would end its wait in the trace.
		g := Current()
		rec.Lock()
		g.test = s.driver.test
		g.exitTest(causeHang, nil, fmt.Sprintf("timed out: a peer has blocked the test for %v", recoveryTime))
	}
}

func (s *scenario) endDelays() {
	for _, m := range s.allMembers() {
		m.slowness = 0
	}
	if plan != nil {
		plan.delaysHaveEnded = true
	}
}

func (s *scenario) await(limit time.Duration, isDone func() bool) bool {
	for waited := time.Duration(0); !s.hasFailed && !isDone(); waited += pollTime {
		if waited >= limit {
			return false
		}
		s.sleep(pollTime)
	}
	return true
}

// hasLeader also records a new one.
func (s *scenario) hasLeader() bool {
	leader, term := s.leader()
	if leader != nil && (term > s.term || term == s.term && leader.id != s.latest) {
		s.latest, s.term = leader.id, term
		text := s.prefix() + fmt.Sprintf("peer %d leads term %d", leader.id, term)
		Current().Emit(nil, "test.phase", "name", text, "election", true)
	}
	return leader != nil
}

func (s *scenario) majorityHasLeader() bool {
	return s.hasLeader() && !s.members[s.latest].isDown && s.hearsMajority(s.latest)
}

// execute reports whether the step had an effect. Peers are counted from the latest leader, so that a step keeps its
// meaning if other steps are removed.
func (s *scenario) execute(step *planRule) bool {
	size := uint64(len(s.members))
	m := s.members[(uint64(s.latest)+step.who)%size]
	canCompact := hasCourseSnapshots(m.raft)
	switch action := step.action; {
	case s.isSharded && s.executeOnGroup(step):
	case s.isSharded && action == "steady-commands" && s.commandPeriod == 0 && step.amount > 0:
		recordStep(step, "from now on, three clerks read and write every %d ms", step.amount)
		s.commandPeriod = time.Duration(step.amount) * time.Millisecond
		s.employClerks(0)
		go Go(driverSite("client")).Run(s.keepEmploying)
	case s.isStore() && action == "commands":
		if !s.employClerks(step.amount) {
			return false
		}
		recordStep(step, "three clerks read and write at the same time")
	case s.isRemoved && action != "heal":
		return false
	case s.isStore() && (action == "snapshots" || action == "snapshot" || action == "slow-service" || action == "steady-commands"):
		return false
	case action == "commands":
		return s.submitAll(step)
	case action == "steady-commands" && s.commandPeriod == 0 && step.amount > 0:
		recordStep(step, "from now on, each leader gets a command every %d ms", step.amount)
		s.commandPeriod = time.Duration(step.amount) * time.Millisecond
		go Go(driverSite("client")).Run(s.keepSubmitting)
	case action == "await-leader":
		recordStep(step, "the majority elects a leader")
		for waited := time.Duration(0); waited < electionTime/2 && !s.majorityHasLeader(); waited += pollTime / 2 {
			s.sleep(pollTime / 2)
		}
	case s.disturbNetwork(step, m.id):
	case action == "snapshots" && canCompact:
		if step.amount == 1 {
			recordStep(step, "from now on, each service takes a snapshot at every index")
		} else {
			recordStep(step, "from now on, each service takes a snapshot at one index in %d", step.amount)
		}
		s.snapshotPeriod = int(step.amount)
	case action == "restart":
		return s.restartOne(step, m)
	case m.isDown:
		return false
	case action == "crash":
		s.recordFault(step, "peer %d crashes", m.id)
		s.crash(m)
		m.kill()
	case action == "crash-on-persist":
		s.recordFault(step, "peer %d will crash between its next persist and the reply", m.id)
		m.crashesOnPersist = true
	case action == "crash-on-write":
		s.recordFault(step, "peer %d will crash just after a write to its persister", m.id)
		m.writesUntilCrash = int(step.amount)
	case action == "snapshot" && canCompact:
		s.recordFault(step, "the service of peer %d will take a snapshot at its next entry", m.id)
		m.wantsSnapshot = true
	case action == "slow-service":
		s.recordFault(step, "the service of peer %d now takes %d ms for each entry", m.id, step.amount)
		m.slowness = time.Duration(step.amount) * time.Millisecond
	default:
		return false
	}
	return true
}

// submitAll gives commands to each peer that believes that it leads.
func (s *scenario) submitAll(step *planRule) bool {
	var leaders []*member
	names := ""
	for _, m := range s.members {
		if m.isDown {
			continue
		}
		if _, isLeader := m.raft.GetState(); isLeader {
			leaders, names = push(leaders, m), names+fmt.Sprintf(" and to peer %d", m.id)
		}
	}
	if len(leaders) > 0 {
		names = names[len(" and "):]
	}
	recordCommands(step, names)
	for _, m := range leaders {
		for i := uint64(0); i < step.amount; i++ {
			s.submit(m)
		}
	}
	return true
}

// keepSubmitting has a goroutine of its own, so that the search can delay it inside Start.
func (s *scenario) keepSubmitting() {
	for s.commandPeriod > 0 && !s.hasFailed {
		for _, m := range s.members {
			if !m.isDown {
				s.submit(m)
			}
		}
		driverSite("client").Sleep(s.commandPeriod)
	}
}

func (s *scenario) submit(m *member) (index int, isLeader bool) {
	s.submitted++
	command := s.submitted
	m.acquire()
	if index, _, isLeader = m.raft.Start(command); isLeader {
		s.promised.put(uint64(command), index)
	}
	return index, isLeader
}

// restartOne restarts a peer that is down, or else m.
func (s *scenario) restartOne(step *planRule, m *member) bool {
	for _, other := range s.members {
		if other.isDown && !m.isDown {
			m = other
		}
	}
	if m.isDown {
		s.recordFault(step, "peer %d restarts", m.id)
	} else {
		s.recordFault(step, "peer %d crashes and restarts", m.id)
		s.crash(m)
	}
	s.start(s.group, m.id)
	TesterLink(s.gid, m.id, s.isCut == [5][5]bool{})
	return true
}

// recover ends all faults, after which the cluster must agree again.
func (s *scenario) recover() {
	Current().Emit(nil, "test.phase", "name", "all faults end", "recovery", true)
	s.endDelays()
	longestDelay := s.longestDelay
	s.lateness, s.commandPeriod = lateness{}, 0
	for _, g := range s.groups {
		g.setLatency(0)
	}
	s.setReliable(true)
	for _, m := range s.allMembers() {
		if m.crashesOnPersist, m.writesUntilCrash = false, 0; m.isDown && !m.group.isRemoved {
			s.start(m.group, m.id)
		}
	}
	// The trace ends the partition with the first group that heals.
	cut := s.cutGroup()
	if cut != nil {
		s.heal(cut)
	}
	for _, g := range s.groups {
		if g != cut {
			s.heal(g)
		}
	}
	if longestDelay > 0 {
		s.sleep(longestDelay)
		NetLongReordering(false)
	}
	if s.isStore() {
		s.awaitClerks()
		return
	}
	const patience = 2 * time.Second
	waited := time.Duration(0)
	for s.noteProgress(); waited < recoveryTime && !s.isLooping(electionTime); waited += patience {
		if !s.await(recoveryTime, s.hasLeader) {
			s.fail(causeNoLeader, nil, "expected one leader, got none, %v after the last fault", recoveryTime)
		}
		if s.hasFailed || s.submitted == 0 {
			return
		}
		index, isLeader := 0, false
		if leader, _ := s.leader(); leader != nil {
			index, isLeader = s.submit(leader)
		}
		if s.await(patience, (&goal{s, index, isLeader}).isReached) {
			return
		}
		s.snapshotPeriod = 0 // A peer that gets only snapshots would otherwise seem to catch up.
	}
	progress := s.describeProgress(&s.slowest().machine)
	s.fail(causeNoAgreement, nil, "failed to reach agreement %v after the last fault: %s", waited, progress)
}

func (s *scenario) noteProgress() {
	s.progress.applied, s.progress.requests, s.progress.at = s.slowest().applied, s.requests, now()
}

// isLooping reports whether the slowest peer has applied nothing for this time, despite a great many requests.
func (s *scenario) isLooping(atLeast time.Duration) bool {
	if s.slowest().applied != s.progress.applied {
		s.noteProgress()
	}
	return s.requests-s.progress.requests > futileRequests && time.Duration(now()-s.progress.at) >= atLeast
}

// goal is an index that all peers must apply. It is no closure, which the race detector would see.
type goal struct {
	*scenario
	index      int
	isAccepted bool
}

func (g *goal) isReached() bool { return g.isAccepted && g.slowest().applied >= g.index }

func (s *scenario) slowest() *member {
	slowest := s.members[0]
	for _, m := range s.members {
		if m.applied < slowest.applied {
			slowest = m
		}
	}
	return slowest
}

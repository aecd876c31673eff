package rt

import (
	"reflect"
	"testing"
)

func TestRenamedIndexIsFoundUnlessAmbiguous(t *testing.T) {
	renamed := struct{ CommandTerm, CommandId, SnapshotId int }{1, 2, 3}
	if got := indexField(reflect.ValueOf(renamed), "Command").Int(); got != 2 {
		t.Errorf("index %d, expected 2", got)
	}
	if indexField(reflect.ValueOf(struct{ CommandId, CommandSeq int }{}), "Command").IsValid() {
		t.Error("one of two candidates was taken")
	}
}

func TestOnlyAnIndexThatDecreasesIsRelative(t *testing.T) {
	for indexes, want := range map[[3]int]bool{{12, 2, 10}: true, {9, 0, 10}: true, {0, 0, 1}: false, {5, 5, 1}: false, {12, 10, 10}: false} {
		if got := isShifted(indexes[0], indexes[1], indexes[2]); got != want {
			t.Errorf("isShifted%v = %v", indexes, got)
		}
	}
}

// panicsAt is a state in which one part cannot be read.
type panicsAt struct {
	RaftState
	part Parts
}

func (s panicsAt) Read(part Parts, _ int) int {
	if part == s.part {
		panic("another implementation of the storage")
	}
	return 0
}

func TestAPanicOfTheMappingNamesItsSetting(t *testing.T) {
	for part, want := range map[Parts]string{PartOffset: "snapshot_index", PartTerm: "term", 0: "log"} {
		if got := unreadableKey(panicsAt{part: part}); got != want {
			t.Errorf("got %s, expected %s", got, want)
		}
	}
}

func TestNoneOfSeveralDecodingLinesStandsForTheStateOfANode(t *testing.T) {
	p, state, log := &labPeer{node: &raftNode{}}, &Site{}, &Site{}
	p.noteRestore(state)
	p.noteRestore(state)
	if p.hasSeveralRestores {
		t.Error("one line that runs twice counts as several")
	}
	if p.noteRestore(log); !p.hasSeveralRestores {
		t.Error("the first of two lines stands for both")
	}
}

func TestTheGapForSkippedNoOpsNamesNoIndex(t *testing.T) {
	defer func(parts Parts, gap string) { unverified, mappingFailure = parts, gap }(unverified, mappingFailure)
	for _, appended := range []int{2, 3} {
		unverified, mappingFailure = 0, ""
		p := &labPeer{server: &labServer{net: &labNet{}}}
		p.Mapped, p.entries = partApply, []logEntry{{}, {command: 1}, {command: 2}}
		g := Current()
		labTaskOf(g).appended = appended
		index, isLeader := appended-1, true
		Visit{g: g, outer: g.Scope, peer: p}.LeaveStart(&index, nil, &isLeader)
		const want = "applied entries are not recorded, because the indexes that Start returns skip no-op entries"
		if mappingFailure != want || unverified != partApply || !p.server.net.failureReported {
			t.Errorf("entry %d: gap %q, unverified parts %b", appended, mappingFailure, unverified)
		}
	}
}

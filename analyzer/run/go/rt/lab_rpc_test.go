package rt

import (
	"reflect"
	"testing"
	"time"
)

func TestMessageFieldNames(t *testing.T) {
	for name, want := range map[string]string{
		"Term": "msg_term", "LeaderTerm": "msg_term", "LogTerm": "", "XTerm": "", "LeaderId": "", "CandidateIndex": "",
		"CandidateLastLogTerm": "last_term", "LastSnapshotIndex": "last_index", "Prev_log_idx": "prev_index",
		"LeaderCommit": "leader_commit", "CommitIndex": "leader_commit", "CommitTerm": "",
	} {
		if got := eventField(name, reflect.TypeOf(0)); got != want {
			t.Errorf("%s is recorded as %q, expected %q", name, got, want)
		}
	}
}

func TestQueueAllowsABurstAndBoundsTheWait(t *testing.T) {
	var q queue
	var waits []time.Duration
	for _, at := range []time.Duration{100, 100, 100, 100, 100, 200} {
		waits = append(waits, q.wait(at, 10, 20, 25))
	}
	if want := []time.Duration{0, 0, 10, 20, 25, 0}; !reflect.DeepEqual(waits, want) {
		t.Errorf("waits %v, expected %v", waits, want)
	}
}

func TestEncodedStateIsNotCompared(t *testing.T) {
	if got := summary(reflect.ValueOf(struct{ State []byte }{[]byte{1, 2}})); got != nil {
		t.Errorf("bytes have the summary %v, expected none", got)
	}
}

func TestOnlyBackgroundClientsOfOneServerAreSlowed(t *testing.T) {
	for _, isOfTest := range []bool{true, false} {
		net := &labNet{servers: make([]*labServer, 1), requests: queue(time.Duration(now()) + time.Hour)}
		if got := net.latency(isOfTest); (got == 0) != isOfTest {
			t.Errorf("isOfTest=%v: latency %v", isOfTest, got)
		}
	}
}

func TestFinishedCallDoesNotKeepItsReply(t *testing.T) {
	defer func(was bool) { isLab = was }(isLab)
	call, ok := &RPC{other: -1, reply: reflect.ValueOf(new([]byte))}, true
	call.Return(&ok)
	if call.reply.IsValid() {
		t.Error("the reply is still reachable from its call")
	}
}

func TestLastIndexBesideEntriesIsNotInterpreted(t *testing.T) {
	request := reflect.TypeOf(struct {
		LastLogIndex int
		Entries      []int
	}{})
	for method, want := range map[string]string{"AppendEntries": "LastLogIndex", "InstallSnapshot": "last_index"} {
		if got := (&RPC{method: method, isRaft: true}).describe(request)[0].name; got != want {
			t.Errorf("%s records %q, expected %q", method, got, want)
		}
	}
}

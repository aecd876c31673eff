package rt

import (
	"reflect"
	"testing"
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

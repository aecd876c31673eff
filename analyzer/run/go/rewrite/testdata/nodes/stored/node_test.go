package stored

import "testing"

func TestSteps(t *testing.T) {
	store := &Memory{isFull: true}
	n := New("a", store, Member{"a", true})
	New("b", &Memory{})
	n.Lead(Member{"b", false})
	n.Write()
	store.isFull = false
	n.Write()
	n.Close()
	New("c", &Memory{}, Member{"c", true})
}

package shelf

import "testing"

func TestShelf(t *testing.T) {
	s := &Shelf{term: 2, counts: map[string]int{}, named: map[Name]int{}, row: make([]string, 3)}
	s.items = map[string]string{}
	s.spare = map[string]string{}
	for _, term := range []int{1, 3, 9} {
		s.Adopt(term, 0)
	}
	s.Count()
	s.Move("vase")
	out := make(chan Ticket)
	go Issue(4, out)
	if got := <-out; got.Number != 5 {
		t.Fatalf("ticket %d follows ticket 4", got.Number)
	}
}

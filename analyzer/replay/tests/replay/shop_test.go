package shop

import "testing"

func TestSellsAll(t *testing.T) {
	s := Open(2)
	defer close(s.orders)
	for i := 0; i < 2; i++ {
		if !s.Buy() {
			t.Fatalf("item %d was not sold", i)
		}
	}
}

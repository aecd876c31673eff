package values

import "testing"

func TestParcel(t *testing.T) {
	p := &parcel{stage: packed, to: &address{"Elm"}, items: map[string][]int{"pens": {1, 2}, "ink": {3}}}
	for item := range p.items {
		if !p.deliver() {
			t.Fatalf("%s was not delivered", item)
		}
	}
}

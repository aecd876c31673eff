package values

import "testing"

func TestSwapped(t *testing.T) {
	j := &Journal{page: 3, volume: 1}
	j.Load(j.Save())
	t.Fatal("no value leads from here to the journal")
}

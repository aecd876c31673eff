package depot

import "testing"

func TestDepot(t *testing.T) {
	d := &Depot{shards: map[Slot]Shard{}}
	d.shards[Slot{0, 1}] = Shard{Data: map[string]string{}}
	for i, value := range []string{"a long first part ", "v26", "0 and a long last part"} {
		d.Submit(Op{"k", value, 700 + i})
		d.Apply(i)
	}
	d.Submit(Op{"other", "v260", 703})
	d.Apply(3)
	d.Truncate(1)
	d.Move(Slot{0, 1}, Slot{0, 2})
	d.Note(Slot{0, 2}, "unexported")
	d.Save()
	d.Restore()
}

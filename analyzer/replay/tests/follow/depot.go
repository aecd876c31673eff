package depot

import (
	"bytes"
	"encoding/gob"
)

type Op struct {
	Key, Value string
	Seq        int
}

type Entry struct {
	Term    int
	Command interface{}
}

type Slot struct{ Shard, Epoch int }

type Shard struct {
	Data map[string]string
	note string
}

type Depot struct {
	log    []Entry
	shards map[Slot]Shard
	last   [2]string
	disk   []byte
}

func (d *Depot) Submit(op Op) { d.log = append(d.log, Entry{1, op}) }

func (d *Depot) Apply(index int) {
	applied := make(chan Entry, 1)
	applied <- d.log[index]
	op := (<-applied).Command.(Op)
	d.shards[Slot{0, 1}].Data[op.Key] += op.Value
	d.last[op.Seq%2] = op.Value
}

func (d *Depot) Truncate(length int) { d.log = d.log[:length] }

func (d *Depot) Move(from, to Slot) {
	moved := d.shards[from]
	delete(d.shards, from)
	d.shards[to] = moved
}

func (d *Depot) Note(slot Slot, note string) {
	shard := d.shards[slot]
	shard.note = note
	d.shards[slot] = shard
}

func (d *Depot) Save() {
	var buffer bytes.Buffer
	encoder := gob.NewEncoder(&buffer)
	encoder.Encode(len(d.log))
	encoder.Encode(d.shards)
	data := buffer.Bytes()
	d.disk = make([]byte, len(data))
	copy(d.disk, data)
}

func (d *Depot) Restore() {
	var length int
	var shards map[Slot]Shard
	decoder := gob.NewDecoder(bytes.NewBuffer(d.disk))
	decoder.Decode(&length)
	decoder.Decode(&shards)
	d.shards = shards
}

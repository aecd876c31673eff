// Package wrapped has expressions that are hard to record: other passes wrap them too, or they only seem addressable.
package wrapped

import (
	"bytes"
	"encoding/gob"
)

type Raft struct{}

func (rf *Raft) Start(command interface{}) (int, int, bool) { return 1, 1, true }

type Op struct{ Key string }

func (op Op) Run() {}

type Server struct {
	rf   *Raft
	data map[string]string
	last *Op
}

func (s *Server) Submit(op Op) (int, int) {
	first, _, _ := s.rf.Start(&op)
	second, _, _ := s.rf.Start(&Op{Key: "k"})
	return first, second
}

func (s *Server) Save() bool {
	encoder := gob.NewEncoder(new(bytes.Buffer))
	return encoder.Encode(&s.data) == nil && encoder.Encode(s.last) == nil
}

func (s *Server) Load(decoder *gob.Decoder, targets chan *Op) bool {
	return decoder.Decode(s.last) == nil && decoder.Decode(new(Op)) == nil && decoder.Decode(<-targets) == nil
}

func Method(op Op) func() { return op.Run }

type Table[K comparable] interface {
	any
	~map[K]int
}

// Generic uses containers whose types are parameters.
func Generic[K comparable, M Table[K], S ~[]K, A ~[2]int, C ~chan K](m M, keys S, pair A, c C) M {
	for key, n := range m {
		m[key], keys[0], pair[1] = n, key, m[key]
		m[key]++
		if _, ok := m[<-c]; ok {
			delete(m, key)
		}
		c <- key
	}
	return m
}

// Shadowed hides a name that the inserted code uses.
func Shadowed(true int) int {
	for {
		return true
	}
}

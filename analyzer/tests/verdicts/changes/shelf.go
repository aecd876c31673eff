package shelf

import "maps"

type Name string

type Shelf struct {
	term         int
	counts       map[string]int
	named        map[Name]int
	items, spare map[string]string
	kept         map[string]string
	row          []string
}

func (s *Shelf) Adopt(term, floor int) {
	switch {
	case floor > 5, term < s.term:
		return
	case term > s.term+step:
		s.term = term
	}
}

func (s *Shelf) Count() {
	s.counts["k"] = 40
	s.counts["k"]++
	s.named["k"] += double(38)
	delete(s.named, "k")
}

var double = func(n int) int {
	return 2 * n
}

func (s *Shelf) Move(item string) {
	s.items["a"] = item
	s.items["b"] = "other"
	maps.Copy(s.spare, s.items)
	s.kept = maps.Clone(s.items)
	clear(s.items)
	maps.DeleteFunc(s.spare, func(key, _ string) bool { return key == "a" })
	copy(s.row[1:], []string{item})
	clear(s.row[:1])
	clear(s.row)
}

type Ticket struct{ Kind, Number int }

func Issue(last int, out chan<- Ticket) {
	ticket := Ticket{
		Kind:   1,
		Number: last + 2,
	}
	out <- ticket
}

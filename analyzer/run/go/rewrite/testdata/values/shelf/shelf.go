// Package shelf stores what package values gives it, so that a story has to leave that package and come back.
package shelf

type Shelf struct {
	items, checks int
}

func (s *Shelf) Put(items int) {
	s.items = items
}

// Items depends on more lines of this package than a story has places.
func (s *Shelf) Items() int {
	a := s.checks + 1
	b := s.checks + 2
	c := s.checks + 3
	d := s.checks + 4
	e := a + b
	f := b + c
	g := c + d
	h := d + a
	i := e - f
	j := g - h
	k := i + j
	l := i - j
	return s.items + k*l
}

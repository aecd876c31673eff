package a

type Box struct {
	isEmpty bool
	saved   int
}

func (b *Box) Flush() {
	if !b.isEmpty {
		b.save()
	}
}

func (b *Box) save() {
	b.saved = 1
}

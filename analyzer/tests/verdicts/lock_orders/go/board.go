// Only Row has an inversion across tests. The other types come close to one.
package a

import "sync"

type Board struct {
	sync.RWMutex
}

type Row struct {
	mu    sync.Mutex
	board *Board
}

func (r *Row) Draw() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.board.RLock()
	defer r.board.RUnlock()
}

func (b *Board) Place(row *Row) {
	b.Lock()
	defer b.Unlock()
	row.mu.Lock()
	defer row.mu.Unlock()
}

var pool struct{ mu sync.Mutex }

// Conn has the same name for its mutex as Row.
type Conn struct{ mu sync.Mutex }

// Open locks a connection that no other goroutine can know yet.
func Open() *Conn {
	pool.mu.Lock()
	defer pool.mu.Unlock()
	r := &Conn{}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r
}

func (r *Conn) Close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	pool.mu.Lock()
	defer pool.mu.Unlock()
}

func (b *Board) Send(r *Conn) {
	b.Lock()
	defer b.Unlock()
	r.mu.Lock()
	defer r.mu.Unlock()
}

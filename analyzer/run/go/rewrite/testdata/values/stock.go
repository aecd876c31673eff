package values

import (
	"net"
	"net/rpc"
	"sync"
	"sync/atomic"
	"time"

	"example.test/values/shelf"
)

// Stock has bugs that show only long after the statement that made them.
type Stock struct {
	receipts map[int]Receipt
	counts   map[string]int
	seen     map[int]bool
	history  []int
	offset   int
	closed   int32
	pending  int
}

func NewStock() *Stock {
	return &Stock{receipts: map[int]Receipt{}, counts: map[string]int{}, seen: map[int]bool{}}
}

func (s *Stock) Order(id int) Receipt {
	if receipt, ok := s.receipts[id]; ok {
		return receipt
	}
	receipt := Receipt{}
	if id < 0 {
		receipt.Status = "refused"
	} else {
		s.pending++
	}
	s.receipts[id] = receipt
	return receipt
}

func (s *Stock) Keep(id, balance int) {
	s.receipts[id] = Receipt{Balance: balance + 1} // story: TestCopiedMap
}

func (s *Stock) Copy() *Stock {
	other := NewStock()
	for id, receipt := range s.receipts {
		other.receipts[id] = receipt
	}
	return other
}

func (s *Stock) Add(id int, item string) bool {
	if s.seen[id] {
		return false
	}
	count, ok := s.counts[item]
	if !ok { // story: TestSkippedEntry
		s.counts[item] = 1
		return true
	}
	s.counts[item] = count + 1
	s.seen[id] = true
	return true
}

func (s *Stock) Forget(offset int) {
	dropped := offset - s.offset
	s.offset = offset
	if dropped < len(s.history) { // story: TestSkippedUpdate
		s.history = s.history[dropped:]
	}
}

func (s *Stock) End() int { return s.offset + len(s.history) }

func (s *Stock) Close() { atomic.StoreInt32(&s.closed, 1) }

func (s *Stock) isClosed() bool { return atomic.LoadInt32(&s.closed) == 1 }

func (s *Stock) Drain() int {
	left := s.pending + 1 // story: TestBusyWait
	for !s.isClosed() {
	}
	return left
}

func (s *Stock) Await(count int, reply *Receipt) error {
	for {
		if s.pending > count { // story: TestWaitingHandler
			return nil
		}
		time.Sleep(100 * time.Millisecond)
	}
}

func (s *Stock) Connect() *rpc.Client {
	server := rpc.NewServer()
	server.RegisterName("Stock", awaiter{s})
	near, far := net.Pipe()
	go server.ServeConn(far)
	return rpc.NewClient(near)
}

type awaiter struct{ stock *Stock }

func (a awaiter) Await(count int, reply *Receipt) error { return a.stock.Await(count, reply) }

func Fill(s *shelf.Shelf, items int) {
	s.Put(items * 2) // story: TestBackHome
}

func Check(id, expected int, results chan string) {
	accepted, refused := "ok", "other"
	if id%10 == expected { // story: TestChosenSend
		results <- accepted
	} else {
		results <- refused
	}
}

// Ship waits until its stock is counted.
func (s *Stock) Ship(counted *sync.Cond) {
	counted.L.Lock()
	defer counted.L.Unlock()
	for {
		if s.offset > 0 {
			s.pending = 1
		}
		counted.Wait()
	}
}

func (s *Stock) IsShipped() bool { return s.pending == 1 }

func (s *Stock) Count(items int) {
	if items > 1 { // story: TestLongWait
		s.offset = items
	}
}

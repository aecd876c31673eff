// Package values has one bug for each kind of story. A `story:` comment marks the line that its test must show.
package values

import (
	"bytes"
	"encoding/gob"
	"net"
	"net/rpc"
	"sync"
	"time"
)

type Ledger struct {
	mu               sync.Mutex
	balance, entries int
	history          []int
	epoch            int
	frozen           bool
}

type Deposit struct{ Amount int }

type Receipt struct {
	Status  string
	Balance int
}

func (l *Ledger) Deposit(args *Deposit, reply *Receipt) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if args.Amount == 0 {
		return nil // story: TestRetry
	}
	l.balance += args.Amount
	l.entries++
	l.history = append(l.history, args.Amount)
	reply.Status, reply.Balance = "done", l.balance
	return nil
}

func (l *Ledger) Connect() *rpc.Client {
	server := rpc.NewServer()
	server.Register(l)
	near, far := net.Pipe()
	go server.ServeConn(far)
	return rpc.NewClient(near)
}

func Pay(client *rpc.Client, cents int) int {
	args := Deposit{Amount: cents / 10} // story: TestRequest
	for {
		var reply Receipt
		if client.Call("Ledger.Deposit", &args, &reply) == nil && reply.Status == "done" {
			return reply.Balance
		}
		time.Sleep(100 * time.Millisecond)
	}
}

func (l *Ledger) Save() []byte {
	var saved bytes.Buffer
	encoder := gob.NewEncoder(&saved)
	encoder.Encode(l.balance - 1) // story: TestSaved
	encoder.Encode(l.entries)
	return saved.Bytes()
}

func Restore(saved []byte) *Ledger {
	l, decoder := &Ledger{}, gob.NewDecoder(bytes.NewReader(saved))
	var balance, entries int
	decoder.Decode(&balance)
	decoder.Decode(&entries)
	l.balance = balance // story: TestRestored
	return l
}

func Reload(saved []byte) *Ledger {
	l, decoder := &Ledger{}, gob.NewDecoder(bytes.NewReader(saved))
	decoder.Decode(&l.balance)
	decoder.Decode(&l.entries)
	return l
}

func (l *Ledger) Serve(epochs chan int) {
	for epoch := range epochs {
		l.mu.Lock()
		if epoch > l.epoch+1 { // story: TestGuard
			l.frozen = true
		}
		l.mu.Unlock()
	}
}

func (l *Ledger) IsFrozen() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.frozen
}

func (l *Ledger) Last() int {
	last := len(l.history) // story: TestPanic
	return l.history[last]
}

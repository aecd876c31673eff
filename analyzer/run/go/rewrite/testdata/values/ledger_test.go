package values

import (
	"testing"
	"time"
)

func pay(t *testing.T, l *Ledger, cents int) int {
	client, paid := l.Connect(), make(chan int, 1)
	defer client.Close()
	go func() { paid <- Pay(client, cents) }()
	select {
	case balance := <-paid:
		return balance
	case <-time.After(2 * time.Second):
		t.Fatal("no receipt")
		return 0
	}
}

func TestRetry(t *testing.T) { pay(t, &Ledger{}, 0) }

func TestRequest(t *testing.T) {
	if balance := pay(t, &Ledger{}, 500); balance != 5 {
		t.Fatal(balance)
	}
}

func TestSaved(t *testing.T) {
	if l := Restore((&Ledger{balance: 7}).Save()); l.balance != 7 {
		t.Fatal(l.balance)
	}
}

func TestRestored(t *testing.T) {
	if l := Restore((&Ledger{entries: 7}).Save()); l.entries != 7 {
		t.Fatal(l.entries)
	}
}

func TestReloaded(t *testing.T) {
	if l := Reload((&Ledger{balance: 7}).Save()); l.balance != 7 {
		t.Fatal(l.balance)
	}
}

func TestGuard(t *testing.T) {
	l, epochs := &Ledger{}, make(chan int)
	defer close(epochs)
	go l.Serve(epochs)
	for i := 0; i < 5; i++ {
		epochs <- 1
		time.Sleep(time.Second)
		if l.IsFrozen() {
			return
		}
	}
	t.Fatal("not frozen")
}

func TestPanic(t *testing.T) { (&Ledger{history: []int{1}}).Last() }

func TestPasses(t *testing.T) { Restore((&Ledger{}).Save()) }

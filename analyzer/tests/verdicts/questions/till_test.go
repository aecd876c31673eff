package till

import (
	"testing"
	"time"
)

func TestSells(t *testing.T) {
	till := &Till{sold: map[string][]Sale{}, opened: time.Now()}
	sales, done := make(chan Sale), make(chan bool)
	go func() { drain(sales, till); done <- true }()
	for price := 1; price <= 5; price++ {
		time.Sleep(time.Second)
		sales <- Sale{"a pen with a long name", price}
	}
	close(sales)
	<-done
	scopes()
	if till.Total() != 15 {
		t.Fatal("wrong total")
	}
}

// It has more records than the log of values holds.
func TestLong(t *testing.T) {
	till := &Till{sold: map[string][]Sale{}}
	till.Sell(Sale{"ink", 7})
	if sum(900_000) != till.Total() {
		t.Fatal("wrong sum")
	}
}

func TestPasses(t *testing.T) { sum(3) }

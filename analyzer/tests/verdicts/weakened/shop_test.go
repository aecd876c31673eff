package a

import (
	"sync"
	"testing"
)

func TestLastItem(t *testing.T) {
	var shelf Shelf
	shelf.left.Store(1)
	var buyers sync.WaitGroup
	for range 2 {
		buyers.Add(1)
		go func() {
			defer buyers.Done()
			shelf.Take()
		}()
	}
	buyers.Wait()
	checkStock(t, &shelf)
}

func checkStock(t *testing.T, shelf *Shelf) {
	if shelf.left.Load() < 0 {
		t.Fatal("oversold")
	}
}

func TestPrice(t *testing.T) {
	if Price(2) != 6 {
		t.Fatal("wrong price")
	}
}

func TestTax(t *testing.T) {
	if Tax(50) != 5 {
		t.Fatal("wrong tax")
	}
}

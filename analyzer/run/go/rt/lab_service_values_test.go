package rt

import (
	"fmt"
	"testing"
)

func TestFieldsOfACommandHaveDistinctNames(t *testing.T) {
	type query struct{ Num, Client, Seq int }
	type op struct {
		Client int
		Args   interface{}
		Seq    int
	}
	got := fmt.Sprint(commandFields(op{Args: &query{-1, 100, 76}}))
	if want := "[type op Client 0 Args query Num -1 Args.Client 100 Args.Seq 76 Seq 0]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

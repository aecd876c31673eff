package provoked

import "testing"

func TestShortRead(t *testing.T) {
	if got, _ := echoOnce("hello", false); got != "hello" {
		t.Fatalf("read %q", got)
	}
}

func TestFullRead(t *testing.T) {
	if got, err := echoOnce("hello", true); got != "hello" {
		t.Fatalf("read %q: %v", got, err)
	}
}

func TestRepeatedDatagram(t *testing.T) {
	if total := sum(1, 2, 3); total > 6 {
		t.Fatalf("the sum is %d", total)
	}
}

func TestResentDatagram(t *testing.T) {
	if count := pings(); count > 2 {
		t.Fatalf("%d pings", count)
	}
}

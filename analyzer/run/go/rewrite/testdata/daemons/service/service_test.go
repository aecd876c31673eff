package service

import (
	"os"
	"testing"
	"time"

	tester "daemons/tester1"
)

func expect(t *testing.T, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestHostedVariables(t *testing.T) {
	counts["count"] = -1
	a, b := tester.Start("serviced", "a"), tester.Start("serviced", "b")
	expect(t, a.Call("count")+a.Call("count")+b.Call("count"), "a=111a=112b=111")
	a.Kill()
	expect(t, tester.Start("serviced", "a").Call("count"), "a=111")
	expect(t, Handle("count").(string), "tester=0")
}

func TestHostedKill(t *testing.T) {
	d := tester.Start("serviced", "c")
	d.Call("tick")
	time.Sleep(2 * time.Second)
	d.Kill()
	expect(t, os.Getenv("TICKED"), "yes")
	os.Unsetenv("TICKED")
	expect(t, d.Wait()+", "+d.Call("count"), "signal: killed, no reply")
	time.Sleep(time.Minute)
	expect(t, os.Getenv("TICKED"), "")
}

func TestHostedExit(t *testing.T) {
	for request, status := range map[string]string{"panic": "exit status 2", "fatal": "exit status 1"} {
		d := tester.Start("serviced", "d")
		expect(t, d.Call(request)+", "+d.Wait(), "no reply, "+status)
	}
	d := tester.Start("serviced", "d")
	d.Close()
	expect(t, d.Wait(), "exit status 4")
	expect(t, tester.Start("serviced", "d").Wait(), "signal: killed")
}

func TestMemory(t *testing.T)       { tester.Start("serviced", "e").Call("memory") }
func TestOtherProgram(t *testing.T) { tester.Start("brokend", "f") }

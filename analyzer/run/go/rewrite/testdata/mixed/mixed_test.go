// Tests of which only some can be simulated, for .ci/go-real-time. The one that FAIL names fails.
package mixed

import (
	"flag"
	"net"
	"os"
	"os/exec"
	"testing"
	"time"
)

func failOnRequest(t *testing.T) {
	if os.Getenv("FAIL") == t.Name() {
		t.Fatal("failed on request")
	}
}

// TestFirst is also the helper of TestChild.
func TestFirst(t *testing.T) {
	if flag.Arg(0) == "helper" {
		os.Exit(7)
	}
	time.Sleep(4 * time.Minute)
}

func TestChild(t *testing.T) {
	child := exec.Command(os.Args[0], "-test.run=TestFirst", "helper")
	if child.Run(); child.ProcessState.ExitCode() != 7 {
		t.Fatal("the helper did not run")
	}
	failOnRequest(t)
}

func TestSocket(t *testing.T) {
	t.Run("listen", func(t *testing.T) {
		listener, err := net.Listen("unixpacket", t.TempDir()+"/s")
		if err != nil {
			t.Fatal(err)
		}
		listener.Close()
	})
}

func TestLast(t *testing.T) {
	time.Sleep(4 * time.Minute)
	failOnRequest(t)
}

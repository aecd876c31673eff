package debuglines

import (
	"fmt"
	"log"
	"os"
	"strings"
	"sync"
	"testing"
	"time"
)

type topic string

const dVote topic = "VOTE"

const (
	levelInfo = iota
	levelWarn
)

var isOn = os.Getenv("PRINT") != ""

func Debug(t topic, format string, a ...interface{}) {
	if isOn {
		log.Printf(fmt.Sprintf("%06d %v ", time.Now().Second(), t)+format, a...)
	}
}

func logf(level int, format string, a ...interface{}) {
	if isOn {
		fmt.Print("own prefix: ")
		fmt.Printf(format, a...)
		fmt.Println()
	}
}

type role int

func (r role) String() string { return [...]string{"Follower", "Leader"}[r] }

type entry struct {
	Term    int
	Command interface{}
}

type journal []entry

func (j journal) String() string {
	text := ""
	for _, e := range j {
		text += fmt.Sprintf("(%d %q)", e.Term, e.Command)
	}
	return text
}

type request struct {
	Role    role
	Entries []entry
}

type peer struct {
	mu    sync.Mutex
	calls int
}

func (p *peer) String() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.calls++
	return fmt.Sprint("call ", p.calls)
}

func (p *peer) debugf(format string, a ...interface{}) {
	if isOn {
		Debug(dVote, format, a...)
	}
}

func TestLines(t *testing.T) {
	log.SetFlags(0)
	entries := []entry{{1, "a"}, {1, "b"}, {2, "c"}, {2, "d"}}
	Debug(dVote, "as %v took %+v", role(1), &request{Entries: entries[:1]})
	Debug(dVote, "holds %v", entries)
	Debug(dVote, "journal %v", journal(entries[:2]))
	Debug(dVote, "votes %v", map[int]bool{2: true, 1: false})
	logf(levelWarn, "late by %v", time.Second)
	p := &peer{}
	p.debugf("forwarded")
	if !isOn {
		p.mu.Lock()
	}
	Debug(dVote, "locking %v", p)
}

// TestUnguarded has no race, as long as nobody formats the line.
func TestUnguarded(t *testing.T) {
	shared := &request{Entries: make([]entry, 1)}
	votes := map[int]bool{}
	done := make(chan bool)
	go func() {
		shared.Entries[0].Term++
		votes[1] = true
		close(done)
	}()
	time.Sleep(time.Millisecond)
	Debug(dVote, "%v %v %v", shared, journal(shared.Entries), votes)
	<-done
}

func dlogf(about, format string, a ...interface{}) {}

func TestPrints(t *testing.T) {
	fmt.Printf("two\n\nlines\n")
	for i := 0; i < 2; i++ {
		fmt.Print(i, " ")
	}
	fmt.Println("joined")
	fmt.Fprintln(os.Stderr, "\x1b[31mred\x1b[0m")
	fmt.Fprintln(&strings.Builder{}, "data")
	log.New(os.Stderr, "[w3]", log.LstdFlags).Print("works")
	dlogf("VOTE", "silent")
}

// Slows down a busy loop in a node. Simulating each of its rounds would take seconds for each virtual second.

package rt

import "time"

const (
	// A goroutine is busy after this many rounds without a wait. A round that synchronizes counts for many.
	busyRounds, synchronizedRound = 200_000, 400
	// It then pauses after each round that synchronizes, or after this many others.
	roundsPerPause = 20_000
)

// busyPause is a hundredth of the running scenario's timeout.
var busyPause time.Duration

type busyLoop struct {
	rounds int
	at     uint64 // The time of the latest round.

	// The latest pause of a loop in a library, and its end.
	spinPause time.Duration
	spunAt    uint64
}

// pace is called in each round of a loop that does not only count.
func (g *G) pace() {
	b, weight, paid := &g.busy, 1, roundsPerPause
	if len(g.holds) == 0 && g.loop.hasSynchronized {
		weight, paid = synchronizedRound, synchronizedRound
	}
	if now()-b.at > uint64(busyPause) {
		b.rounds = 0
	}
	if b.rounds += weight; b.rounds > busyRounds {
		b.rounds -= paid
		time.Sleep(busyPause)
	}
	b.at, g.loop.hasSynchronized = now(), false
}

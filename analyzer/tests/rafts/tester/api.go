// What the lab hands out to every design.

package raft

import (
	"math/rand"
	"time"
)

// ApplyMsg delivers a committed command or a snapshot to the service.
type ApplyMsg struct {
	CommandValid bool
	Command      interface{}
	CommandIndex int

	SnapshotValid bool
	Snapshot      []byte
	SnapshotTerm  int
	SnapshotIndex int
}

const heartbeatInterval = 100 * time.Millisecond

func electionTimeout() time.Duration {
	return time.Duration(400+rand.Intn(300)) * time.Millisecond
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

// A tester for the sample's Raft that makes and removes groups, like that of the sharded lab.

package raft

import (
	"fmt"
	"testing"
	"time"

	"golab/labrpc"
	tester "golab/tester1"
)

type Tgid int

// groups runs one group of one server at a time.
type groups struct {
	net  *labrpc.Network
	end  *labrpc.ClientEnd
	raft *Raft
}

func serverOf(gid Tgid) string { return fmt.Sprintf("server-%d-0", gid) }

func (gs *groups) MakeGroup(gid Tgid) {
	gs.end = gs.net.MakeEnd("end")
	gs.net.Connect("end", serverOf(gid))
	gs.raft = Make([]*labrpc.ClientEnd{gs.end}, 0, tester.MakePersister(), make(chan ApplyMsg, 9))
	gs.net.AddServer(serverOf(gid), labrpc.MakeServer())
	gs.raft.RequestVote(&RequestVoteArgs{Term: 5}, &RequestVoteReply{})
}

func (gs *groups) ExitGroup(gid Tgid) {
	gs.net.DeleteServer(serverOf(gid))
	gs.raft.Kill()
}

func TestGroupIdIsUsedAgain(t *testing.T) {
	gs := &groups{net: labrpc.MakeNetwork()}
	for i := 0; i < 2; i++ {
		gs.MakeGroup(7)
		gs.ExitGroup(7)
	}
}

func TestGroupIsCalledForever(t *testing.T) {
	gs := &groups{net: labrpc.MakeNetwork()}
	gs.MakeGroup(7)
	gs.ExitGroup(7)
	for !gs.end.Call("Server.Freeze", 1, new(int)) {
		time.Sleep(100 * time.Millisecond)
	}
}

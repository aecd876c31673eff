// An addition to the sample lab, with which a test makes other goroutines use the apply channel.

package raft

import "sync"

var channels sync.Map

func (rf *Raft) applyChannel() chan ApplyMsg {
	stored, _ := channels.Load(rf)
	channel, _ := stored.(chan ApplyMsg)
	return channel
}

func (rf *Raft) deliver(args *InstallSnapshotArgs) {
	channel := rf.applyChannel()
	channel <- ApplyMsg{SnapshotValid: true, Snapshot: args.Data, SnapshotIndex: args.LastIncludedIndex}
}

// Records the entries and snapshots that a Raft solution sends to its service.

package rt

import (
	"reflect"
	"strings"
)

// Applying precedes the send of an ApplyMsg, which counts only on the service's channel.
func Applying(channel interface{}) {
	g := Current()
	p := labPeerOf(g)
	labTaskOf(g).applying = p != nil && p.applyCh == addressOf(reflect.ValueOf(channel))
}

// noteReceive notices a peer that empties its apply channel during a snapshot. It is called with the recorder's lock.
func noteReceive(g *G, op *channelOp) {
	if t, ok := g.Lab.(*labTask); ok && t.snapshot > 0 && op.channel != nil {
		if p := labPeerOf(g); p != nil && channelTable.get(p.applyCh) == op.channel {
			p.takesBack = true
		}
	}
}

func labSend(g *G, site *Site, value interface{}) {
	p := labPeerOf(g)
	if p == nil {
		return
	}
	flushState(g, false)
	message := reflect.ValueOf(value)
	p.noteQueuedSnapshot(labTaskOf(g), site, indirect(message))
	if !labTaskOf(g).applying || !p.has(partApply) || message.Kind() != reflect.Struct {
		return
	}
	if p.node != nil && message.FieldByName("Index").IsValid() && message.FieldByName("Command").IsValid() {
		labTaskOf(g).applying = false
		p.applyEntry(g, site, message)
		return
	}
	if message.Type().Name() != "ApplyMsg" {
		return
	}
	labMu.Lock()
	defer labMu.Unlock()
	index, isCommand := validIndex(message, "Command")
	if valid := message.FieldByName("CommandValid"); !isCommand && !indexesAgree[0] && layout&zeroBased != 0 && p.hadEntries && valid.Kind() == reflect.Bool && valid.Bool() {
		p.fail(g, site, indexParts, "log", "the service gets the first entry with index 0")
	}
	isSnapshot := isCommand && hasSnapshotFlag(message)
	if !isCommand {
		index, isSnapshot = validIndex(message, "Snapshot")
	}
	if isCommand && !isSnapshot {
		if command := message.FieldByName("Command"); command.IsValid() {
			p.sendEntry(g, site, index, commandDigest(command.Interface()))
		}
	} else if isSnapshot && p.Conditional {
		p.queueOffer(site, index)
	} else if isSnapshot {
		if index < p.delivered && !p.takesBack {
			if origin := p.staleAt.get(uint64(index)); origin != nil && labTaskOf(g).handling == nil {
				site = origin // An applier only forwards it.
			}
			g.Emit(site, "snapshot", "last_index", index, "how", "installed")
			g.Emit(site, "commit", "index", p.commit, "restored", true)
			p.covered = index
		}
		p.cover(g, site, index)
		p.delivered = index
	}
}

// hasSnapshotFlag recognizes a solution's own mark for a snapshot: the ApplyMsg of 2020 has none.
func hasSnapshotFlag(message reflect.Value) bool {
	for i := 0; i < message.NumField(); i++ {
		if field := message.Field(i); field.Kind() == reflect.Bool && field.Bool() {
			if name := message.Type().Field(i).Name; name != "SnapshotValid" && strings.Contains(strings.ToLower(name), "snap") {
				return true
			}
		}
	}
	return false
}

// indexField returns CommandIndex or SnapshotIndex, by its prefix. Some solutions rename them.
func indexField(message reflect.Value, prefix string) (found reflect.Value) {
	if field := message.FieldByName(prefix + "Index"); field.IsValid() {
		return field
	}
	for i := 0; i < message.NumField(); i++ {
		if name := message.Type().Field(i).Name; strings.HasPrefix(name, prefix) && name != prefix && !strings.Contains(name, "Term") && message.Field(i).CanInt() {
			if found.IsValid() {
				return reflect.Value{}
			}
			found = message.Field(i)
		}
	}
	return found
}

func validIndex(message reflect.Value, prefix string) (int, bool) {
	valid, index := message.FieldByName(prefix+"Valid"), indexField(message, prefix)
	if valid.Kind() != reflect.Bool || !valid.Bool() || !index.CanInt() {
		return 0, false
	}
	return int(index.Int()), index.Int() > 0
}

func (p *labPeer) recordApply(g *G, site *Site, index int, digest interface{}) {
	// Entries that were on their way to the service when a snapshot arrived precede that snapshot.
	inFlight := p.delivered < index && index <= p.covered
	if p.delivered, p.applied = index, index; inFlight || !p.verifyApply(g, site, index, digest) {
		return
	}
	fields := []interface{}{"index", index, "digest", digest}
	if entry := p.at(index); entry != nil && entry.digest == digest {
		fields = append(fields, "entry_term", entry.term)
	}
	if p.takesBack {
		fields = append(fields, "restored", true)
	}
	g.Emit(site, "apply", fields...)
}

// Records the votes and the log of a Raft that keeps them in a store, from the calls that write them.
//
// The store is never read: that would run the program's own code, with its locks and its I/O.

package rt

import (
	"reflect"
	"strconv"
)

// StoreCall is a kind of call that writes to a store.
type StoreCall uint8

// The kinds, each with the two arguments that are recorded.
const (
	StoresVote     StoreCall = iota // the candidate, and optionally the term
	StoresEntries                   // an entry or a slice of them
	DeletesEntries                  // the first index, and optionally the last
)

// StoreArgument notes an argument of the call that follows.
func StoreArgument[T any](position int, value T) T {
	labTaskOf(Current()).storeArguments[position] = value
	return value
}

// Stored follows the call, and returns its result. A call that failed has written nothing.
func Stored(site *Site, kind StoreCall, err error) error {
	g := Current()
	p, t := raftOfNode(g), labTaskOf(g)
	arguments := t.storeArguments
	if t.storeArguments = [2]interface{}{}; err != nil || p == nil || p.node == nil || !p.ready {
		return err
	}
	flushState(g, false)
	labMu.Lock()
	defer labMu.Unlock()
	defer p.recoverRead(g)
	first, second := reflect.ValueOf(arguments[0]), reflect.ValueOf(arguments[1])
	switch {
	case kind == StoresVote && p.has(PartVote):
		if !second.IsValid() || integerOf(second) == p.term {
			p.storeVote(g, site, arguments[0])
		}
	case kind == StoresEntries && p.has(PartLog):
		p.storeEntries(g, site, first)
	case kind == DeletesEntries && p.has(PartLog):
		// A range that ends earlier, or within the snapshot, is a compaction.
		if !second.IsValid() || integerOf(second) >= p.last() && integerOf(second) > p.base {
			p.deleteEntries(g, site, integerOf(first))
		}
	}
	return err
}

func (p *labPeer) storeVote(g *G, site *Site, candidate interface{}) {
	if text, _ := peerName(candidate); text == "" {
		return
	}
	t := labTaskOf(g)
	t.sites[partPosition(PartVote)] = site
	if p.learnName(candidate); (!voteAgrees || p.server.net.isOfNodes) && p.server.net.find(candidate) == nil {
		p.fail(g, site, PartVote, "id", "the candidate of `vote_call` is not the id of a peer")
		return
	}
	if p.vote, p.voteTerm = p.server.net.add(candidate).id, p.term; p.verifyVote(g, t) {
		g.Emit(site, "vote", "for", p.vote)
	}
}

func (p *labPeer) storeEntries(g *G, site *Site, entries reflect.Value) {
	count, first := 1, 0
	if entries.Kind() == reflect.Slice {
		count = entries.Len()
	}
	for i := 0; i < count; i++ {
		entry := entries
		if entries.Kind() == reflect.Slice {
			entry = entries.Index(i)
		}
		entry = indirect(entry)
		index := integerOf(entry.FieldByName(p.EntryIndex))
		if index <= p.base {
			continue
		}
		if first == 0 {
			first = index
		}
		for p.last() < index {
			p.entries = push(p.entries, logEntry{}) // The store had it before the peer started.
		}
		*p.at(index) = logEntry{term: integerOf(entry.FieldByName(p.EntryTerm)), digest: storedDigest(entry.FieldByName(p.EntryCommand))}
		if p.hadEntries = true; i == count-1 {
			g.Emit(site, "log.append", "first", first, "entries", p.describeEntries(first, index))
		}
	}
}

func storedDigest(command reflect.Value) interface{} {
	if !command.IsValid() {
		return nil
	}
	if command.Kind() == reflect.Slice {
		command = reflect.ValueOf(string(command.Bytes()))
	}
	return strconv.FormatUint(hashValue(command, 0)>>16, 36)
}

func (p *labPeer) describeEntries(first, last int) []interface{} {
	described := make([]interface{}, 0, last-first+1)
	for index := first; index <= last; index++ {
		if entry := p.at(index); entry.term > 0 {
			described = append(described, Fields{"term", entry.term, "digest", entry.digest})
		} else {
			described = append(described, Fields{})
		}
	}
	return described
}

func (p *labPeer) deleteEntries(g *G, site *Site, from int) {
	if from <= p.base {
		from = p.base + 1
	}
	if from <= p.last() {
		p.entries = p.entries[:from-p.base-1]
		g.Emit(site, "log.truncate", "from", from)
	}
}

// recordStoredSnapshot follows a write of the snapshot's index. The store keeps the entries after it.
func (p *labPeer) recordStoredSnapshot(g *G, t *labTask) {
	base, site := p.state.Read(PartOffset, 0), t.site(PartOffset)
	if base <= p.base {
		return
	}
	var kept []logEntry
	if entry := p.at(base); entry != nil && t.handling != nil && entry.term == t.handling.snapshotTerm {
		kept = p.entries[base-p.base:]
	}
	if p.moveBase(g, site, base, p.last()); len(p.entries) < len(kept) {
		p.entries = kept
		g.Emit(site, "log.append", "first", base+1, "entries", p.describeEntries(base+1, p.last()), "restored", true)
	}
}

// inheritLog copies the log of the previous incarnation, which is still in the store.
func (p *labPeer) inheritLog(previous *labPeer) {
	p.base, p.hadEntries = previous.base, previous.hadEntries
	for _, entry := range previous.entries {
		p.entries = push(p.entries, entry)
	}
}

func (p *labPeer) recordInitialStore(g *G) {
	if base := p.state.Read(PartOffset, 0); base > 0 {
		if base >= p.base && base <= p.last() {
			p.entries = p.entries[base-p.base:]
		} else {
			p.entries = nil
		}
		p.base, p.commit, p.hadEntries = base, base, true
		g.Emit(p.site, "snapshot", "last_index", base, "how", "installed", "restored", true)
	}
	if last, term := p.node.LastStored(); last >= 0 {
		for p.last() > last && len(p.entries) > 0 {
			pop(&p.entries)
		}
		for p.last() < last {
			p.entries = push(p.entries, logEntry{})
		}
		if entry := p.at(last); entry != nil && term > 0 && entry.term != term {
			*entry = logEntry{term: term}
		}
	} else if len(p.entries) == 0 {
		return
	}
	if p.base == 0 || len(p.entries) > 0 {
		g.Emit(p.site, "log.append", "first", p.base+1, "entries", p.describeEntries(p.base+1, p.last()), "restored", true)
	}
}

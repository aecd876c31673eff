// Gives each node of a scenario its own environment: that of the test, with the node's changes.

package syscall

import "runtime"

type simChange struct {
	key, value string
	isSet      bool
	earlier    *simChange
}

// simChanges is the head of each node's list, which has the latest change first. envLock guards the lists.
var simChanges *simChange

func init() { runtime.PeerscopePerNode(&simChanges, func() *simChange { return &simChange{} }) }

func (c *simChange) find(key string) *simChange {
	for c = c.earlier; c != nil && c.key != key; {
		c = c.earlier
	}
	return c
}

// simVariable returns the running node's change of a variable, or nil.
func simVariable(key string) *simChange {
	if runtime.PeerscopeOwnNode() == nil {
		return nil
	}
	envLock.RLock()
	defer envLock.RUnlock()
	return simChanges.find(key)
}

func simSetVariable(key, value string, isSet bool) (isInNode bool) {
	if runtime.PeerscopeOwnNode() == nil {
		return false
	}
	envLock.Lock()
	defer envLock.Unlock()
	simChanges.earlier = &simChange{key, value, isSet, simChanges.earlier}
	return true
}

func simEnviron(shared []string) (all []string) {
	if runtime.PeerscopeOwnNode() == nil {
		return shared
	}
	envLock.RLock()
	defer envLock.RUnlock()
	for _, pair := range shared {
		end := 0
		for end < len(pair) && pair[end] != '=' {
			end++
		}
		if simChanges.find(pair[:end]) == nil {
			all = append(all, pair)
		}
	}
	for c := simChanges.earlier; c != nil; c = c.earlier {
		if c.isSet && simChanges.find(c.key) == c {
			all = append(all, c.key+"="+c.value)
		}
	}
	return all
}

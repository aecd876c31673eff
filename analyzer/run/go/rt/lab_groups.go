// Follows the groups of servers that a test makes and removes: those of the sharded lab, and those of a test that gives
// its peers new persisters.

package rt

import (
	"os"
	"reflect"
	"strconv"
	"unsafe"
)

// labGroup is what has happened under one group id.
type labGroup struct {
	// predecessors counts the earlier groups with this id. Each started with empty disks, so each is its own cluster.
	predecessors int
	isRemoved    bool
}

func predecessorsVariable(group string) string { return labEnv + "PREDECESSORS_" + group }

func (net *labNet) groupNamed(name string) *labGroup {
	group := net.groups.get(hashString(name))
	if group == nil {
		group = &labGroup{}
		if daemonTest != "" {
			group.predecessors, _ = strconv.Atoi(os.Getenv(predecessorsVariable(name)))
		}
		net.groups.put(hashString(name), group)
	}
	return group
}

// cluster returns the name of a group in the trace, or nil for the only group of a test.
func (net *labNet) cluster(group string) interface{} {
	if earlier := net.groupNamed(group).predecessors; earlier > 0 {
		group += "#" + strconv.Itoa(earlier+1)
	}
	if net.number > 1 {
		return group + "." + strconv.Itoa(net.number)
	}
	if group == "0" {
		return nil
	}
	return group
}

// TesterMakeGroup notes that the next servers of this group are new ones, and no restarts.
func TesterMakeGroup(id int) {
	g, net := lockNet()
	defer labMu.Unlock()
	name := strconv.Itoa(id)
	for _, s := range net.servers {
		if s.group == name {
			s.stop(g)
		}
	}
	net.renewGroup(name)
}

// renewGroup starts a new cluster under a group's name. A peer that still runs stays in the old one.
func (net *labNet) renewGroup(name string) {
	hasRun := false
	for _, s := range net.servers {
		if s.group != name {
			continue
		}
		hasRun = hasRun || s.inc > 0
		if s.peer != nil {
			old := *s
			s.peer.server = &old
		}
		s.inc, s.up, s.disconnected, s.peer = 0, false, false, nil
		os.Unsetenv(s.envName())
	}
	group := net.groupNamed(name)
	group.isRemoved = false
	if hasRun {
		group.predecessors++
		os.Setenv(predecessorsVariable(name), strconv.Itoa(group.predecessors))
	}
}

// TesterRemoveGroup notes that the servers of this group will not restart.
func TesterRemoveGroup(id int) {
	_, net := lockNet()
	defer labMu.Unlock()
	net.groupNamed(strconv.Itoa(id)).isRemoved = true
}

// isReplacedBy reports whether a peer that starts with this Persister is a new one, and not a restart of the last one.
// A restart gets the same Persister or a copy of it.
func (s *labServer) isReplacedBy(disk interface{}, ends reflect.Value) bool {
	if s.peer == nil || s.peer.disk == disk || daemonTest != "" {
		return false
	}
	isConnected := false
	for i := 0; i < ends.Len(); i++ {
		isConnected = isConnected || s.net.target(ends.Index(i)) != nil
	}
	if !isConnected {
		return !hasSavedState(disk) || savedDigest(disk) != savedDigest(s.peer.disk)
	}
	// Peers that still run take it for the old one.
	for _, other := range s.net.servers {
		if other.group == s.group && other.up {
			return false
		}
	}
	// The copy of an empty Persister is empty too.
	return s.hadSaved && !hasSavedState(disk)
}

// savedBytes returns the contents of a Persister. It takes no lock, and the race detector does not see it.
func savedBytes(disk interface{}) (contents [][]byte) {
	v := indirect(reflect.ValueOf(disk))
	for i := 0; v.Kind() == reflect.Struct && v.CanAddr() && i < v.NumField(); i++ {
		if field := v.Field(i); field.Type() == reflect.TypeOf([]byte(nil)) {
			contents = push(contents, *(*[]byte)(unsafe.Pointer(field.UnsafeAddr())))
		}
	}
	return contents
}

// hasSavedState also holds for a Persister whose contents are unknown.
func hasSavedState(disk interface{}) bool {
	contents := savedBytes(disk)
	for _, part := range contents {
		if len(part) > 0 {
			return true
		}
	}
	return contents == nil
}

func savedDigest(disk interface{}) (digest uint64) {
	for _, part := range savedBytes(disk) {
		digest = mix(digest, hashString(unsafe.String(unsafe.SliceData(part), len(part))))
	}
	return digest
}

// Follows the groups of servers that the tester of the sharded lab makes and removes.

package rt

import (
	"os"
	"strconv"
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
	name, hasRun := strconv.Itoa(id), false
	for _, s := range net.servers {
		if s.group == name {
			s.stop(g)
			hasRun = hasRun || s.inc > 0
			s.inc, s.disconnected, s.peer = 0, false, nil
			os.Unsetenv(s.envName())
		}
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

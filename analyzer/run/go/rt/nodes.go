// What a test sees of package peerscope/nodes. The rewriter redirects that import here. docs/guide/nodes.md is the manual.

package rt

import (
	"os"
	"strconv"
	"time"
)

// System connects a replicated system to scenarios.
type System struct {
	// Start runs in a node, at each start and restart. It may return or block.
	Start func(n *Node)
	// Put returns nil once the write is acknowledged. After an error, the write may still take effect.
	Put func(n *Node, key, value string) error
	// Get returns "" for a key that was never written.
	Get func(n *Node, key string) (string, error)
	// Delete is optional. It returns nil once the removal is acknowledged, also if the key was absent.
	Delete func(n *Node, key string) error
	// CompareAndSet is optional. It writes the value only if the key has the expected one, or is absent and "" is expected.
	CompareAndSet func(n *Node, key, expected, value string) (hasWritten bool, err error)
	// Operations are further actions, such as a watch, a compaction or a change of members.
	Operations []Operation
	// Admin is an optional action at the leader.
	Admin func(n *Node)
	// InProcess runs all functions in the node, once Start has set its State. Otherwise they run in a client.
	InProcess bool
	// StaleReads allows Get to return older values, as long as each node catches up in the end.
	StaleReads bool
	// SurvivesEmptyDisk lets one node of a scenario restart without its files.
	SurvivesEmptyDisk bool
	// Without has the faults to leave out.
	Without []Fault
	// Nodes is the size of the cluster. The default is 3.
	Nodes int
	// Timeout is about the system's election timeout, and scales all waits. The default is 300 ms.
	Timeout time.Duration
}

// Operation is an action that scenarios run at the leader, a follower, or a node that is behind.
type Operation struct {
	// Name stands for it in reports.
	Name string
	// Weight says how often it is chosen, in proportion to the others. The default is 1.
	Weight int
	// Run may block. An error is only logged, because faults cause errors. Call n.Fail if a result is wrong.
	Run func(n *Node, random *Random) error
}

// Random is the source of an operation's arguments. A replay draws the same ones.
type Random struct{ state uint64 }

// Intn returns a number from 0 to limit-1. It panics unless the limit is positive.
func (r *Random) Intn(limit int) int {
	if limit <= 0 {
		panic("invalid argument to Intn")
	}
	r.state++
	return int(mix(r.state, 0) % uint64(limit))
}

// Fault is a kind of fault.
type Fault int

// The faults. PowerLoss and DiskErrors need Crashes, and Pauses need Delays.
const (
	Partitions Fault = iota + 1
	Delays
	Resets
	Crashes
	PowerLoss
	Pauses
	DiskErrors
	QuietEndings
)

// Node is one machine of the cluster.
type Node struct {
	ID       int     // From 0.
	Dir      string  // Its disk, and its working directory.
	All      []*Node // By ID. Their State is not visible.
	Restarts int
	State    interface{} // For the test's own use. It is nil at each start.

	host *host
}

// The ports of the nodes.
const firstPort, portsApart = 21000, 100

// Port returns the node's port with this number, from 0.
func (n *Node) Port(number int) int { return firstPort + portsApart*number + n.ID }

// Addr returns the loopback address with that port.
func (n *Node) Addr(number int) string { return "127.0.0.1:" + strconv.Itoa(n.Port(number)) }

// Main runs a main function with these arguments. Call it from Start.
func (n *Node) Main(main func(), args ...string) {
	os.Args = append([]string{"node"}, args...)
	main()
	n.host.endMain()
}

// Applied reports that the node has applied a command. An empty one stands for a snapshot up to that index.
func (n *Node) Applied(index uint64, command string) { n.host.checkApplied(index, command) }

// Fail ends the scenario, and fails the test with this message at the caller's line.
func (n *Node) Fail(format string, args ...interface{}) { n.host.failCheck(format, args...) }

// SetMember says whether the node must catch up in the end. Clear that before you remove the node.
func (n *Node) SetMember(isMember bool) { n.host.isRemoved = !isMember }

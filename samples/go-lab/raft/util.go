// Switches: the planted bug, and debug output.

package raft

import (
	"log"
	"os"
	"strings"
)

var bug = os.Getenv("LAB_BUG")

func init() {
	if strings.HasPrefix(bug, "kv-") {
		return // The service has it.
	}
	switch bug {
	case "", "race", "relock", "lock-across-rpc", "stale-votes", "truncate", "early-commit", "reject-match", "compact-by-raft-index":
	default:
		log.Fatalf("invalid LAB_BUG `%s`: expected race, relock, lock-across-rpc, stale-votes, truncate, early-commit, reject-match or compact-by-raft-index", bug)
	}
}

// DPrintf logs a line if LAB_DEBUG is set.
func DPrintf(format string, a ...interface{}) {
	if os.Getenv("LAB_DEBUG") != "" {
		log.Printf(format, a...)
	}
}

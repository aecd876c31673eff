// Package rt records a Peerscope trace of a program that the rewriter has instrumented. It also injects what the plan
// asks for, and executes scenarios. The peerscope command embeds this folder, and the rewriter copies it into each
// build. analyzer/run/design/rewriter.md explains the design.
//
// # Rules
//
//   - The race detector must neither report the runtime nor derive happens-before edges from it. The rewriter therefore
//     marks every top-level function outside visible.go //go:norace, and shared state avoids what the Go runtime reports
//     regardless: maps, copy and growing appends. hidden.go has the replacements.
//   - Code that only records takes no step of a simulation. Adding or removing a step changes the run of every seed, and
//     adding or removing a point changes the arrivals that saved schedules count.
//   - Reading the program's state runs none of its code. A getter or a String method may lock, or have effects.
//     A line uses the rewriter's copy of a String method that only computes.
//   - The package is one flat folder, because the rewriter copies no subfolder. It uses only the standard library, and
//     the language of Go 1.20.
//   - A file with the build tag "simulation" needs the edits that package simulate makes to Go's runtime. The rewriter
//     enables it in a simulated build, if its constraint begins with that tag.
//
// # Files
//
// Each file begins with a comment on its job.
//
//	The trace             record, encode, file, claim*, limit, shorten, lean, boot*, unattended
//	Hiding from -race     hidden, visible, race, norace
//	Goroutines and tests  task, getg_*, testing, examples, selection, census, leaks, stacks*
//	Synchronization       object, weak, noweak, lock*, channel, pairing, sync, pool, time, deadlines
//	Log lines             log*, slog*, echoes
//	Secrets               redaction, secrets*
//	Injections            plan, provoke, points, arrivals, pauses, choose, choices, dependencies, overtaking, watch
//	The simulator         simulation, realtime, hooks, callers, blame, noblame
//	Sockets and RPCs      socket*, network_faults, servers, services, calls*, netrpc, constants
//	Detailed replays      values*, print, lines
//	The course's labs     lab*
//	Other Rafts           raft_*
//	Scenarios of a lab    scenario*
//	Scenarios of nodes    nodes*
package rt

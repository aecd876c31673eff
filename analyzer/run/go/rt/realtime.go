//go:build !simulation

// Empty versions of the simulator's hooks, for a build that runs in real time. simulation.go has the real ones.

package rt

const isSimulated = false

func step()                          {}
func mayYield() bool                 { return false }
func mayBePanicking() bool           { return true }
func beginSimulatedTest(uint64, int) {}
func nextSimulatedEvent() int64      { return 0 }
func slowedBy() int64                { return 0 }
func wouldBeOvertaken(uint64) bool   { return false }
func preempt(uint64)                 {}
func stall(uint64)                   {}
func excuse(uint64)                  {}
func simulatedTest() uint8           { return 0 }
func setPhase(uint64, uint64)        {}
func withoutChoices(f func())        { f() }
func Refuse(string)                  {}

func joinDaemon(*daemon)               {}
func innermostTestLine() string        { return "" }
func nearestLineOutside(string) string { return "" }
func programLines() string             { return "" }
func nameRecorder()                    {}
func recordChoices()                   {}

func stacksOf(tasks []quietTask) []stack { return profiledStacks(tasks) }

func socketWakers() int           { return 0 }
func (*G) receivedFrom(reference) {}

func forgetChoices()            {}
func recordIfSequential(string) {}

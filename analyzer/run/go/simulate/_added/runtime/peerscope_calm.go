// The calm schedule, in which a goroutine runs until it blocks, as on an idle machine with one processor. A reserved
// range of seeds selects it.

package runtime

const (
	simCalmSeeds = 0xca1a // The upper half of such a seed.
	simCalmSlice = 10e6   // Go preempts a goroutine after this many nanoseconds too.
)

// simSliceUsed is the length of the steps in the current turn.
var simSliceUsed int64

func simIsCalm() bool { return simEpoch.run>>32 == simCalmSeeds }

// simStepCalmly takes the step that gp has drawn without ending its turn, unless it has used up its slice.
func simStepCalmly(gp *g) bool {
	if simSliceUsed += gp.sim.due - faketime; simSliceUsed >= simCalmSlice {
		return false
	}
	if simPreempted.ranked != 0 {
		gp.sim.due = faketime + 1
	}
	simAdvance(gp)
	return true
}

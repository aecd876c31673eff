// The preemption points of dependencies. They record nothing unless the plan selects them.

package rt

// heldInDependency counts the goroutines that are preempted at such a point, and the arrivals since the first of them.
var heldInDependency struct{ tasks, arrivals int }

// patientArrivals is how long a goroutine keeps its turn while another is held, which may own a spin lock.
const patientArrivals = 1 << 12

// DependencyOperand wraps an operand of an operation that synchronizes. The site is named after the operation.
func DependencyOperand[T any](site *Site, at point, operand T) T {
	if plan != nil {
		site.arriveInDependency(at, operandAddress(operand))
	}
	return operand
}

// DependencyResult wraps a value that such an operation is about to store or send.
func DependencyResult[T any](site *Site, result T) T {
	if plan != nil {
		site.arriveInDependency(beforeSync, 0)
	}
	return result
}

func (s *Site) arriveInDependency(at point, object uint64) {
	if !mayYield() || rec.isLocked() {
		return
	}
	held, op := &heldInDependency, operation{call: s.Name, object: object, isInDependency: true}
	if held.tasks == 0 {
		held.arrivals = 0
	} else if held.arrivals++; held.arrivals > patientArrivals {
		step()
	}
	held.tasks++
	s.offerTurn(at, op)
	held.tasks--
	if s.Name == "Unlock" || s.Name == "RUnlock" {
		s.overtake(op)
	} else {
		s.perform(op)
	}
}

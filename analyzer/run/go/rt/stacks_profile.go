//go:build go1.23

// Reads the stacks of goroutines in real time, from the data of Go's goroutine profile.

package rt

import "unsafe"

type profileRecord struct{ addresses []uintptr }

//go:linkname goroutineProfile runtime.pprof_goroutineProfileWithLabels
func goroutineProfile(records []profileRecord, labels []unsafe.Pointer) (n int, ok bool)

// profiledStacks returns the stack of each task. It is empty if the task's goroutine has ended, or is not certain.
func profiledStacks(tasks []quietTask) []stack {
	stacks := make([]stack, len(tasks))
	count, _ := goroutineProfile(nil, nil)
	count += count/8 + 16 // More goroutines may start meanwhile.
	records, labels := make([]profileRecord, count), make([]unsafe.Pointer, count)
	if _, ok := goroutineProfile(records, labels); !ok {
		return stacks
	}
	var places table[int] // By label, from 1.
	for i, task := range tasks {
		places.put(addressKey(unsafe.Pointer(task.g)), i+1)
	}
	matches := make([]int, len(tasks))
	for i, record := range records {
		place := places.get(addressKey(labels[i])) - 1
		if place < 0 {
			continue
		}
		// A goroutine that a dependency has started has the label of its creator, until its own first event.
		s := tasks[place].stackAt(record.addresses)
		if isOwn := s.isTracked || tasks[place].isAdopted && s.lines != nil; !isOwn {
			continue
		}
		if matches[place]++; matches[place] == 1 {
			stacks[place] = s
		} else {
			stacks[place] = stack{}
		}
	}
	return stacks
}

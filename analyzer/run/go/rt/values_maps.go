// The changes of a map that its keys alone do not show in a detailed replay: the new value of an entry, and the calls
// that change many entries at once. The latter get the records of one assignment or `delete` for each key.

package rt

import "unsafe"

func addressOfMap[M any](m M) uint64 { return addressKey(*(*unsafe.Pointer)(unsafe.Pointer(&m))) }

func addKey[K any](f *Frame, kind uint64, operand uint32, address uint64, key K) {
	if kind == writeEntryRecord {
		values.changes++
	}
	typeOf((*K)(nil)).keepKey(unsafe.Pointer(&key))
	f.addValue(kind, operand, address, unsafe.Pointer(&key), typeOf((*K)(nil)))
}

func keysOfMap[M ~map[K]V, K comparable, V any](m M) (keys []K) {
	withoutChoices(func() {
		for key := range m {
			keys = push(keys, key)
		}
	})
	return keys
}

// IndexedBy is Indexed and Keyed for a constant key whose type has a name.
func IndexedBy[M, K any](operand uint32, isWrite bool, m M, key K) M {
	Indexed(m)
	Keyed(operand, isWrite, key)
	return m
}

// Assigning notes the map in which the statement assigns one entry. Finish records the new value of that.
func Assigning[M ~map[K]V, K comparable, V any](operand uint32, m M) M {
	if f := topFrame(); f != nil {
		f.finish = func() {
			if f.assignedKey != nil {
				Evaluated(operand, m[*(*K)(f.assignedKey)])
			}
		}
	}
	return m
}

// Deleting notes the keys of a map from which a call deletes. Finish records those that are gone.
func Deleting[M ~map[K]V, K comparable, V any](operand uint32, m M) M {
	if f := topFrame(); f != nil {
		before := keysOfMap(m)
		f.finish = func() {
			for _, key := range before {
				if _, isLeft := m[key]; !isLeft {
					addKey(f, writeEntryRecord, operand, addressOfMap(m), key)
				}
			}
		}
	}
	return m
}

// Finish follows a statement with Assigning or Deleting. It returns true, so that it fits into a condition.
func Finish() bool {
	if f := topFrame(); f != nil && f.finish != nil {
		f.finish()
		f.finish = nil
	}
	return true
}

// Copied records each key of source as written in the map of the last Indexed.
func Copied[M ~map[K]V, K comparable, V any](operand uint32, source M) M {
	if f := topFrame(); f != nil {
		target := pop(&f.maps)
		for _, key := range keysOfMap(source) {
			addKey(f, writeEntryRecord, operand, target, key)
		}
	}
	return source
}

// Records the mutexes of package go-deadlock, which many programs use in place of those of package sync.

package rt

import (
	"reflect"
	"strings"
	"sync"
)

// ForeignLock stands in for the receiver of one call on such a mutex. The mutex keeps its own checks.
type ForeignLock struct {
	traced TracedLock
	locker sync.Locker
}

type sharedLocker interface{ RLocker() sync.Locker }

// Foreign takes a pointer to a Mutex or an RWMutex of that package.
func (s *Site) Foreign(m sync.Locker) ForeignLock {
	if _, isShared := m.(sharedLocker); isShared {
		return ForeignLock{TracedLock{s, dataWord(m), writeMode}, m}
	}
	return ForeignLock{TracedLock{s, dataWord(m), mutexMode}, m}
}

func isForeignLock(l interface{}) bool {
	t := reflect.TypeOf(l)
	if t == nil || t.Kind() != reflect.Pointer {
		return false
	}
	return strings.HasSuffix(t.Elem().PkgPath(), "/go-deadlock") && strings.HasSuffix(t.Elem().Name(), "Mutex")
}

func (l ForeignLock) shared() ForeignLock {
	return ForeignLock{l.traced.shared(), l.locker.(sharedLocker).RLocker()}
}

func (l ForeignLock) RLock()   { l.shared().Lock() }
func (l ForeignLock) RUnlock() { l.shared().Unlock() }

// Lock always records a wait, because older versions of the package have no TryLock.
func (l ForeignLock) Lock() {
	l.traced.site.pause(beforeLock, l.traced.operation("Lock", "RLock"))
	g := Current()
	rec.Lock()
	l.traced.recordWait(g, l.traced.object(g))
	rec.Unlock()
	l.locker.Lock()
	l.traced.acquired(g, l.traced.mode.acquire)
}

func (l ForeignLock) Unlock() {
	g := Current()
	l.traced.beforeRelease(g)
	rec.Lock()
	l.traced.release(g)
	rec.Unlock()
	l.locker.Unlock()
	l.traced.site.pause(afterUnlock, l.traced.operation("Unlock", "RUnlock"))
}

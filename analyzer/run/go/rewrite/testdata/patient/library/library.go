// Package library stands for a dependency, which is not instrumented.
package library

import (
	"sync"
	"time"
)

type Job interface{ Run() }

type Cache struct{ OnExpire func() }

func After(d time.Duration, f func())            { time.AfterFunc(d, f) }
func Schedule(d time.Duration, job Job)          { time.AfterFunc(d, job.Run) }
func UnlockAfter(d time.Duration, m *sync.Mutex) { time.AfterFunc(d, m.Unlock) }
func (c *Cache) Expire(d time.Duration)          { time.AfterFunc(d, c.OnExpire) }
func Double(n int) int                           { return 2 * n }

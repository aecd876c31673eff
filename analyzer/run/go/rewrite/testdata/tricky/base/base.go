//go:build !plan9
// +build !plan9

package base

import (
	"sync"
	. "time"
)

type hidden struct{ sync.Mutex }

type Guarded struct{ hidden }

func Nap() { Sleep(Millisecond) }

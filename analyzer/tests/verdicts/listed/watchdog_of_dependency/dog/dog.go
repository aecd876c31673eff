package dog

import (
	"time"
)

func Watch(limit time.Duration) *time.Timer {
	return time.AfterFunc(limit, func() { panic("too slow") })
}

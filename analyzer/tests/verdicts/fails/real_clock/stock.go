package stock

import "time"

var now = time.Now

func IsFresh(since time.Time) bool {
	return time.Since(since) < 10*time.Millisecond
}

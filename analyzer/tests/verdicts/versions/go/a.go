package a

import "time"

const grace = 50 * time.Millisecond

func Two() int { return 2 }

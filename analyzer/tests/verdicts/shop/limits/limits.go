package limits

import "time"

const Grace = 2 * time.Second

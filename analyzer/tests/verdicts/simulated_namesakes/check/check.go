// Package check fails at one line, whichever package's test calls it.
package check

import (
	"os"
	"regexp"
	"strconv"
	"testing"
	"time"
)

func numberIn(path, pattern string) int64 {
	text, _ := os.ReadFile(path)
	number, _ := strconv.ParseInt(regexp.MustCompile(pattern).FindStringSubmatch(string(text))[1], 10, 64)
	return number
}

// IsReal compares the clock with that of the kernel, which is not simulated.
func IsReal(t *testing.T) {
	kernel := time.Unix(numberIn("/proc/stat", `btime (\d+)`)+numberIn("/proc/uptime", `^(\d+)`), 0)
	if time.Since(kernel).Abs() > time.Minute {
		t.Fatal("this is no real machine")
	}
}

package values

import (
	"bytes"
	"encoding/gob"
	"sort"
	"time"
)

// Journal has one bug for each kind of statement that can be missing.
type Journal struct {
	lines        []int
	skipped      []int
	page, volume int
}

func (j *Journal) Copy(lines []int) {
	for _, line := range lines {
		if line > 0 {
			j.lines = append(j.lines, line)
			return // story: TestEarlyExit
		}
	}
}

func (j *Journal) Add(line int, reply *Receipt) {
	if line < 0 {
		reply.Status = "refused" // story: TestIdleBranch
	}
	j.lines = append(j.lines, line)
}

func (j *Journal) NextVolume() {
	j.volume++
	j.page = 0
}

func (j *Journal) SkipTo(volume int) {
	j.volume = volume // story: TestCompanion
}

func (j *Journal) Write() int {
	j.page++
	return j.page
}

func (j *Journal) Save() []byte {
	var saved bytes.Buffer
	encoder := gob.NewEncoder(&saved)
	encoder.Encode(j.page) // story: TestSwapped
	encoder.Encode(j.volume)
	return saved.Bytes()
}

func (j *Journal) Load(saved []byte) {
	decoder := gob.NewDecoder(bytes.NewReader(saved))
	var page, volume int
	decoder.Decode(&volume)
	decoder.Decode(&page)
	j.page = page
	j.volume = volume
}

func Shortest(names map[string]bool) string {
	var all []string
	for name := range names {
		all = append(all, name)
	}
	sort.Slice(all, func(a, b int) bool {
		return len(all[a]) < len(all[b]) // story: TestTie
	})
	return all[0]
}

func Remind(due time.Time, edits chan int, done chan bool) {
	now := time.Now()
	for {
		timer := time.NewTimer(due.Sub(now))
		select {
		case now = <-timer.C:
			done <- true
			return
		case _, open := <-edits:
			timer.Stop() // story: TestStaleTime
			if !open {
				return
			}
		}
	}
}

func (j *Journal) take() int {
	line := j.skipped[0]
	j.skipped = j.skipped[1:]
	return line
}

func (j *Journal) Recover() {
	j.take() // story: TestDropped
	line := j.take()
	j.lines = append(j.lines, line)
}

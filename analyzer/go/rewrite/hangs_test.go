package main

import "testing"

func TestRuntimeGoroutineIsInvisible(t *testing.T) {
	newFixture(t, writeSources(t, t.TempDir(), map[string]string{
		"go.mod": "module m\ngo 1.21\n",
		"m.go": `package main
import ("bytes"; "runtime"; "runtime/pprof"; "time")
func main() {
	for i := 0; i < 2; i++ {
		dump, profile := make([]byte, 1<<16), new(bytes.Buffer)
		dump = dump[:runtime.Stack(dump, true)]
		pprof.Lookup("goroutine").WriteTo(profile, 1)
		total, _ := profile.ReadString('\n')
		println(runtime.NumGoroutine(), bytes.Count(dump, []byte("\n\n")), total, bytes.Count(profile.Bytes(), []byte(" @ ")))
		time.Sleep(150 * time.Millisecond)
	}
}`,
	})).sameOutput()
}

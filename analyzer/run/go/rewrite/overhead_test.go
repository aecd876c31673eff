package main

import (
	"os/exec"
	"path/filepath"
	"testing"
)

// BenchmarkLab alternates untraced and traced runs of the sample lab, and reports their CPU times.
func BenchmarkLab(b *testing.B) {
	f, dir := newFixture(b, "../../../../samples/go-lab/raft"), b.TempDir()
	binaries := [2]string{filepath.Join(dir, "untraced"), filepath.Join(dir, "traced")}
	for i, env := range [2][]string{nil, f.env} {
		if out := f.output(env, "test", "-c", "-o", binaries[i]); out != "" {
			b.Fatal(out)
		}
	}
	b.Run("CPU", func(b *testing.B) {
		var seconds [2]float64
		for i := 0; i < 2*b.N; i++ {
			command := exec.Command(binaries[i%2], "-test.run=^Test(Replication|Persistence|Snapshot)$", "-test.count=5")
			command.Env = []string{"PEERSCOPE_TRACE=" + dir}
			if out, err := command.CombinedOutput(); err != nil {
				b.Fatalf("%v\n%s", err, out)
			}
			seconds[i%2] += (command.ProcessState.UserTime() + command.ProcessState.SystemTime()).Seconds()
		}
		b.ReportMetric(0, "ns/op")
		b.ReportMetric(1000*seconds[0]/float64(b.N), "untraced-ms")
		b.ReportMetric(seconds[1]/seconds[0], "traced/untraced")
	})
}

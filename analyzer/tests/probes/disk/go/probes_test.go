//go:build peerscope

// Executes a script that ../../../verdicts/disk.rs has compiled from probes. ../rust/calls.rs does the same.

package a

import (
	"encoding/hex"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"peerscope/nodes"
)

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// runScenario has one node, whose data survives everything.
func runScenario(t *testing.T, start func(n *nodes.Node)) {
	var table sync.Map
	nodes.Scenario(t, nodes.System{
		Nodes: 1,
		Start: start,
		Put: func(_ *nodes.Node, key, value string) error {
			table.Store(key, value)
			return nil
		},
		Get: func(_ *nodes.Node, key string) (string, error) {
			value, _ := table.Load(key)
			text, _ := value.(string)
			return text, nil
		},
	})
}

// TestProbes runs one probe at each restart, and then lists what has remained.
func TestProbes(t *testing.T) {
	probes := strings.Split(string(must(os.ReadFile("script.txt"))), "\n\n")
	helper := make(chan func())
	defer close(helper)
	go func() {
		for job := range helper {
			job()
		}
	}()
	var allResults [][]int
	outcomes := ""
	runScenario(t, func(n *nodes.Node) {
		if n.Restarts == 0 {
			return
		}
		if n.Restarts <= len(probes) {
			allResults = append(allResults, run(probes[n.Restarts-1], helper))
			return
		}
		for index, results := range allResults {
			directory := n.Dir + "/" + strconv.Itoa(index)
			check(os.Chmod(directory, 0o700))
			outcomes += strings.Trim(fmt.Sprint(results), "[]") + "\t" + strings.Join(state(directory, ""), " ") + "\n"
		}
	})
	check(os.WriteFile("outcomes.txt", []byte(outcomes), 0o600))
}

// run returns the result of each line of a probe, or its negated error number.
func run(probe string, helper chan func()) (results []int) {
	for _, line := range strings.Split(probe, "\n") {
		words := strings.Split(line, " ")
		number := must(strconv.Atoi(words[1]))
		var arguments [6]uintptr
		for i, word := range words[2:] {
			arguments[i] = value(word, results)
		}
		result := 0
		switch words[0] {
		case "node":
			result = systemCall(number, arguments)
		case "helper":
			done := make(chan int)
			helper <- func() { done <- systemCall(number, arguments) }
			result = <-done
		case "new-helper":
			done := make(chan int)
			helper <- func() {
				go func() { done <- systemCall(number, arguments) }()
			}
			result = <-done
		case "background":
			go systemCall(number, arguments)
			time.Sleep(time.Millisecond)
		default:
			time.Sleep(time.Duration(number) * time.Millisecond)
		}
		results = append(results, result)
	}
	return results
}

// inUse keeps the memory of arguments alive.
var inUse []unsafe.Pointer

// value converts a number, the index of a result, or the hexadecimal bytes of a string or a vector.
func value(word string, results []int) uintptr {
	kind, text := word[0], word[1:]
	switch kind {
	case 'n':
		return uintptr(must(strconv.Atoi(text)))
	case 'r':
		return uintptr(results[must(strconv.Atoi(text))])
	}
	bytes := append(must(hex.DecodeString(text)), 0)
	pointer := unsafe.Pointer(&bytes[0])
	if kind == 'v' {
		pointer = unsafe.Pointer(&syscall.Iovec{Base: &bytes[0], Len: uint64(len(bytes) - 1)})
	}
	inUse = append(inUse, pointer)
	return uintptr(pointer)
}

func systemCall(number int, a [6]uintptr) int {
	result, _, errno := syscall.Syscall6(uintptr(number), a[0], a[1], a[2], a[3], a[4], a[5])
	if errno != 0 {
		return -int(errno)
	}
	return int(result)
}

// state lists what a directory has, as the probes do. Each name gets the prefix.
func state(directory, prefix string) (all []string) {
	const longestText = 64
	for _, entry := range must(os.ReadDir(directory)) {
		path := directory + "/" + entry.Name()
		name := prefix + entry.Name()
		if entry.Type() == fs.ModeSymlink {
			all = append(all, name+"->"+must(os.Readlink(path)))
			continue
		}
		mode := must(entry.Info()).Mode().Perm()
		needed := fs.FileMode(0o600)
		if entry.IsDir() {
			needed = 0o700
		}
		label := name
		if mode&needed != needed {
			label = fmt.Sprintf("%s(%o)", name, uint32(mode))
		}
		check(os.Chmod(path, mode|needed))
		switch {
		case entry.IsDir():
			all = append(all, label+"/")
			all = append(all, state(path, name+"/")...)
		case entry.Type().IsRegular():
			text := strings.ReplaceAll(string(must(os.ReadFile(path))), "\x00", ".")
			if len(text) > longestText {
				text = fmt.Sprintf("%s+%d", text[:8], len(text))
			}
			all = append(all, label+"="+text)
		default:
			all = append(all, label+"?")
		}
		check(os.Chmod(path, mode))
	}
	return all
}

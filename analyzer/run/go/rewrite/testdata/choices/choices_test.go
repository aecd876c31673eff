package choices

import (
	crypto "crypto/rand"
	"fmt"
	"hash/maphash"
	"math/rand"
	randv2 "math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"example.com/library"
)

func TestMain(m *testing.M) {
	if os.Getenv("MAIN_RANDOM") != "" {
		rand.Int()
	}
	os.Exit(m.Run())
}

func TestTable(t *testing.T) {
	for _, n := range []int{1, 2, 3} {
		t.Run(fmt.Sprint("case ", n), func(t *testing.T) {
			t.Helper()
			t.Run("inner", func(t *testing.T) { t.Log(n * n) })
			fmt.Println("ran", n)
		})
	}
}

func TestSequential(t *testing.T) {
	var mu sync.Mutex
	mu.Lock()
	defer mu.Unlock()
	c := make(chan int, 1)
	c <- rand.New(rand.NewSource(1)).Int()
	select {
	case <-c:
	default:
	}
	for range map[int]int{1: 1} {
	}
	os.WriteFile(filepath.Join(t.TempDir(), "file"), []byte("text"), 0o600)
}

func TestFailing(t *testing.T) { t.Fatal("failed") }

func TestAlone(t *testing.T) { t.Parallel() }

func TestAloneToo(t *testing.T) { t.Parallel() }

func TestGo(t *testing.T) { go func() {}() }

func TestLibrary(t *testing.T) { library.Spawn() }

func TestParallelSubtest(t *testing.T) { t.Run("a", func(t *testing.T) { t.Parallel() }) }

func TestAfterFunc(t *testing.T) {
	done := make(chan bool)
	time.AfterFunc(time.Second, func() { close(done) })
	<-done
}

func TestMap(t *testing.T) {
	for range map[int]int{1: 1, 2: 2} {
	}
}

func TestReflect(t *testing.T) { reflect.ValueOf(map[int]int{1: 1, 2: 2}).MapKeys() }

func TestSyncMap(t *testing.T) {
	var m sync.Map
	m.Store(1, 1)
	m.Store(2, 2)
	m.Range(func(_, _ any) bool { return true })
}

func TestSelect(t *testing.T) {
	a, b := make(chan int, 1), make(chan int, 1)
	select {
	case a <- 1:
	case b <- 1:
	}
}

func TestRand(t *testing.T) { rand.Int() }

func TestRandV2(t *testing.T) { randv2.Int() }

func TestCrypto(t *testing.T) { crypto.Read(make([]byte, 1)) }

func TestMaphash(t *testing.T) { maphash.MakeSeed() }

func TestNow(t *testing.T) { time.Now() }

func TestSleep(t *testing.T) { time.Sleep(time.Second) }

func TestTicker(t *testing.T) { time.NewTicker(time.Second).Stop() }

func TestAfterFatal(t *testing.T) {
	defer func() { rand.Int() }()
	t.Fatal("failed")
}

// TestWrite exits without any cleanup, as a killed process does.
func TestWrite(t *testing.T) {
	os.Chdir(os.Getenv("DIR"))
	switch path := os.Getenv("FILE"); os.Getenv("CALL") {
	case "create":
		os.WriteFile(path, nil, 0o600)
	case "open":
		os.OpenFile(path, os.O_RDWR, 0)
	case "read":
		os.ReadFile(path)
	case "mkdir":
		os.Mkdir(path, 0o700)
	case "remove":
		os.RemoveAll(path)
	case "rename":
		os.Rename(filepath.Join(os.TempDir(), "file"), path)
	case "temp":
		directory, _ := os.MkdirTemp(path, "")
		os.WriteFile(filepath.Join(directory, "file"), nil, 0o600)
		os.RemoveAll(directory)
		os.CreateTemp(path, "")
	}
	syscall.Exit(0)
}

func TestEnvironment(t *testing.T) {
	fmt.Println("inherited:", strings.Contains(fmt.Sprint(os.Environ()), "_SUBTESTS="))
}

// Package a keeps its values on node 0, and uses what a process has only once.
package a

import (
	"errors"
	"expvar"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"sync"
	"syscall"
	"time"
)

var (
	mu     sync.Mutex
	starts = map[string]int{}
)

func init() { starts["init"]++ }

// A second registration of one name panics.
func init() {
	if name := os.Getenv("METRIC"); name != "" {
		expvar.NewInt(name)
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// Serve panics unless it seems to be alone on its machine.
func Serve(name, address string) {
	if starts["serve"]++; starts["init"] != 1 || starts["serve"] != 1 || os.Getenv("NAME") != "" {
		panic("a node shares its variables")
	}
	os.Setenv("NAME", name)
	lock := must(os.Create("lock"))
	defer lock.Close()
	must(0, syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB))
	if name == "2" {
		http.DefaultServeMux = http.NewServeMux()
	}
	http.HandleFunc("/name", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, name, os.Getenv("NAME")) })
	http.HandleFunc("/", handle)
	slog.Info("starts", "name", name)
	panic(http.ListenAndServe(address, nil))
}

func handle(w http.ResponseWriter, r *http.Request) {
	mu.Lock()
	defer mu.Unlock()
	key := r.URL.Path[1:]
	if r.URL.RawQuery != "" {
		f := must(os.Create("next"))
		must(f.WriteString(r.URL.RawQuery))
		folder := must(os.Open("."))
		must(0, errors.Join(f.Sync(), f.Close(), os.Rename("next", key), folder.Sync(), folder.Close()))
	}
	value, _ := os.ReadFile(key)
	w.Write(value)
}

func Fetch(address, path string) (string, error) {
	response, err := (&http.Client{Timeout: time.Second}).Post("http://"+address+"/"+path, "", nil)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	return string(body), err
}

// Stall keeps the node from serving.
func Stall() {
	for mu.Lock(); ; time.Sleep(time.Second) {
		fmt.Println("still recovering")
	}
}

// Poll never blocks, and panics after this many rounds.
func Poll(rounds int) {
	var own sync.Mutex
	for {
		own.Lock()
		if rounds--; rounds == 0 {
			panic("a busy loop is not slowed down")
		}
		own.Unlock()
	}
}

// Creates and locks the trace file of this process, without overwriting another file.
//
// Processes that are given the same path, such as run.pscope, add their ids to it. Those files are its siblings:
// run.4711.pscope, and run.4711.2.pscope if that id was used before. The Rust recorder uses the same names.

package rt

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

const (
	traceSuffix = ".pscope"
	traceMagic  = "\x89PScope\n"
)

// claim opens and locks an empty file at path, or beside it. The lock shows readers that the process is alive. The run
// is the value of PEERSCOPE_RUN.
func (f *traceFile) claim(path, run string) (err error) {
	if err = os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	f.path = path
	if f.fd, err = syscall.Open(path, syscall.O_RDWR|syscall.O_CREAT|syscall.O_CLOEXEC, 0o600); err != nil {
		return err
	}
	if !f.lock() {
		return f.claimSibling()
	}
	// ext4 writes a truncated file to disk when it is closed, even one that was empty.
	if size, _ := syscall.Seek(f.fd, 0, io.SeekEnd); size == 0 {
		return nil
	}
	if !f.isAtPath() {
		// Another process has renamed the old trace while this one waited for the lock.
		syscall.Close(f.fd)
		return f.claim(path, run)
	}
	if !f.isTrace() {
		syscall.Close(f.fd)
		return errors.New("refusing to overwrite a file that is not a trace")
	}
	// A name with the process id is for one process only. In a container, each gets the same id.
	if run != "" && f.isOfRun(run) || hasID(filepath.Base(path), uint64(os.Getpid())) {
		return f.claimSibling()
	}
	siblings := siblingsOf(path)
	if isAnyLocked(siblings) {
		// The run continues, so the old trace is that of a process which has ended in it.
		return f.claimSibling()
	}
	if err := moveToEarlier(path, siblings); err != nil {
		fmt.Fprintf(os.Stderr, "peerscope: %s: cannot move the earlier run: %v\n", path, err)
		return f.claimSibling()
	}
	syscall.Close(f.fd)
	return f.claim(path, run)
}

func hasID(name string, pid uint64) bool {
	return strings.Contains("."+name, "."+strconv.FormatUint(pid, 10)+".")
}

// lock reports whether it got the lock. A reader holds that briefly; another recorder holds it until it exits.
func (f *traceFile) lock() bool {
	for tries := 0; syscall.Flock(f.fd, syscall.LOCK_EX|syscall.LOCK_NB) == syscall.EWOULDBLOCK; tries++ {
		if tries == 20 {
			return false
		}
		time.Sleep(time.Millisecond)
	}
	return true
}

func (f *traceFile) isAtPath() bool {
	var open, named syscall.Stat_t
	if syscall.Fstat(f.fd, &open) != nil || syscall.Stat(f.path, &named) != nil {
		return false
	}
	return open.Dev == named.Dev && open.Ino == named.Ino
}

// claimSibling leaves the open file as it is, and claims a new one with the process id in its name.
func (f *traceFile) claimSibling() error {
	syscall.Close(f.fd)
	return f.claim(unusedSibling(f.path, uint64(os.Getpid())), "")
}

// unusedSibling returns a name for the trace of a process. In a container, each restart may get the same id.
func unusedSibling(path string, pid uint64) string {
	stem := strings.TrimSuffix(path, traceSuffix) + "." + strconv.FormatUint(pid, 10)
	name := stem + traceSuffix
	for number := 2; ; number++ {
		if _, err := os.Lstat(name); err != nil {
			return name
		}
		name = stem + "." + strconv.Itoa(number) + traceSuffix
	}
}

func siblingsOf(path string) (siblings []string) {
	folder := filepath.Dir(path)
	entries, _ := os.ReadDir(folder)
	for _, entry := range entries {
		if entry.Type().IsRegular() && isSibling(entry.Name(), filepath.Base(path)) {
			siblings = append(siblings, filepath.Join(folder, entry.Name()))
		}
	}
	return siblings
}

func isSibling(name, of string) bool {
	numbers, hasStem := strings.CutPrefix(name, strings.TrimSuffix(of, traceSuffix)+".")
	numbers, hasSuffix := strings.CutSuffix(numbers, traceSuffix)
	pid, number, hasNumber := strings.Cut(numbers, ".")
	return hasStem && hasSuffix && isDigits(pid) && (!hasNumber || isDigits(number))
}

func isDigits(text string) bool { return text != "" && strings.Trim(text, "0123456789") == "" }

func isAnyLocked(paths []string) bool {
	for _, path := range paths {
		fd, err := syscall.Open(path, syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
		if err != nil {
			continue
		}
		err = syscall.Flock(fd, syscall.LOCK_SH|syscall.LOCK_NB)
		syscall.Close(fd)
		if err == syscall.EWOULDBLOCK {
			return true
		}
	}
	return false
}

func (f *traceFile) isTrace() bool {
	begin := make([]byte, len(traceMagic))
	_, err := syscall.Pread(f.fd, begin, 0)
	return err == nil && string(begin) == traceMagic
}

// isOfRun reports whether the open file is a trace of run, which is among the first definitions of a trace.
func (f *traceFile) isOfRun(run string) bool {
	definition := encoder{bytes: make([]byte, maxDefinition)}
	definition.byte(defineMeta)
	definition.text("run")
	definition.value(run)
	first := make([]byte, chunkSize)
	n, err := syscall.Pread(f.fd, first, fileHead)
	return err == nil && strings.Contains(string(first[:n]), string(definition.bytes[:definition.n]))
}

// writerOf reads from the head of a trace which process has written it.
func writerOf(path string) (pid uint64, ok bool) {
	fd, err := syscall.Open(path, syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
	if err != nil {
		return 0, false
	}
	defer syscall.Close(fd)
	head := make([]byte, fileHead)
	if _, err := syscall.Pread(fd, head, 0); err != nil {
		return 0, false
	}
	key := encoder{bytes: make([]byte, len("pid")+2)}
	key.text("pid")
	key.byte(tagUnsigned)
	_, value, _ := strings.Cut(string(head), string(key.bytes))
	pid, size := binary.Uvarint([]byte(value))
	return pid, size > 0
}

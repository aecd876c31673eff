// Creates and locks the trace file of this process, without replacing a trace of the same run.
//
// Processes that are given the same path, such as run.pscope, add their ids to it. Those files are its siblings:
// run.4711.pscope, and run.4711.2.pscope if that id was used before. The Rust recorder uses the same names.

package rt

import (
	"encoding/binary"
	"errors"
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
	if run != "" && f.isOfRun(run) {
		return f.claimSibling()
	}
	// The siblings matter only for processes that a user has started by hand.
	if run != "" || isSimulated {
		return syscall.Ftruncate(f.fd, 0)
	}
	siblings := siblingsOf(path)
	if isAnyLocked(siblings) {
		// The run continues, so the old trace is that of a process which has ended in it.
		return f.claimSibling()
	}
	// The old trace had company. All of them may be down just now, and about to restart.
	if pid, start, ok := f.readOrigin(); ok && isAnyModifiedSince(siblings, start) {
		err = os.Rename(path, unusedSibling(path, pid))
		syscall.Close(f.fd)
		if err != nil {
			return err
		}
		return f.claim(path, run)
	}
	return syscall.Ftruncate(f.fd, 0)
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

func isAnyModifiedSince(paths []string, start time.Time) bool {
	for _, path := range paths {
		if info, err := os.Stat(path); err == nil && !info.ModTime().Before(start) {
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

// readOrigin reads from the head of the open file which process has written it, and since when.
func (f *traceFile) readOrigin() (pid uint64, start time.Time, ok bool) {
	head := make([]byte, fileHead)
	if _, err := syscall.Pread(f.fd, head, 0); err != nil {
		return 0, start, false
	}
	pid, _, hasPid := headField(head, "pid", tagUnsigned)
	length, text, hasStart := headField(head, "start", tagText)
	if !hasPid || !hasStart || length > uint64(len(text)) {
		return 0, start, false
	}
	start, err := time.Parse(time.RFC3339Nano, string(text[:length]))
	return pid, start, err == nil
}

// headField finds a key of the file's head. It returns the number with which its value begins, and the bytes after it.
func headField(head []byte, key string, tag byte) (number uint64, rest []byte, ok bool) {
	prefix := encoder{bytes: make([]byte, len(key)+2)}
	prefix.text(key)
	prefix.byte(tag)
	_, value, _ := strings.Cut(string(head), string(prefix.bytes))
	number, size := binary.Uvarint([]byte(value))
	if size <= 0 {
		return 0, nil, false
	}
	return number, []byte(value[size:]), true
}

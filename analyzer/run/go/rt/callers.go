//go:build simulation

// Finds the line of the program on whose behalf the standard library runs. It follows frame pointers and caches each
// return address, because a search does this for every random number and every iteration over a map.
//
// The cache needs no lock: a simulation runs one goroutine at a time, and nothing here takes a step.

package rt

import (
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
)

// origin says whose code a function is.
type origin uint8

const (
	fromStandard origin = iota
	fromHarness         // Package testing, or the simulator's additions to package os.
	fromRecorder
	fromLibrary
	fromProgram
	fromTest
)

// maxCallDepth bounds the search for a line of the user's.
const maxCallDepth = 128

// sourceFrame is a call in the source. A return address has several if functions were inlined.
type sourceFrame struct {
	origin      origin
	function    string // In the standard library, such as rand.Intn.
	src         string // Outside it.
	cached      *Site
	isGenerated bool // By the rewriter or by protoc.
}

var (
	framesByAddress table[[]*sourceFrame]
	recorderDir     = ownDirectory()
)

func ownDirectory() string {
	_, file, _, _ := runtime.Caller(0)
	return filepath.Dir(file)
}

func (f *sourceFrame) site() *Site {
	if f.cached == nil {
		f.cached = At(hashString(f.src), f.src, "")
	}
	return f.cached
}

func framesAt(address uint64) []*sourceFrame {
	frames := framesByAddress.get(address)
	if frames == nil {
		var list frameList
		runtime.PeerscopeFramesAt(uintptr(address), list.add)
		frames = list.frames
		framesByAddress.put(address, frames)
	}
	return frames
}

type frameList struct{ frames []*sourceFrame }

func (l *frameList) add(function, file string, line int, isStandard bool) {
	f := &sourceFrame{origin: originOf(function, file, isStandard)}
	f.isGenerated = strings.Contains(function, "._psGo") || strings.HasSuffix(file, ".pb.go")
	if f.origin == fromStandard {
		f.function = shortName(function)
	} else if f.origin >= fromLibrary {
		f.src = portablePath(file, f.origin) + ":" + strconv.Itoa(line)
	}
	l.frames = push(l.frames, f)
}

// shortName omits the directories of a package, except where that would confuse crypto/rand with math/rand.
func shortName(function string) string {
	if strings.HasPrefix(function, "crypto/rand.") {
		return function
	}
	function = strings.Replace(function, "/v2.", ".", 1)
	return function[strings.LastIndexByte(function, '/')+1:]
}

func originOf(function, file string, isStandard bool) origin {
	// With -trimpath, only the first element of a path tells the standard library from a module.
	top, _, _ := strings.Cut(file, "/")
	switch {
	case filepath.Dir(file) == privateCopy(recorderDir):
		return fromRecorder
	case strings.HasPrefix(function, "testing."), strings.HasPrefix(function, "os.simWatch"), strings.HasPrefix(function, "os.(*File).simStampIf"):
		return fromHarness
	case isStandard, top != "" && !strings.Contains(top, "."):
		return fromStandard
	case !isUserFrame(runtime.Frame{Function: function, File: file}):
		return fromLibrary
	case strings.HasSuffix(file, "_test.go"):
		return fromTest
	}
	return fromProgram
}

// portablePath returns a path that does not depend on where the project and the module cache are.
func portablePath(file string, from origin) string {
	if _, inCache, ok := strings.Cut(file, "/pkg/mod/"); ok && from == fromLibrary {
		return inCache
	}
	if relative, err := filepath.Rel(workingDir, file); err == nil {
		return relative
	}
	return file
}

// programCaller is for the runtime's hooks. It returns the innermost line of the user's, or else of a library, and the
// standard function that was called. The site is nil if the hook was reached for the harness or the recorder.
//
//go:noinline
func programCaller() (_ *Site, function string) {
	if sourceRoot == "" || rec.isLocked() {
		return nil, ""
	}
	var library *sourceFrame
	inHook := true
	for frame, depth := framePointer(), 0; frame != nil && depth < maxCallDepth; frame, depth = frame.caller, depth+1 {
		for _, f := range framesAt(frame.returnTo) {
			switch inHook = inHook && f.origin == fromRecorder; {
			case f.origin >= fromProgram:
				return f.site(), function
			case inHook || library != nil:
			case f.origin == fromLibrary:
				library = f
			case f.origin == fromStandard:
				function = f.function
			default:
				return nil, ""
			}
		}
	}
	if library == nil {
		return nil, ""
	}
	return library.site(), function
}

// libraryLine returns the innermost line outside the standard library, if it is a dependency's and not src.
//
//go:noinline
func libraryLine(src string) string {
	for frame, depth := framePointer(), 0; frame != nil && depth < maxCallDepth; frame, depth = frame.caller, depth+1 {
		for _, f := range framesAt(frame.returnTo) {
			if f.origin == fromLibrary && f.src != src {
				return f.src
			} else if f.origin >= fromLibrary {
				return ""
			}
		}
	}
	return ""
}

// innermostTestLine returns the innermost line of a test file on the stack, if any.
//
//go:noinline
func innermostTestLine() string {
	for frame, depth := framePointer(), 0; frame != nil && depth < maxCallDepth; frame, depth = frame.caller, depth+1 {
		for _, f := range framesAt(frame.returnTo) {
			if f.origin == fromTest {
				return f.src
			}
		}
	}
	return ""
}

// nearestLineOutside returns the innermost line of the user's on the stack that is not src, or "".
func nearestLineOutside(src string) string {
	for frame, depth := framePointer(), 0; frame != nil && depth < maxCallDepth; frame, depth = frame.caller, depth+1 {
		for _, f := range framesAt(frame.returnTo) {
			if f.origin >= fromProgram && f.src != src {
				return f.src
			}
		}
	}
	return ""
}

// programLines returns the innermost lines of the user's on the stack, each followed by a tab.
func programLines() (lines string) {
	const maxLines = 8
	count := 0
	for frame, depth := framePointer(), 0; frame != nil && depth < maxCallDepth; frame, depth = frame.caller, depth+1 {
		for _, f := range framesAt(frame.returnTo) {
			if f.origin >= fromProgram && count < maxLines {
				lines += privateCopy(f.src) + "\t"
				count++
			}
		}
	}
	return lines
}

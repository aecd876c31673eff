//go:build linux

// Finds out where a path really leads, and which files a directory has.

package rt

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

const (
	pathOnly         = 0x200000 // O_PATH
	workingDirectory = -100     // AT_FDCWD
)

func isDirectory(file *syscall.Stat_t) bool { return file.Mode&syscall.S_IFMT == syscall.S_IFDIR }
func isRegular(file *syscall.Stat_t) bool   { return file.Mode&syscall.S_IFMT == syscall.S_IFREG }

// pathOf returns "" if the descriptor is not open.
func pathOf(descriptor int) string {
	path, _ := os.Readlink(descriptorPath(descriptor))
	return path
}

func haveDescriptorsRunOut() bool {
	descriptor, err := syscall.Open("/", pathOnly|syscall.O_CLOEXEC, 0)
	if err != nil {
		return true
	}
	syscall.Close(descriptor)
	return false
}

// realEntry returns the absolute path of an entry, which need not exist, without links in its directory. The path starts
// from a descriptor. The result is "" if that directory cannot be reached.
func realEntry(start int, path string) string {
	for len(path) > 1 && path[len(path)-1] == '/' {
		path = path[:len(path)-1]
	}
	if path == "" {
		return ""
	}
	directory, name := filepath.Split(path)
	descriptor, err := syscall.Openat(start, directory+".", pathOnly|syscall.O_CLOEXEC, 0)
	if err != nil {
		return ""
	}
	defer syscall.Close(descriptor)
	return filepath.Join(pathOf(descriptor), name)
}

// realTarget also follows links at the end of the path. A call can create the target of such a link.
func realTarget(start int, path string) string {
	const mostLinks = 40 // As in Linux.
	path = realEntry(start, path)
	for links := 0; links < mostLinks; links++ {
		target, err := os.Readlink(path)
		if err != nil {
			return path
		}
		if !filepath.IsAbs(target) {
			target = filepath.Dir(path) + "/" + target
		}
		path = realEntry(workingDirectory, target)
	}
	return ""
}

// isDirect reports whether the directory of an absolute path exists, and is reached without links.
func isDirect(path string) bool { return realEntry(workingDirectory, path) == path }

// mappedFile returns the path and the inode of the file that has a shared mapping at an address, or else "".
func mappedFile(address uintptr) (path string, inode uint64) {
	// A line is "START-END PERMISSIONS OFFSET DEVICE INODE PATH".
	for _, line := range strings.Split(readAll("/proc/self/maps"), "\n") {
		fields := strings.SplitN(line, " ", 6)
		if len(fields) < 6 || !strings.HasSuffix(fields[1], "s") {
			continue
		}
		first, last, _ := strings.Cut(fields[0], "-")
		start, _ := strconv.ParseUint(first, 16, 64)
		end, _ := strconv.ParseUint(last, 16, 64)
		if start <= uint64(address) && uint64(address) < end {
			inode, _ = strconv.ParseUint(fields[4], 10, 64)
			return strings.TrimLeft(fields[5], " "), inode
		}
	}
	return "", noFile
}

// readAll avoids package os, whose functions let other goroutines go first.
func readAll(path string) string {
	descriptor, err := syscall.Open(path, syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
	if err != nil {
		return ""
	}
	defer syscall.Close(descriptor)
	var text strings.Builder
	buffer := make([]byte, 1<<14)
	for {
		count, _ := syscall.Read(descriptor, buffer)
		if count <= 0 {
			return text.String()
		}
		text.Write(buffer[:count])
	}
}

// diskSurvey is what survey has found.
type diskSurvey struct {
	names  table[uint64] // How many each regular file has, by inode.
	opened []openedDirectory
}

type openedDirectory struct {
	descriptor int
	oldMode    uint32
}

// survey visits all that is under these paths, and follows no link. It gives the owner all permissions for each directory.
func survey(paths ...string) *diskSurvey {
	found := &diskSurvey{}
	for len(paths) > 0 {
		path := pop(&paths)
		var file syscall.Stat_t
		if syscall.Lstat(path, &file) != nil {
			continue
		}
		if isRegular(&file) {
			found.names.put(file.Ino, found.names.get(file.Ino)+1)
		} else if isDirectory(&file) {
			for _, name := range found.list(path, file.Mode) {
				paths = push(paths, path+"/"+name)
			}
		}
	}
	return found
}

func (s *diskSurvey) list(directory string, mode uint32) (names []string) {
	isRestricted := mode&0o700 != 0o700
	if isRestricted {
		syscall.Chmod(directory, mode|0o700)
	}
	descriptor, err := syscall.Open(directory, syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
	if err != nil {
		return nil
	}
	if isRestricted {
		s.opened = push(s.opened, openedDirectory{descriptor, mode})
	} else {
		defer syscall.Close(descriptor)
	}
	buffer := make([]byte, 1<<13)
	for {
		count, _ := syscall.ReadDirent(descriptor, buffer)
		if count <= 0 {
			return names
		}
		_, _, names = syscall.ParseDirent(buffer[:count], -1, names)
	}
}

func (s *diskSurvey) hasAllNamesOf(descriptor int) bool {
	var file syscall.Stat_t
	return syscall.Fstat(descriptor, &file) == nil && s.names.get(file.Ino) == uint64(file.Nlink)
}

func (s *diskSurvey) restorePermissions() {
	for _, directory := range s.opened {
		syscall.Fchmod(directory.descriptor, directory.oldMode)
		syscall.Close(directory.descriptor)
	}
}

// removeDisks also removes the directories that a node has made read-only.
func removeDisks(root string) {
	if os.RemoveAll(root) != nil {
		defer survey(root).restorePermissions()
		os.RemoveAll(root)
	}
}

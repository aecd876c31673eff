// Keeps instrumented executables from outlasting the peerscope command, after which make would call them up to date.
//
// Before a build, the wrapper of `go` enters each output in a journal, with the file that it replaces. The journal is a
// directory of the cache, and ../driver/executables.rs sees to it that it is undone. A script can also move or copy an
// output, or build past the wrapper, so the project is then searched for the rest.

package main

import (
	"bytes"
	"debug/buildinfo"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"
)

const (
	journalEnv = "PEERSCOPE_EXECUTABLES"

	// The files of an entry of the journal.
	pathFile, previousFile = "path", "previous"

	// startEntry is an empty entry, with the time of the first go command.
	startEntry = "start"

	// instrumentedMark is part of the message with which an instrumented executable objects to running by itself.
	instrumentedMark = " was built by Peerscope for "

	// With one of these flags, `go test` keeps its executable.
	keepingFlags = "c o blockprofile cpuprofile memprofile mutexprofile"
)

// outputLine matches the line of `go build -n` that puts a file in its place, or finds it up to date.
var outputLine = regexp.MustCompile(`(?m)^(?:mv \S+|cp \S+|touch) (.+)$`)

// saveOutputs enters the files in the journal that this go command is about to write.
func saveOutputs(program string, args []string) error {
	journal := os.Getenv(journalEnv)
	if journal == "" || writesToCache(args, journal) {
		return nil
	}
	if err := os.MkdirAll(filepath.Join(journal, startEntry), 0o700); err != nil {
		return err
	}
	if !writesForUser(args) {
		return nil
	}
	for _, path := range outputsOf(program, args) {
		err := saveOutput(journal, path, false)
		// From another file system, Go writes through a symbolic link, and into the file that is there.
		if target, linkErr := filepath.EvalSymlinks(path); err == nil && linkErr == nil && isSymlink(path) {
			err = saveOutput(journal, target, true)
		}
		if err != nil {
			return fmt.Errorf("cannot keep the previous %s: %w", path, err)
		}
	}
	return nil
}

func cacheOf(journal string) string { return filepath.Join(journal, "..", "..") }

// writesToCache recognizes the flag that the peerscope command itself passes to each run of prebuilt tests.
func writesToCache(args []string, journal string) bool {
	output, _ := flagValue(args, "o")
	return strings.HasPrefix(filepath.Clean(output), filepath.Join(cacheOf(journal), "binaries")+"/")
}

// writesForUser spares most commands the time of outputsOf.
func writesForUser(args []string) bool {
	_, keepsTest := flagValue(args, keepingFlags)
	name := subcommand(args)
	return name == "build" || name == "install" || name == "test" && keepsTest
}

// outputsOf asks Go, whose rules for those names depend on the packages, GOBIN and the platform.
func outputsOf(program string, args []string) (paths []string) {
	dryRun := exec.Command(program)
	for _, arg := range args {
		// With this flag, Go wraps the script in JSON.
		if _, isJSON := flagValue([]string{arg}, "json"); !isJSON {
			dryRun.Args = append(dryRun.Args, arg)
		}
	}
	dryRun.Env = append(os.Environ(), "GOFLAGS="+os.Getenv("GOFLAGS")+" -n")
	// The real command reports any error.
	script, _ := dryRun.CombinedOutput()
	directory, _ := flagValue(args, "C")
	for _, match := range outputLine.FindAllSubmatch(script, -1) {
		path := string(match[1])
		if strings.HasPrefix(path, "$WORK") {
			continue
		}
		if !filepath.IsAbs(path) {
			path = filepath.Join(directory, path)
		}
		if path, err := filepath.Abs(path); err == nil {
			paths = append(paths, path)
		}
	}
	return paths
}

func saveOutput(journal, path string, needsCopy bool) error {
	info, err := os.Stat(path)
	exists := err == nil
	if exists && !info.Mode().IsRegular() {
		return nil // Such as /dev/null.
	}
	// Parallel runs build the same files.
	lock, err := lockFile(filepath.Join(journal, ".entries"), syscall.LOCK_EX)
	if err != nil {
		return err
	}
	defer lock.Close()
	entry := filepath.Join(journal, fmt.Sprintf("%x", hashText(path)))
	if _, err := os.Stat(filepath.Join(entry, pathFile)); err == nil {
		return nil
	}
	// An entry without its path was interrupted.
	if err := errors.Join(os.RemoveAll(entry), os.Mkdir(entry, 0o700)); err != nil {
		return err
	}
	if exists && !isInstrumented(path) {
		// Where Go replaces a file without writing into it, a link is as good as a copy.
		previous := filepath.Join(entry, previousFile)
		if needsCopy || os.Link(path, previous) != nil {
			if err := runTool("cp", "-pP", path, previous); err != nil {
				return err
			}
		}
	}
	return writeIfChanged(filepath.Join(entry, pathFile), []byte(path))
}

// restoreOutputs undoes the journal, unless another peerscope command still uses its executables.
func restoreOutputs(journal, project string) error {
	lock, err := lockFile(filepath.Join(journal, ".users"), syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return nil
	} else if err != nil {
		return err
	}
	defer lock.Close()
	entries, err := os.ReadDir(journal)
	if start, statErr := os.Stat(filepath.Join(journal, startEntry)); statErr == nil {
		err = errors.Join(err, removeStrays(project, cacheOf(journal), start.ModTime()))
	}
	for _, entry := range entries {
		if entry.IsDir() {
			err = errors.Join(err, restoreOutput(filepath.Join(journal, entry.Name())))
		}
	}
	return err
}

// removeStrays removes the instrumented executables that the project has gained since start.
func removeStrays(project, cache string, start time.Time) (failed error) {
	// Some file systems round their times.
	start = start.Add(-2 * time.Second)
	cacheInfo, _ := os.Stat(cache)
	filepath.Walk(project, func(path string, info fs.FileInfo, err error) error {
		switch {
		case err != nil:
			// What we cannot read is not ours.
		case info.IsDir() && (info.Name() == ".git" || os.SameFile(info, cacheInfo)):
			return filepath.SkipDir
		case info.Mode().IsRegular() && info.Mode()&0o111 != 0 && info.ModTime().After(start):
			// A script can quote the mark, and the peerscope command has it too.
			if _, err := buildinfo.ReadFile(path); err == nil && isInstrumented(path) {
				failed = errors.Join(failed, os.Remove(path))
			}
		}
		return nil
	})
	return failed
}

func restoreOutput(entry string) error {
	text, err := os.ReadFile(filepath.Join(entry, pathFile))
	if err != nil {
		return os.RemoveAll(entry)
	}
	path, previous := string(text), filepath.Join(entry, previousFile)
	// Any other file is from an ordinary build, or Go has not replaced it.
	if isInstrumented(path) {
		if err := os.Remove(path); err != nil {
			return err
		}
	}
	if isPresent(previous) && !isPresent(path) && isPresent(filepath.Dir(path)) {
		// Unlike os.Rename, this crosses file systems.
		if err := runTool("mv", previous, path); err != nil {
			return err
		}
	}
	return os.RemoveAll(entry)
}

func isInstrumented(path string) bool {
	content, _ := os.ReadFile(path)
	return bytes.Contains(content, []byte(instrumentedMark))
}

func isPresent(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

func isSymlink(path string) bool {
	_, err := os.Readlink(path)
	return err == nil
}

func lockFile(path string, how int) (*os.File, error) {
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(file.Fd()), how); err != nil {
		file.Close()
		return nil, err
	}
	return file, nil
}

func runTool(name string, args ...string) error {
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, bytes.TrimSpace(out))
	}
	return nil
}

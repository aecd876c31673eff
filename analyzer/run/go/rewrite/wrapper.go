// Wraps the go command through the PATH, which reaches makefiles and scripts too. timeouts.go and executables.go have
// the reasons.

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
)

const (
	goWrapperDirName = "peerscope-go-wrapper"

	// linkedEnv has the flags that set variables through the linker. ../rt/secrets_input.go reads it.
	linkedEnv = "PEERSCOPE_LINKED"
)

func init() {
	if filepath.Base(os.Args[0]) == "go" {
		err := execGo(os.Args[1:])
		fmt.Fprintln(os.Stderr, "peerscope: cannot run go:", err)
		os.Exit(127)
	}
}

func (p *project) goWrapperDir() string { return filepath.Join(p.gopath(), goWrapperDirName) }

// installGoWrapper makes this program available under the name `go`.
func (p *project) installGoWrapper() error {
	self, err := os.Executable()
	if err == nil {
		err = os.MkdirAll(p.goWrapperDir(), 0o700)
	}
	if err == nil {
		err = os.Symlink(filepath.Join("..", "..", filepath.Base(self)), filepath.Join(p.goWrapperDir(), "go"))
	}
	if os.IsExist(err) {
		return nil
	}
	return err
}

// execGo replaces this process with the real go command.
func execGo(args []string) error {
	isSimulated := leavePath()
	// A script may have entered the directory through a link, but the overlay has only the real paths of its files.
	os.Unsetenv("PWD")
	program, err := exec.LookPath("go")
	if err != nil {
		return err
	}
	// A script that replaces GOFLAGS builds ordinary code.
	if strings.Contains(os.Getenv("GOFLAGS"), "-overlay=") {
		if err := saveOutputs(program, args); err != nil {
			return err
		}
		if isSimulated {
			os.Setenv(linkedEnv, linkedValues(concat(args, []string{os.Getenv("GOFLAGS")})))
		}
		if isSimulated && subcommand(args) == "test" {
			args = withoutRealTimeout(args)
		}
	}
	return syscall.Exec(program, concat([]string{"go"}, args), os.Environ())
}

// linkerValue matches -X, as in `-ldflags "-s -X a.key=1"` and `-ldflags=all=-X=a.key=1`.
var linkerValue = regexp.MustCompile(`(^|[\s='"])--?X[\s=]`)

// linkedValues joins the words that have the linker's flag -X.
func linkedValues(words []string) (linked string) {
	for _, word := range words {
		if linkerValue.MatchString(word) {
			linked += word + " "
		}
	}
	return linked
}

// leavePath removes the wrapper from the PATH, and reports whether it was that of a simulated build.
func leavePath() (isSimulated bool) {
	var path []string
	for _, dir := range filepath.SplitList(os.Getenv("PATH")) {
		if filepath.Base(dir) != goWrapperDirName {
			path = append(path, dir)
		} else if filepath.Base(filepath.Dir(dir)) == simulatedGopathName {
			isSimulated = true
		}
	}
	os.Setenv("PATH", strings.Join(path, ":"))
	return isSimulated
}

// subcommand returns a word such as "test" from the arguments of go.
func subcommand(args []string) string {
	for i := 0; i < len(args); i++ {
		if args[i] == "-C" || args[i] == "--C" {
			i++
		} else if !strings.HasPrefix(args[i], "-") {
			return args[i]
		}
	}
	return ""
}

// flagValue returns the value of the first flag that has one of these names.
func flagValue(args []string, names string) (value string, isPresent bool) {
	for i := 0; i < len(args) && !listed("-args --args --", args[i]); i++ {
		name, value, hasValue := strings.Cut(strings.TrimLeft(args[i], "-"), "=")
		if !strings.HasPrefix(args[i], "-") || name == "" || !listed(names, name) {
			continue
		}
		if !hasValue && i+1 < len(args) {
			value = args[i+1]
		}
		return value, true
	}
	return "", false
}

//go:build simulation

// Replaces the calls with which the 2026 lab's tester starts and kills its peer processes (daemons), and with which a
// daemon inspects its own process. In a simulation, daemons are goroutines of the test; see lab_daemon.go.

package rt

import (
	"errors"
	"flag"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"time"
)

const (
	// startupTime is about that of a real process, so the tester's first attempt to connect fails here too.
	startupTime = 5 * time.Millisecond
	// firstPid is larger than any real process id.
	firstPid = 1 << 30
)

type program struct {
	site     *Site
	main     func()
	packages []string // In the order of their initialization.
}

var (
	programs         table[*program] // By name.
	initializers     table[[]func()] // By package.
	declaredPackages []string        // In the order of their initialization.
	daemons          []*daemon       // By process id, from firstPid.
)

// DeclarePackage gives the steps of a package's initialization, which each daemon repeats for its own variables.
func DeclarePackage(path string, steps ...func()) {
	declaredPackages = push(declaredPackages, path)
	initializers.put(hashString(path), append([]func(){}, steps...))
}

// DeclareProgram makes a main function available under the name of its executable, which is that of the site.
func DeclareProgram(site *Site, main func(), packages ...string) {
	hasDaemons = true
	programs.put(hashString(site.Name), &program{site, main, packages})
}

type command interface {
	Start() error
	Wait() error
}

// Command stands in for the receiver of one call on an exec.Cmd. Importing os/exec would link it into every program.
type Command struct{ real command }

func Cmd(real command) Command { return Command{real} }

func (c Command) field(name string) interface{} {
	return reflect.ValueOf(c.real).Elem().FieldByName(name).Addr().Interface()
}

func (c Command) Start() error {
	args := append([]string{}, *c.field("Args").(*[]string)...)
	p := programs.get(hashString(filepath.Base(*c.field("Path").(*string))))
	if p == nil {
		return c.real.Start() // The runtime refuses it.
	}
	for _, path := range p.packages {
		if initializers.get(hashString(path)) == nil {
			Refuse("the daemon " + p.site.Name + " uses package " + path + ", which is not traced")
		}
	}
	g := Go(p.site)
	d := &daemon{scope: NewScope(g.Scope.Test, nil, nil, 0), controlScope: NewScope(g.Scope.Test, nil, nil, 0)}
	g.daemon, g.Scope, g.test = d, d.scope, nil
	*c.field("Process").(**os.Process) = &os.Process{Pid: firstPid + len(daemons)}
	daemons = push(daemons, d)
	go g.runProgram(p, args)
	return nil
}

func (g *G) runProgram(p *program, args []string) {
	joinDaemon(g.daemon)
	g.Run(func() {
		time.Sleep(startupTime)
		*Own(&os.Args), *Own(&flag.CommandLine) = args, flag.NewFlagSet(args[0], flag.ContinueOnError)
		p.run()
	})
}

func (p *program) run() {
	for _, path := range p.packages {
		for _, initialize := range initializers.get(hashString(path)) {
			initialize()
		}
	}
	p.main()
	Current().daemon.exit(0)
}

func (c Command) Wait() error {
	d := daemonOf(*c.field("Process").(**os.Process))
	if d == nil {
		return c.real.Wait()
	}
	for !d.killed {
		d.exited.wait()
	}
	return d.status
}

func daemonOf(p *os.Process) *daemon {
	if p == nil || p.Pid < firstPid || p.Pid-firstPid >= len(daemons) {
		return nil
	}
	return daemons[p.Pid-firstPid]
}

// ChildProcess stands in for the receiver of one call on an os.Process.
type ChildProcess struct{ real *os.Process }

func Process(real *os.Process) ChildProcess { return ChildProcess{real} }

func (p ChildProcess) Kill() error {
	d := daemonOf(p.real)
	if d == nil {
		return p.real.Kill()
	}
	step()
	d.end("killed", errors.New("signal: killed"))
	return nil
}

func Getpid() int {
	for i, d := len(daemons)-1, Current().daemon; d != nil; i-- {
		if daemons[i] == d {
			return firstPid + i
		}
	}
	return os.Getpid()
}

func FindProcess(pid int) (*os.Process, error) { return &os.Process{Pid: pid}, nil }

// Flags returns the running process's flag.CommandLine.
func Flags() *flag.FlagSet { return *Own(&flag.CommandLine) }

// ParseFlags replaces flag.Parse.
func ParseFlags() {
	if Flags().Parse((*Own(&os.Args))[1:]) != nil {
		unknownSite.Exit(2)
	}
}

// Notify wraps signal.Notify. A daemon receives no signals.
func Notify(real func(chan<- os.Signal, ...os.Signal)) func(chan<- os.Signal, ...os.Signal) {
	if Current().daemon == nil {
		return real
	}
	return func(chan<- os.Signal, ...os.Signal) {}
}

func ReadMemStats(stats *runtime.MemStats) {
	if g := Current(); g.daemon != nil {
		Refuse(g.Scope.Test + " measures the memory of a daemon, which shares the test's heap in a simulation")
	}
	runtime.ReadMemStats(stats)
}

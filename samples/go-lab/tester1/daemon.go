// Package tester runs peers as child processes, as the labs' 2026 edition does.
// Each call between peers passes through the network in the test's process.
package tester

import (
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"io/ioutil"
	"net"
	"os"
	"os/exec"
	"path/filepath"

	"golab/labrpc"
	"golab/tester1/sockrpc"
)

// setup is what a daemon reads from its control socket.
type setup struct {
	Me                  int
	Ends                []string
	Raftstate, Snapshot []byte
}

// ready is what a daemon writes back once it accepts calls.
const ready = 1

func sockets(dir string) (toDaemon, toTester sockrpc.Socket) {
	return sockrpc.Socket(filepath.Join(dir, "daemon")), sockrpc.Socket(filepath.Join(dir, "tester"))
}

func controlSocket(dir string) string { return filepath.Join(dir, "control") }

// FstartServer starts a peer, and returns the objects whose methods can be called.
type FstartServer func(ends []*labrpc.ClientEnd, me int, persister *Persister) []interface{}

// InitDaemon serves one peer until the tester exits.
func InitDaemon(args []string, start FstartServer) error {
	if len(args) != 1 {
		return errors.New("only the tester can start this program; run `make raft1`")
	}
	control, err := net.Dial("unix", controlSocket(args[0]))
	if err != nil {
		return err
	}
	var s setup
	if err := gob.NewDecoder(control).Decode(&s); err != nil {
		return err
	}
	toDaemon, toTester := sockets(args[0])
	network, server := labrpc.MakeNetwork(), labrpc.MakeServer()
	ends := make([]*labrpc.ClientEnd, len(s.Ends))
	for i, name := range s.Ends {
		ends[i] = network.MakeEnd(name)
		ends[i].SetCall(toTester.Call)
	}
	for _, service := range start(ends, s.Me, &Persister{raftstate: s.Raftstate, snapshot: s.Snapshot}) {
		server.AddService(labrpc.MakeService(service))
	}
	if _, err := toDaemon.Serve(server.Dispatch); err != nil {
		return err
	}
	if _, err := control.Write([]byte{ready}); err != nil {
		return err
	}
	_, err = io.Copy(ioutil.Discard, control)
	return err
}

// DaemonClnt is the tester's handle on a daemon.
type DaemonClnt struct {
	sockrpc.Socket
	dir     string
	cmd     *exec.Cmd
	relay   io.Closer
	control net.Conn
	exited  chan struct{} // nil until the process has started
}

// RunDaemon starts peer me from a disk, and returns when it accepts calls.
func RunDaemon(program string, network *labrpc.Network, ends []string, me int, disk *Persister) (*DaemonClnt, error) {
	dir, err := ioutil.TempDir("", "golab")
	if err != nil {
		return nil, err
	}
	toDaemon, toTester := sockets(dir)
	dc := &DaemonClnt{Socket: toDaemon, dir: dir, cmd: exec.Command(program, dir)}
	dc.relay, err = toTester.Serve(func(end, method string, args []byte) ([]byte, bool) {
		return network.MakeEnd(end).Forward(method, args)
	})
	if err == nil {
		err = dc.start(setup{me, ends, disk.ReadRaftState(), disk.ReadSnapshot()})
	}
	if err != nil {
		dc.Kill()
		return nil, fmt.Errorf("cannot start peer %d: %w", me, err)
	}
	return dc, nil
}

func (dc *DaemonClnt) start(s setup) error {
	listener, err := net.Listen("unix", controlSocket(dc.dir))
	if err != nil {
		return err
	}
	dc.cmd.Stdout, dc.cmd.Stderr = os.Stdout, os.Stderr
	if err := dc.cmd.Start(); err != nil {
		listener.Close()
		return err
	}
	dc.exited = make(chan struct{})
	go dc.reap(listener)
	if dc.control, err = listener.Accept(); err != nil {
		return err
	}
	if err := gob.NewEncoder(dc.control).Encode(s); err != nil {
		return err
	}
	_, err = io.ReadFull(dc.control, make([]byte, 1))
	return err
}

// reap closes the listener, so that start does not wait for a daemon that has failed.
func (dc *DaemonClnt) reap(listener net.Listener) {
	_ = dc.cmd.Wait()
	listener.Close()
	close(dc.exited)
}

// Kill ends the daemon with SIGKILL, and removes its sockets.
func (dc *DaemonClnt) Kill() {
	if dc.exited != nil {
		_ = dc.cmd.Process.Kill()
		<-dc.exited
	}
	for _, socket := range []io.Closer{dc.control, dc.relay} {
		if socket != nil {
			socket.Close()
		}
	}
	os.RemoveAll(dc.dir)
}

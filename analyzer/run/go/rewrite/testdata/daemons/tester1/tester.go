package tester

import (
	"bufio"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"time"
)

var Name string

func init() { flag.StringVar(&Name, "name", "tester", "") }

// InitDaemon replies to each line on one connection.
func InitDaemon(handle func(string) any) {
	time.AfterFunc(10*time.Minute, func() {
		self, _ := os.FindProcess(os.Getpid())
		self.Kill()
	})
	flag.Parse()
	listener, _ := net.Listen("unix", os.Args[2])
	conn, _ := listener.Accept()
	for lines := bufio.NewScanner(conn); lines.Scan(); {
		fmt.Fprintln(conn, handle(lines.Text()))
	}
}

type Daemon struct {
	cmd *exec.Cmd
	net.Conn
}

func Start(program, name string) *Daemon {
	d := &Daemon{cmd: exec.Command("/absent/"+program, "-name="+name, "/absent/"+name)}
	if err := d.cmd.Start(); err != nil {
		panic(err)
	}
	for d.Conn == nil {
		d.Conn, _ = net.Dial("unix", "/absent/"+name)
	}
	return d
}

func (d *Daemon) Call(request string) string {
	fmt.Fprintln(d, request)
	reply := "no reply"
	fmt.Fscanln(d, &reply)
	return reply
}

func (d *Daemon) Kill()        { d.cmd.Process.Kill() }
func (d *Daemon) Wait() string { return fmt.Sprint(d.cmd.Wait()) }

// Groups of servers and their clients, for the tests of all services. Names follow the course's tester.

package tester

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"golab/labrpc"
)

type Tgid int

// IService receives RPCs.
type IService interface{ Kill() }

type FstartServer func(ends []*labrpc.ClientEnd, gid Tgid, me int, persister *Persister) []IService

func ServerName(gid Tgid, i int) string { return fmt.Sprintf("server-%d-%d", gid, i) }

var endCount atomic.Int64

func makeEnd(net *labrpc.Network, server string) (end *labrpc.ClientEnd, name string) {
	name = fmt.Sprint("end ", endCount.Add(1))
	end = net.MakeEnd(name)
	net.Connect(name, server)
	net.Enable(name, true)
	return end, name
}

// Clnt calls servers by their names, as in the labs since 2025.
type Clnt struct {
	mu   sync.Mutex
	net  *labrpc.Network
	ends map[string]*labrpc.ClientEnd
}

func (clnt *Clnt) End(server string) *labrpc.ClientEnd {
	clnt.mu.Lock()
	defer clnt.mu.Unlock()
	if clnt.ends[server] == nil {
		clnt.ends[server], _ = makeEnd(clnt.net, server)
	}
	return clnt.ends[server]
}

func (clnt *Clnt) Call(server, method string, args, reply interface{}) bool {
	return clnt.End(server).Call(method, args, reply)
}

type Config struct {
	t   *testing.T
	net *labrpc.Network
}

func MakeConfig(t *testing.T) *Config { return &Config{t, labrpc.MakeNetwork()} }

func (cfg *Config) Cleanup() { cfg.net.Cleanup() }

func (cfg *Config) MakeClient() *Clnt {
	return &Clnt{net: cfg.net, ends: map[string]*labrpc.ClientEnd{}}
}

type server struct {
	saved    *Persister
	endnames []string
	services []IService
}

type ServerGrp struct {
	net     *labrpc.Network
	gid     Tgid
	start   FstartServer
	servers []server
	Names   []string
}

func (cfg *Config) MakeGroupStart(gid Tgid, size int, start FstartServer) *ServerGrp {
	sg := &ServerGrp{net: cfg.net, gid: gid, start: start}
	for i := range size {
		sg.servers = append(sg.servers, server{saved: MakePersister()})
		sg.Names = append(sg.Names, ServerName(gid, i))
	}
	sg.StartServers()
	cfg.t.Cleanup(sg.Shutdown)
	return sg
}

// Ends returns a new end to each server, and the names of those ends.
func (sg *ServerGrp) Ends() (ends []*labrpc.ClientEnd, endnames []string) {
	for _, server := range sg.Names {
		end, name := makeEnd(sg.net, server)
		ends, endnames = append(ends, end), append(endnames, name)
	}
	return ends, endnames
}

func (sg *ServerGrp) StartServers() {
	for i := range sg.servers {
		ends, endnames := sg.Ends()
		sg.servers[i].endnames = endnames
		sg.servers[i].services = sg.start(ends, sg.gid, i, sg.servers[i].saved)
		server := labrpc.MakeServer()
		for _, service := range sg.servers[i].services {
			server.AddService(labrpc.MakeService(service))
		}
		sg.net.AddServer(sg.Names[i], server)
	}
}

func (sg *ServerGrp) Shutdown() {
	for i, old := range sg.servers {
		sg.Enable(old.endnames, false)
		sg.net.DeleteServer(sg.Names[i])
		sg.servers[i] = server{saved: old.saved.Copy()}
		for _, service := range old.services {
			service.Kill()
		}
	}
}

func (sg *ServerGrp) Enable(endnames []string, enabled bool) {
	for _, name := range endnames {
		sg.net.Enable(name, enabled)
	}
}

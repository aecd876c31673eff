package calls

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/rpc"
	"net/rpc/jsonrpc"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"
)

type Vote struct {
	Term, LastLogIndex int
	Token              string
}

type Ballot struct {
	Term        int
	VoteGranted bool
}

type Node struct{}

// RequestVote answers later requests sooner.
func (*Node) RequestVote(in Vote, out *Ballot) error {
	time.Sleep(time.Duration(10-in.Term) * time.Millisecond)
	*out = Ballot{in.Term, true}
	return nil
}

func (*Node) Refuse(in Vote, _ *Ballot) error { return errors.New("bad " + in.Token) }

func newServer() *rpc.Server {
	server := rpc.NewServer()
	server.Register(&Node{})
	return server
}

func listen(t *testing.T, serve func(net.Conn)) net.Conn {
	listener, _ := net.Listen("tcp", "127.0.0.1:0")
	t.Cleanup(func() { listener.Close() })
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go serve(conn)
		}
	}()
	conn, _ := net.Dial("tcp", listener.Addr().String())
	t.Cleanup(func() { conn.Close() })
	return conn
}

// call makes five calls.
func call(client *rpc.Client) {
	done := make(chan *rpc.Call, 3)
	for term := 1; term <= 3; term++ {
		client.Go("Node.RequestVote", Vote{term, 7, "secret"}, &Ballot{}, done)
	}
	client.Call("Node.Refuse", Vote{Token: "secret"}, &Ballot{})
	client.Call("Node.Missing", Vote{}, &Ballot{})
	for range 3 {
		<-done
	}
	client.Close()
}

func TestRPC(t *testing.T) {
	call(rpc.NewClient(listen(t, func(conn net.Conn) { newServer().ServeConn(conn) })))
	call(jsonrpc.NewClient(listen(t, func(conn net.Conn) { newServer().ServeCodec(jsonrpc.NewServerCodec(conn)) })))
	near, far := net.Pipe()
	go newServer().ServeConn(far)
	call(rpc.NewClient(near))
}

func TestHTTP(t *testing.T) {
	back := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/slow":
			<-r.Context().Done()
			time.Sleep(time.Millisecond)
		case "/abort":
			panic(http.ErrAbortHandler)
		case "/stream":
			w.(http.Flusher).Flush()
			time.Sleep(time.Second)
		}
		io.Copy(io.Discard, r.Body)
	}))
	defer back.Close()
	target, _ := url.Parse(back.URL)
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.Transport = back.Client().Transport
	front := httptest.NewServer(proxy)
	defer front.Close()

	post := func(server *httptest.Server, path string) {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		request, _ := http.NewRequestWithContext(ctx, "POST", server.URL+path+"?key=secret", strings.NewReader("secret"))
		if response, err := server.Client().Do(request); err == nil {
			io.Copy(io.Discard, response.Body)
			response.Body.Close()
		}
	}
	post(front, "/proxied")
	post(front, "/proxied")
	post(back, "/stream")
	post(back, "/abort")
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	request, _ := http.NewRequestWithContext(ctx, "GET", back.URL+"/slow", nil)
	httputil.DumpRequestOut(request, false) // This is no call.
	back.Client().Do(request)
}

func TestHTTP2(t *testing.T) {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		time.Sleep(time.Second)
		status, _ := strconv.Atoi(r.URL.Path[1:])
		w.WriteHeader(status)
	}))
	server.EnableHTTP2 = true
	server.StartTLS()
	defer server.Close()
	protocols := make(chan int)
	for _, path := range []string{"/200", "/201", "/202"} {
		go func() {
			response, _ := server.Client().Get(server.URL + path)
			protocols <- response.ProtoMajor
		}()
	}
	if <-protocols+<-protocols+<-protocols != 6 {
		t.Error("not HTTP/2")
	}
}

func TestDeadline(t *testing.T) {
	conn := listen(t, func(conn net.Conn) { conn.Read(make([]byte, 1)) })
	conn.SetDeadline(time.Now().Add(time.Minute))
	conn.Read(make([]byte, 1))
}

type Pinger struct{ pings int }

func (p *Pinger) Ping(int, *int) error {
	p.pings++
	return nil
}

func (p *Pinger) pingLater(other *rpc.Client) {
	time.Sleep(time.Second)
	other.Call("Pinger.Ping", 1, nil)
}

func TestService(t *testing.T) {
	start := func(p *Pinger) *rpc.Client {
		server := rpc.NewServer()
		server.Register(p)
		return rpc.NewClient(listen(t, func(conn net.Conn) { server.ServeConn(conn) }))
	}
	first := &Pinger{}
	toFirst, toSecond := start(first), start(&Pinger{})
	go first.pingLater(toSecond)
	go toSecond.Call("Pinger.Ping", 1, nil)
	toFirst.Call("Pinger.Ping", 1, nil)
	time.Sleep(2 * time.Second)
}

package main

import (
	"fmt"
	"strings"
	"testing"
)

const netRPCProgram = `package main
import ("errors"; "net"; "net/rpc")
type Login struct{ Password string }
type Auth struct{}
func (*Auth) Check(in *Login, out *Login) error { out.Password = in.Password + "2"; return nil }
func (*Auth) Refuse(in *Login, out *Login) error { return errors.New("bad " + in.Password) }
func main() {
	near, far := net.Pipe()
	rpc.Register(&Auth{})
	go rpc.ServeConn(far)
	client, out := rpc.NewClient(near), Login{}
	client.Call("Auth.Check", &Login{"secret"}, &out)
	println(out.Password, client.Call("Auth.Refuse", &out, &out).Error())
}`

func TestNetRPCValuesAreRecordedInLabsOrOnRequest(t *testing.T) {
	skipIfShort(t)
	for _, c := range []struct {
		isLab     bool
		setting   string
		hasValues bool
	}{{false, "", false}, {false, "true", true}, {true, "", true}, {true, "false", false}} {
		files := map[string]string{"go.mod": "module m\ngo 1.15\n", "m.go": netRPCProgram}
		if c.isLab {
			files["labrpc/labrpc.go"] = "package labrpc\n"
		}
		f := &fixture{t: t, dir: writeSources(t, t.TempDir(), files), out: t.TempDir()}
		if c.setting != "" {
			f.options.overrides = map[string]string{rpcValuesKey: c.setting}
		}
		f.options.patterns = []string{"."} // Like MapReduce, it does not import labrpc.
		f.rewrite()
		events := f.sameOutput()
		expectEvents(t, events, 8, traceEvent{"topic": "rpc"})
		if !c.hasValues {
			expectEvents(t, events, 4, traceEvent{"args": "method:Auth.Refuse"})
			if text := fmt.Sprint(events); strings.Contains(text, "secret") {
				t.Errorf("%+v: a value was recorded: %s", c, text)
			}
			continue
		}
		expectEvents(t, events, 1, traceEvent{"args": "method:Auth.Check,request:Password:secret", "src": "m.go:5"})
		expectEvents(t, events, 1, traceEvent{"args": "method:Auth.Check,reply:Password:secret2", "src": "m.go:12"})
		expectEvents(t, events, 1, traceEvent{"args": "method:Auth.Refuse,error:bad secret2"})
	}
}

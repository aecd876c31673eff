package rt

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"net/rpc"
	"net/url"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

func TestErrorsAndAddressesKeepTheirText(t *testing.T) {
	address := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 7001}
	refused := &net.OpError{Op: "dial", Net: "tcp", Addr: address, Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
	_, notANumber := strconv.Atoi("x")
	for _, value := range []interface{}{
		context.DeadlineExceeded, context.Canceled, os.ErrDeadlineExceeded, net.ErrClosed, syscall.ENOENT, refused,
		&url.Error{Op: "Get", URL: "/a", Err: refused}, &os.PathError{Op: "open", Path: "a", Err: syscall.ENOENT},
		notANumber, rpc.ServerError("busy"), errors.Join(io.EOF, refused), json.Unmarshal([]byte("1"), new(string)),
		address, address.IP, &net.UnixAddr{Name: "/tmp/s"}, netip.MustParseAddrPort("10.0.0.1:80"), netip.IPv6Unspecified(),
	} {
		want := fmt.Sprint(value)
		for _, isThorough := range []bool{true, false} {
			if got := formatLine("%v %s", []interface{}{value, logged{value}}, isThorough); got != want+" {"+want+"}" {
				t.Errorf("got %s, expected %s", got, want)
			}
		}
		if got := attributeValue(value, printsText); got != want {
			t.Errorf("got the attribute %v, expected %s", got, want)
		}
	}
}

type countedError struct{ calls *int }

func (e countedError) Error() string {
	*e.calls++
	return "called"
}

func TestAnErrorOfTheLibraryDoesNotCallTheOneInside(t *testing.T) {
	calls := 0
	err := &os.PathError{Op: "open", Path: "a", Err: countedError{&calls}}
	if got := formatLine("%v", []interface{}{err}, true); got != "open a: <rt.countedError>" {
		t.Errorf("got %s", got)
	}
	if got := attributeValue(err, printsText).(string); !strings.HasSuffix(got, notRead) {
		t.Errorf("got the attribute %s", got)
	}
	if calls != 0 {
		t.Errorf("the method was called %d times", calls)
	}
}

package exported

// void callNow(void);
// void callFromThread(int seconds);
import "C"

var calls = make(chan bool, 1)

//export callback
func callback() { calls <- true }

func callNow()                   { C.callNow() }
func callFromThread(seconds int) { C.callFromThread(C.int(seconds)) }

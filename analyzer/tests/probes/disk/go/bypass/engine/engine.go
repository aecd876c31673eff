// Package engine stands for a dependency that is written in C.
package engine

// #include <unistd.h>
import "C"

func WorkingDirectory() string {
	var buffer [4096]C.char
	return C.GoString(C.getcwd(&buffer[0], C.size_t(len(buffer))))
}

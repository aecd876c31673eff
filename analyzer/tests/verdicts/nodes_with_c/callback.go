package a

// void save_after_callback(const char *path);
import "C"

//export callback
func callback() { Compute() }

// SaveAfterCallback creates a file once C has called Go, and that has called C again.
func SaveAfterCallback(path, _ string) { C.save_after_callback(C.CString(path)) }

// Adds a hook to package testing, so that the trace gets the message of every t.Error and t.Fatal. Without it, failures
// that uninstrumented libraries such as testify report would have no message.

package main

import (
	"os"
	"path/filepath"
	"regexp"
)

var failureMessage = regexp.MustCompile(`(?m)^(func \(c \*common\) (Error|Fatal)f?\(.*\n(?:.*\n)?\tc\.log\()(fmt\.Sprint\w+\([^()]*\))`)

// Fail and FailNow have no message.
var bareFailure = regexp.MustCompile(`(?m)^func \(c \*common\) Fail\(\) \{`)

const failureHook = `
//go:linkname peerscopeOnFailure peerscope.onFailure
var peerscopeOnFailure func(message string, isFatal bool)

func peerscopeFailure(method, message string) string {
	if peerscopeOnFailure != nil {
		peerscopeOnFailure(message, method == "Fatal")
	}
	return message
}
`

var packageClause = regexp.MustCompile(`(?m)^package testing\b`)

// testingSource returns package testing's main file, with the edits that it has in files.
func testingSource(goroot string, files map[string][]byte) (path string, source []byte) {
	path = filepath.Join(goroot, "src/testing/testing.go")
	if source = files[path]; source == nil {
		source, _ = os.ReadFile(path)
	}
	return path, source
}

// hookFailures adds package testing's main file with the hook to files. The lines keep their numbers.
func hookFailures(goroot string, files map[string][]byte) {
	path, source := testingSource(goroot, files)
	if failureMessage.Match(source) {
		source = failureMessage.ReplaceAll(source, []byte(`${1}peerscopeFailure("$2", $3)`))
		source = bareFailure.ReplaceAll(source, []byte(`$0 peerscopeFailure("Fail", "");`))
		files[path] = append(packageClause.ReplaceAll(source, []byte(`$0; import _ "unsafe"`)), failureHook...)
	}
}

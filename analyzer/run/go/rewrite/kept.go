// Reads the user's source. A search that has begun before an edit passes the earlier files as an overlay.

package main

import (
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
)

// kept is that overlay. An empty replacement stands for a file that did not exist.
var kept struct {
	path    string
	Replace map[string]string
}

func loadKept(path string) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	kept.path = path
	return json.Unmarshal(text, &kept)
}

// sourcePath returns the file that has the contents of path.
func sourcePath(path string) string {
	if replacement, ok := kept.Replace[path]; ok {
		return replacement
	}
	return path
}

func readSource(path string) ([]byte, error) {
	return os.ReadFile(sourcePath(path))
}

func parseSource(path string, mode parser.Mode) (*ast.File, error) {
	return parser.ParseFile(token.NewFileSet(), sourcePath(path), nil, mode)
}

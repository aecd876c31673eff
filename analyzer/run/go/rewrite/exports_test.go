package main

import (
	"path/filepath"
	"testing"
)

func TestExportsAreKeptOnlyWhileTheyCannotHaveChanged(t *testing.T) {
	dir := writeSources(t, t.TempDir(), map[string]string{
		"go.mod":     "module m\ngo 1.21\nrequire lib.test/lib v1.0.0\nreplace lib.test/lib => ./lib\n",
		"lib/go.mod": "module lib.test/lib\n",
	})
	p, err := findProject(dir)
	if err != nil {
		t.Fatal(err)
	}
	p.out = t.TempDir()
	imports := []string{"errors", "lib.test/lib"}
	list := func() []*listing {
		packages, err := p.listExports(imports)
		if err != nil {
			t.Fatal(err)
		}
		return packages
	}
	packages := list()
	if !p.areUnchanged(packages) {
		t.Error("the standard library and a missing package are listed again")
	}
	packages[len(packages)-2].Export = filepath.Join(dir, "trimmed")
	if p.areUnchanged(packages) {
		t.Error("a file that has left the build cache is used")
	}
	previous := ""
	for _, source := range []string{"package lib", "package lib; const Added = 1"} {
		writeSources(t, dir, map[string]string{"lib/lib.go": source})
		packages = list()
		export := packages[len(packages)-1].Export
		if export == previous {
			t.Errorf("%q has stale export data", source)
		}
		previous = export
	}
	key := p.exportsKey(imports)
	if key == p.exportsKey(imports[:1]) {
		t.Error("the key ignores the imports")
	}
	if writeSources(t, dir, map[string]string{"go.mod": "module m\ngo 1.21\n"}); key == p.exportsKey(imports) {
		t.Error("the key ignores go.mod")
	}
}

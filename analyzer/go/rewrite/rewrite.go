// Rewriting of all packages, with a fallback for each one whose rewritten form does not compile.

package main

import (
	"fmt"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
)

var testMainDeclaration = regexp.MustCompile(`(?m)^func\s+TestMain\s*\(`)

type rewriter struct {
	*loader
	original, rewritten *view
	files               map[string][]byte
	visited             map[*listing]bool
	traced              map[string]bool
	mapping             []string
}

func rewriteAll(l *loader) *rewriter {
	r := &rewriter{loader: l, files: map[string][]byte{}, visited: map[*listing]bool{}, traced: map[string]bool{}}
	r.original, r.rewritten = l.newView(nil, nil), l.newView(r.files, nil)
	for _, pkg := range l.packages {
		r.visit(pkg)
	}
	for _, pkg := range l.packages {
		r.rewriteUnit(unit{pkg, pkg.ImportPath + "_test", pkg.XTestGoFiles}, l.newView(nil, pkg), l.newView(r.files, pkg))
	}
	return r
}

func (r *rewriter) visit(pkg *listing) {
	if pkg == nil || r.visited[pkg] {
		return
	}
	r.visited[pkg] = true
	for _, path := range concat(pkg.Imports, pkg.TestImports) {
		r.visit(r.resolve(path, pkg.Dir))
	}
	rewrite := func(names ...string) bool {
		return r.rewriteUnit(unit{pkg, pkg.ImportPath, names}, r.original, r.rewritten)
	}
	switch {
	case rewrite(concat(pkg.GoFiles, pkg.CgoFiles, pkg.TestGoFiles)...):
	case len(pkg.TestGoFiles) > 0 && rewrite(concat(pkg.GoFiles, pkg.CgoFiles)...):
	case pkg.Name == "main":
		// The directory may hold several programs of one file each.
		for _, name := range pkg.GoFiles {
			rewrite(name)
		}
	}
}

// rewriteUnit reports whether the original files type-check.
func (r *rewriter) rewriteUnit(u unit, original, rewritten *view) bool {
	if len(u.names) == 0 {
		return true
	}
	p, err := original.check(u, newInfo())
	if p == nil {
		return false // The compiler reports the syntax error.
	}
	untraced := func(cause error) {
		p.Gap(p.Files[len(p.Files)-1].AST.Package, fmt.Sprintf("package %s is not traced, because it does not type-check (%v); if it needs build tags, set them in GOFLAGS", p.Path, cause))
	}
	if err != nil {
		// The language version is left alone, so the compiler reports the user's errors unchanged.
		untraced(err)
		last := p.Files[len(p.Files)-1]
		r.files[last.Path], _ = last.render(true)
		return false
	}
	general := func() {
		r.traced[p.Path] = !p.Quiet
		instrument(p, func(other *types.Package) bool { return other != nil && r.traced[other.Path()] })
		addTestMain(p, u.pkg)
	}
	gap := func(what string) {
		p.Gap(token.NoPos, fmt.Sprintf("package %s runs without %s, because its rewritten form does not compile (%v); simplify that statement or report it as a Peerscope bug", p.Path, what, err))
	}
	for _, edit := range []func(){
		func() {
			if packageHook != nil {
				packageHook(p)
			}
			general()
		},
		func() { gap("lab events"); general() },
		func() { gap("lock, channel and lab events"); p.Quiet = true; general() },
		func() { gap("tracing") },
		func() {},
	} {
		if err = r.attempt(p, u, rewritten, edit); err == nil {
			break
		}
	}
	r.mapping = append(r.mapping, p.mapping...)
	return true
}

// attempt edits the original files and type-checks the result.
func (r *rewriter) attempt(p *Package, u unit, rewritten *view, edit func()) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = fmt.Errorf("internal error: %v", value)
		}
	}()
	p.mapping = nil
	for _, f := range p.Files {
		f.edits, f.appended = nil, nil
	}
	edit()
	for _, f := range p.Files {
		if r.files[f.Path], err = f.render(r.language >= 21); err != nil {
			return err
		}
	}
	_, err = rewritten.check(u, &types.Info{})
	return err
}

// addTestMain gives a test binary without a TestMain one that records the end of the process.
func addTestMain(p *Package, pkg *listing) {
	tests := concat(pkg.TestGoFiles, pkg.XTestGoFiles)
	for _, f := range p.Files {
		if !f.isTest() || filepath.Base(f.Path) != tests[0] {
			continue
		}
		for _, name := range concat(tests, pkg.GoFiles, pkg.IgnoredGoFiles) {
			if src, err := os.ReadFile(filepath.Join(pkg.Dir, name)); err != nil || testMainDeclaration.Match(src) {
				return
			}
		}
		f.Insert(f.AST.Name.End(), `; import _pstesting "testing"`)
		f.Append("func TestMain(m *_pstesting.M) { defer _ps.Main(); _ps.TestsRan(m.Run()) }")
	}
}

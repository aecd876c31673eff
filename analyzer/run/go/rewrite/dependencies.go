// Adds preemption points to the dependencies of a simulated project, so that a search can find a race inside one.
//
// A dependency records nothing and takes no step. Without a plan, it therefore runs as if it had no points.

package main

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const dependenciesKey = "dependencies"

var maySynchronize = regexp.MustCompile(`<-|"sync|"context"|Lock\(`)

// chooseDependencies returns the packages that get points: those outside the module cache, and those of the modules
// that the settings name. The latter move to a link, because Go refuses an overlay of a file in that cache.
func (l *loader) chooseDependencies() (chosen []*listing, err error) {
	if !l.simulated {
		return nil, nil
	}
	cache, link := filepath.Clean(l.env.GOMODCACHE), filepath.Join(l.gopath(), fmt.Sprintf("modules-%x/pkg/mod", hashText(l.env.GOMODCACHE)))
	isUsed := map[string]bool{}
	l.links = map[string]string{}
	for _, pkg := range l.dependencies {
		if pkg.Module == nil || l.local[pkg.ImportPath] != nil {
			continue
		}
		isUsed[pkg.Module.Path] = true
		if rest, isCached := strings.CutPrefix(pkg.Dir, cache+"/"); isCached {
			if !listed(l.overrides[dependenciesKey], pkg.Module.Path) {
				continue
			}
			pkg.Dir = filepath.Join(link, rest)
			l.links[pkg.Module.Path] = link + strings.TrimPrefix(pkg.Module.Dir, cache)
		} else if pkg.Module.Dir != "" && !l.isInTree(pkg.Module.Dir) && !slices.Contains(l.replaced, pkg.Module.Dir) {
			l.replaced = append(l.replaced, pkg.Module.Dir)
		}
		if pkg.Export != "" && len(pkg.CgoFiles) == 0 {
			chosen = append(chosen, pkg)
		}
	}
	for _, name := range strings.Fields(l.overrides[dependenciesKey]) {
		if !isUsed[name] {
			return nil, fmt.Errorf("peerscope.toml: `%s` under [go] names %q, which this project does not import; expected the path of a module, as in go.mod", dependenciesKey, name)
		}
	}
	if len(l.links) > 0 {
		os.MkdirAll(filepath.Dir(link), 0o700)
		if err := os.Symlink(cache, link); err != nil && !os.IsExist(err) {
			return nil, err
		}
	}
	return chosen, nil
}

// isInTree reports whether the fingerprint of the project's own trees covers a directory.
func (p *project) isInTree(dir string) bool {
	for _, tree := range p.trees {
		if rest, ok := strings.CutPrefix(dir+"/", tree); ok && rest[0] == '/' && !hiddenDirectory.MatchString(rest) {
			return true
		}
	}
	return false
}

// linkModules returns the text of a go.mod in which the linked modules are replaced by their links.
func (p *project) linkModules(goMod string, files map[string][]byte) ([]byte, error) {
	args := []string{"mod", "edit", "-print"}
	for module, dir := range p.links {
		args = append(args, "-replace="+module+"="+dir)
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err != nil {
			files[filepath.Join(dir, "go.mod")] = []byte("module " + module + "\n")
		}
	}
	return goCommand(p.dir, append(args, sourcePath(goMod))...)
}

// pointedPackage is the result for one package, which is kept because a vendor directory is large and seldom changes.
type pointedPackage struct {
	Key     string
	Files   map[string][]byte
	Problem string
}

func (r *rewriter) addPointsTo(dependencies []*listing) error {
	// A dependency may import a package of the project. It must then see the same types as its other imports do.
	l := *r.loader
	l.local, l.dependents = map[string]*listing{runtimePath: r.local[runtimePath]}, nil
	view, self := l.newView(map[string][]byte{}, nil), executableStamp()
	for _, pkg := range dependencies {
		sum, isWorthwhile := sha256.New(), false
		fmt.Fprintln(sum, self, r.base, pkg.Dir, pkg.Export)
		for _, name := range pkg.GoFiles {
			source, _ := readSource(filepath.Join(pkg.Dir, name))
			sum.Write(source)
			isWorthwhile = isWorthwhile || maySynchronize.Match(source)
		}
		if !isWorthwhile {
			continue
		}
		var result pointedPackage
		key, path := fmt.Sprintf("%x", sum.Sum(nil)), filepath.Join(r.out, fmt.Sprintf("dependencies/%x.json", hashText(pkg.ImportPath)))
		if kept, _ := os.ReadFile(path); json.Unmarshal(kept, &result) != nil || result.Key != key {
			result = pointedPackage{Key: key}
			var err error
			if result.Files, err = view.withPoints(pkg); err != nil {
				result.Files, result.Problem = nil, err.Error()
			}
			text, _ := json.Marshal(result)
			if err := writeIfChanged(path, text); err != nil {
				return err
			}
		}
		if result.Problem != "" {
			const gap = "preemptions inside package %s, because its rewritten form does not compile (%s); report it as a Peerscope bug"
			r.gaps = append(r.gaps, fmt.Sprintf(gap, pkg.ImportPath, result.Problem))
		}
		for path, content := range result.Files {
			r.files[path] = content
		}
	}
	return nil
}

// withPoints returns the files of a package that have gained a point.
func (v *view) withPoints(pkg *listing) (files map[string][]byte, err error) {
	u := unit{pkg, pkg.ImportPath, pkg.GoFiles}
	p, err := v.check(u, newInfo())
	if err != nil {
		return nil, err
	}
	files = map[string][]byte{}
	for _, f := range p.Files {
		if _, inCache, ok := strings.Cut(f.Path, "/pkg/mod/"); ok && v.links[pkg.Module.Path] != "" {
			f.relative = inCache
		}
		in := &instrumenter{File: f, pkg: p, isDependency: true, handled: map[ast.Node]bool{}}
		ast.Inspect(f.AST, in.visitDependency)
		if content, err := f.render(pkg.language()); err != nil {
			return nil, err
		} else if content != nil {
			files[f.Path], v.replaced[f.Path] = content, content
		}
	}
	if len(files) > 0 {
		_, err = v.check(u, &types.Info{})
	}
	return files, err
}

func (in *instrumenter) visitDependency(node ast.Node) bool {
	switch n := node.(type) {
	case nil:
		in.stack = in.stack[:len(in.stack)-1]
		return true
	case *ast.FuncDecl:
		// The linker limits the depth of the calls in such a function.
		if n.Doc != nil && strings.Contains(in.Text(n.Doc), "//go:nosplit") {
			return false
		}
	case *ast.SendStmt:
		// The compiler reads the channel of `p.ch <- p.open()` last, unless it is an argument.
		if _, isCall := stripParens(n.Value).(*ast.CallExpr); isCall && in.pkg.Info.Types[n.Value].Value == nil {
			in.Wrap(n.Value, in.resultPoint(n.Pos(), "send"), ")")
		} else {
			in.Wrap(n.Chan, in.operandPoint(n.Pos(), "channel", "send"), ")")
		}
	case *ast.UnaryExpr:
		if n.Op == token.ARROW {
			in.Wrap(n.X, in.operandPoint(n.Pos(), "channel", "receive"), ")")
		}
	case *ast.CallExpr:
		name := ""
		switch callee := in.callee(n).(type) {
		case *types.Func:
			name = callee.FullName()
		case *types.Builtin:
			if callee.Name() == "close" && !in.isDeferred() {
				in.Wrap(n.Args[0], in.operandPoint(n.Pos(), "channel", "close"), ")")
			}
		}
		in.preemptionPoint(n, name)
	}
	in.stack = append(in.stack, node)
	return true
}

// dependencyPoint returns the kind of point before a method that the project's own code would record, if it has one.
func dependencyPoint(function string) string {
	switch {
	case listed("(*sync.Mutex).Lock (*sync.Mutex).TryLock (*sync.RWMutex).Lock (*sync.RWMutex).TryLock (*sync.RWMutex).RLock (*sync.RWMutex).TryRLock (sync.Locker).Lock", function):
		return "lock"
	case strings.HasPrefix(function, "(*sync.Cond).") || strings.HasPrefix(function, "(*sync.WaitGroup).") || function == "(*sync.Once).Do":
		return "sync"
	}
	return ""
}

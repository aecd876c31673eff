// Supplies the package and the build tag with which a test runs scenarios on nodes. An overlay sets the tag in each file,
// and redirects the import to the runtime, so neither go.mod nor the user's own -tags are involved.

package main

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/types"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

var (
	// `go mod tidy` and `go mod vendor` ignore a missing package only if its path has no domain.
	nodesImport    = regexp.MustCompile(`(?m)((?:^|import\s*\(|";)\s*(?:import\s+)?)([\w.]+[ \t]+)?"peerscope(?:\.local)?/nodes"`)
	constraintLine = regexp.MustCompile(`(?m)^(//go:build|// \+build) .*`)
	nodesTag       = regexp.MustCompile(`\bpeerscope\b`)
	generatedLine  = regexp.MustCompile(`(?m)^// Code generated .* DO NOT EDIT\.\r?$`)
)

// withNodes returns a file as it is compiled for scenarios. The tag gc is always set.
func withNodes(src string) string {
	src = constraintLine.ReplaceAllStringFunc(src, func(line string) string { return nodesTag.ReplaceAllString(line, "gc") })
	return nodesImport.ReplaceAllStringFunc(src, func(line string) string {
		parts := nodesImport.FindStringSubmatch(line)
		if parts[2] == "" {
			parts[2] = "nodes "
		}
		return parts[1] + parts[2] + strconv.Quote(runtimePath)
	})
}

// supplyNodes makes all later reads of the source see those files, if the project has such a test. That holds on
// every system: where nodes cannot run, the test must be refused, and not be missing.
func (p *project) supplyNodes() error {
	if !p.simulated {
		return nil
	}
	edited := map[string]string{}
	eachSource(p.trees, func(path string, content []byte) {
		if src := string(content); filepath.Ext(path) == ".go" && strings.Contains(src, "peerscope") && withNodes(src) != src {
			edited[path], p.hasNodes = withNodes(src), p.hasNodes || nodesImport.MatchString(src)
		}
	})
	if !p.hasNodes {
		return nil
	} else if kept.Replace == nil {
		kept.Replace = map[string]string{}
	}
	for path, src := range edited {
		kept.Replace[path] = filepath.Join(p.out, "_nodes", strings.TrimPrefix(path, p.root))
		if err := writeIfChanged(kept.Replace[path], []byte(src)); err != nil {
			return err
		}
	}
	kept.path = filepath.Join(p.out, "nodes.json")
	overlay, _ := json.Marshal(kept)
	return writeIfChanged(kept.path, overlay)
}

// findNodePackages returns the packages that a test with nodes links.
func (l *loader) findNodePackages() (all []*listing) {
	for _, pkg := range l.packages {
		linked := l.linked([]*listing{pkg}, concat(pkg.Imports, pkg.TestImports, pkg.XTestImports), pkg.Dir)
		if l.hasNodes && slices.Contains(linked, l.local[runtimePath]) {
			all = append(all, linked...)
		}
	}
	return all
}

// isSharedFile reports whether all nodes share the variables of a file. Generated code registers its own with a library.
func (r *rewriter) isSharedFile(path string) bool {
	isShared, isKnown := r.sharedFiles[path]
	if !isKnown {
		src, _ := readSource(path)
		isShared = strings.HasSuffix(path, "_test.go") || generatedLine.Match(src)
		r.sharedFiles[path] = isShared
	}
	return isShared
}

// isSharedByNodes is also true of an exported error, which a dependency may return.
func (r *rewriter) isSharedByNodes(p *Package, v *types.Var) bool {
	_, isTraced := r.traced[v.Pkg().Path()]
	isTraced = isTraced && r.untraced[r.local[v.Pkg().Path()]] == ""
	return !isTraced || r.isSharedFile(p.Fset.PositionFor(v.Pos(), false).Filename) || ast.IsExported(v.Name()) && v.Type().String() == "error"
}

// linkedVariables returns the variables of nodes that `-ldflags -X` can set: strings with a constant initializer, or none.
func (r *rewriter) linkedVariables(p *Package) (linked []*types.Var) {
	if !p.inNodes {
		return nil
	}
	isComputed := map[*types.Var]bool{}
	for _, initializer := range p.Info.InitOrder {
		for _, v := range initializer.Lhs {
			isComputed[v] = p.Info.Types[initializer.Rhs].Value == nil
		}
	}
	for _, name := range p.Types.Scope().Names() {
		v, isVariable := p.Types.Scope().Lookup(name).(*types.Var)
		if !isVariable || !types.Identical(v.Type(), types.Typ[types.String]) {
			continue
		}
		if !isComputed[v] && !r.isDeclaredByCgo(v) && !r.isSharedByNodes(p, v) {
			linked = append(linked, v)
		}
	}
	return linked
}

// restoreLinked returns the names of functions that give a node the values with which the process has started.
func restoreLinked(p *Package, linked []*types.Var) (steps []string) {
	first := p.Files[0]
	for i, v := range linked {
		// Go initializes the copy before any other variable that depends on the original, and so before that can change.
		first.Insert(first.afterImports(), fmt.Sprintf("; var _psLinked%d = %s", i, v.Name()))
		step := fmt.Sprint("_psRestore", i)
		first.Append(fmt.Sprintf("func %s() { *_ps.Own(&%s) = _psLinked%d }", step, v.Name(), i))
		steps = append(steps, step)
	}
	return steps
}

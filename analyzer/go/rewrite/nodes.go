// Supplies the package and the build tag with which a test runs scenarios on nodes. An overlay sets the tag in each file,
// and redirects the import to the runtime, so neither go.mod nor the user's own -tags are involved.

package main

import (
	"encoding/json"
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
	nodesImport    = regexp.MustCompile(`(?m)^(\s*(?:import\s+)?)([\w.]+[ \t]+)?"peerscope(?:\.local)?/nodes"`)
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

// supplyNodes makes all later reads of the source see those files, if the project has such a test.
func (p *project) supplyNodes() error {
	if !p.simulated || p.env.GOOS != "linux" {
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

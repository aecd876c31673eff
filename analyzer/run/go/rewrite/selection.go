// Limits the rewriting to the packages that a command tests, and those that they import.

package main

import "strings"

// selectPackages returns those of all that the patterns need. A package that is only imported loses its tests.
func (p *project) selectPackages(all []*listing) []*listing {
	// The settings may name any package.
	if len(p.patterns) == 0 || len(p.overrides) > 0 || p.isGopath {
		return all
	}
	needed, err := goList(p.dir, concat([]string{"-json=ImportPath,Name", "-deps", "-test", "--"}, p.patterns)...)
	if err != nil {
		return all // The user's command reports that.
	}
	isNeeded := map[string]bool{}
	for _, pkg := range needed {
		// A lab's tests also need its daemons, which they do not import.
		if pkg.Name == "labrpc" || pkg.ImportPath == "command-line-arguments" {
			return all
		}
		path, _, _ := strings.Cut(pkg.ImportPath, " [")
		isNeeded[path] = true
	}
	var selected []*listing
	for _, pkg := range all {
		if isNeeded[pkg.ImportPath+".test"] {
			selected = append(selected, pkg)
		} else if isNeeded[pkg.ImportPath] {
			library := *pkg
			library.TestGoFiles, library.XTestGoFiles, library.TestImports, library.XTestImports = nil, nil, nil, nil
			selected = append(selected, &library)
		}
	}
	return selected
}

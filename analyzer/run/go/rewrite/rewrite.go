// Rewrites all packages of the project, dependencies first. If a rewritten package does not type-check, it is tried
// again with less instrumentation, and finally with none. The report then names what is missing as a coverage gap.

package main

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"path/filepath"
	"regexp"
	"slices"
)

var testMainDeclaration = regexp.MustCompile(`(?m)^func\s+TestMain\s*\(`)

type rewriter struct {
	*loader
	original, rewritten *view
	files               map[string][]byte
	visited             map[*listing]bool
	traced              map[string]bool
	untraced            map[*listing]string // The cause.
	mapping             []string
	withScenarios       []*listing
	daemons             []daemonProgram
	nodePackages        []*listing
	sharedFiles         map[string]bool
	statements          statementTable
	enumerations        *enumerations
	hasUnknownNetwork   bool
	hostedPackages      map[*Package]bool
	printErrors         map[askedLine]error // Nil for a line that prints.
	gaps                []string            // Those that no trace has. The stamp keeps them.
}

func rewriteAll(l *loader) *rewriter {
	r := &rewriter{loader: l, files: map[string][]byte{}, visited: map[*listing]bool{}, traced: map[string]bool{}, untraced: map[*listing]string{}}
	r.original, r.rewritten = l.newView(nil, nil), l.newView(r.files, nil)
	r.daemons, r.enumerations = l.findDaemons(), newEnumerations()
	r.hostedPackages, r.printErrors = map[*Package]bool{}, map[askedLine]error{}
	r.nodePackages, r.sharedFiles = l.findNodePackages(), map[string]bool{}
	for _, pkg := range l.packages {
		r.visit(pkg)
	}
	for _, pkg := range l.packages {
		r.rewriteUnit(unit{pkg, pkg.ImportPath + "_test", pkg.XTestGoFiles}, l.newView(nil, pkg), l.newView(r.files, pkg))
	}
	r.nameConstants()
	r.addDaemons()
	r.reportMissingScenarios()
	return r
}

func (r *rewriter) visit(pkg *listing) {
	if pkg == nil || r.visited[pkg] || pkg.ImportPath == runtimePath {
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
	if err != nil {
		r.leaveUntraced(p, u, fmt.Sprintf("package %s is not traced, because it does not type-check (%v); if it needs build tags, set them in GOFLAGS", p.Path, err))
		return false
	}
	p.Simulated, p.testPositions = r.simulated, map[string]int{}
	p.inNodes = slices.Contains(r.nodePackages, u.pkg) && r.hostedName(u) == ""
	p.rpcValues = r.recordsRPCValues()
	if p.rpcValues || r.detailed {
		p.constants = r.enumerations.read(p)
	}
	for i, name := range testNames(u.pkg) {
		p.testPositions[name] = i
	}
	general := func() {
		r.traced[p.Path] = !p.Quiet
		instrument(p, func(other *types.Package) bool { return other != nil && r.traced[other.Path()] })
		addTestMain(p, u.pkg)
		if p.Simulated && p.Name == "labrpc" {
			p.Files[0].Append("func init() { _ps.GiveEachTestADay() }")
		}
		r.host(p, u)
		r.addPrints(p)
	}
	without := func(what string) string {
		return fmt.Sprintf("package %s runs without %s, because its rewritten form does not compile (%v); simplify that statement or report it as a Peerscope bug", p.Path, what, err)
	}
	gap := func(what string) { p.Gap(token.NoPos, without(what)) }
	complete := func() {
		if packageHook != nil {
			packageHook(p)
		}
		general()
	}
	if r.detailed && r.attemptValues(p, u, rewritten, complete) {
		return true
	}
	for _, edit := range []func(){
		complete,
		func() { gap("lab events"); general() },
		func() { gap("lock, channel and lab events"); p.Quiet = true; general() },
	} {
		if err = r.attempt(p, u, rewritten, edit); err == nil {
			r.mapping = append(r.mapping, p.mapping...)
			r.hasUnknownNetwork = r.hasUnknownNetwork || p.isUnknownNetwork
			if p.hasScenarios {
				r.withScenarios = append(r.withScenarios, u.pkg)
			}
			return true
		}
	}
	r.leaveUntraced(p, u, without("tracing"))
	return true
}

// maxLeftOut bounds the attempts for one package, each of which type-checks it.
const maxLeftOut = 16

// attemptValues makes a package record its statements and values, after the other edits. Without that, a story ends
// where it enters the package. A function whose detailed form does not compile is therefore left out alone.
func (r *rewriter) attemptValues(p *Package, u unit, rewritten *view, edit func()) bool {
	const notice = "the values of %s are not recorded, because its rewritten form does not compile (%v)"
	known, leftOut := r.statements, map[ast.Node]bool{}
	var notices []string
	for {
		err := r.attempt(p, u, rewritten, func() {
			if edit(); !p.Quiet {
				recordValues(p, &r.statements, leftOut, func(other *types.Package) bool { return other != nil && r.traced[other.Path()] })
			}
		})
		if err == nil {
			r.gaps = append(r.gaps, notices...)
			return true
		}
		r.statements = known
		fn := functionAt(p, err)
		if fn == nil || leftOut[fn.node] || len(leftOut) == maxLeftOut {
			r.gaps = append(r.gaps, fmt.Sprintf(notice, "package "+p.Path, err))
			return false
		}
		leftOut[fn.node] = true
		notices = append(notices, fmt.Sprintf(notice, "function "+fn.name, err))
	}
}

// leaveUntraced keeps the unit's files as they are, so the compiler reports the user's errors unchanged, and adds one
// that records the cause.
func (r *rewriter) leaveUntraced(p *Package, u unit, cause string) {
	name := "peerscope_untraced"
	for _, f := range p.Files {
		delete(r.files, f.Path)
	}
	if p.Files[len(p.Files)-1].isTest() {
		name += "_" + p.Name + "_test"
	}
	r.traced[p.Path], r.untraced[u.pkg] = false, cause
	r.dropPrints(p, cause)
	r.files[filepath.Join(p.Dir, name+".go")] = []byte(fmt.Sprintf("package %s\n\nimport _ps %q\n\nfunc init() { _ps.Gap(nil, %q) }\n", p.Name, runtimePath, cause))
}

// attempt edits the original files and type-checks the result.
func (r *rewriter) attempt(p *Package, u unit, rewritten *view, edit func()) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = fmt.Errorf("internal error: %v", value)
		}
	}()
	p.mapping, p.hasScenarios = nil, false
	for _, f := range p.Files {
		f.edits, f.appended, f.copies = nil, nil, nil
	}
	edit()
	for _, f := range p.Files {
		for _, appendCopy := range f.copies {
			appendCopy()
		}
	}
	// Every package imports the runtime, so that waiting for it delays the initialization of all alike.
	setRoot := fmt.Sprintf("_ps.SetRoot(%q, %q)", r.root+"/", r.base)
	p.Files[0].Append("func init() { " + setRoot + " }")
	for _, f := range p.Files {
		if p.Simulated {
			f.beforeVariables(setRoot) // The initializer of a variable can make a choice.
		}
		if r.files[f.Path], err = f.render(u.pkg.language()); err != nil {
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
			if src, err := readSource(filepath.Join(pkg.Dir, name)); err != nil || testMainDeclaration.Match(src) {
				return
			}
		}
		f.Insert(f.AST.Name.End(), `; import _pstesting "testing"`)
		f.Append("func TestMain(m *_pstesting.M) { defer _ps.Main(); _ps.TestsRan(m.Run()) }")
	}
}

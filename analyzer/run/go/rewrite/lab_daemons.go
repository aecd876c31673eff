// Lets a simulation run the peers of the 2026 edition of the 6.5840 labs inside the test's process. That edition starts
// each peer as a child process, called a daemon, and a simulation cannot control other processes.
//
// Each test binary gets a copy of the daemons' main functions. The packages that a daemon links are "hosted": their
// calls for processes and Unix sockets go to the runtime, and each daemon has its own package-level variables.

package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/types"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// daemonProgram is a main package of one file that calls the tester's InitDaemon.
type daemonProgram struct {
	pkg     *listing
	file    string
	imports []*listing // The user's packages that it links, dependencies first.
}

func (d daemonProgram) path() string { return filepath.Join(d.pkg.Dir, d.file) }

func (l *loader) findDaemons() (found []daemonProgram) {
	for _, pkg := range l.packages {
		if pkg.Name != "main" || !l.simulated {
			continue
		}
		for _, name := range pkg.GoFiles {
			tree, err := parseSource(filepath.Join(pkg.Dir, name), parser.SkipObjectResolution)
			if err != nil {
				continue
			}
			var imports []string
			isDaemon := false
			ast.Inspect(tree, func(node ast.Node) bool {
				switch n := node.(type) {
				case *ast.ImportSpec:
					path, _ := strconv.Unquote(n.Path.Value)
					imports = append(imports, path)
				case *ast.SelectorExpr:
					isDaemon = isDaemon || n.Sel.Name == "InitDaemon"
				}
				return true
			})
			if isDaemon {
				found = append(found, daemonProgram{pkg, name, l.linked(nil, imports, pkg.Dir)})
			}
		}
	}
	return found
}

// linked adds to list the user's packages that these imports need, dependencies first.
func (l *loader) linked(list []*listing, imports []string, dir string) []*listing {
	seen := map[*listing]bool{}
	var visit func(imports []string, dir string)
	visit = func(imports []string, dir string) {
		for _, path := range imports {
			if pkg := l.resolve(path, dir); pkg != nil && !seen[pkg] {
				seen[pkg] = true
				visit(pkg.Imports, pkg.Dir)
				list = append(list, pkg)
			}
		}
	}
	visit(imports, dir)
	return list
}

// hostedName returns the name under which a unit's initialization is declared, or "" if no daemon links it.
func (r *rewriter) hostedName(u unit) string {
	for _, d := range r.daemons {
		if d.pkg == u.pkg && slices.Equal(u.names, []string{d.file}) {
			return u.path + "/" + d.file
		} else if u.path == u.pkg.ImportPath && slices.Contains(d.imports, u.pkg) {
			return u.path
		}
	}
	return ""
}

// host runs after the passes that instrument a package. It adds a copy of the edited initializer of each variable.
func (r *rewriter) host(p *Package, u unit) {
	name := r.hostedName(u)
	if p.inNodes {
		name = u.path
	} else if name == "" {
		return
	}
	r.hostedPackages[p] = true
	var inits, steps []string
	for _, f := range p.Files {
		if f.isTest() && !p.inNodes {
			continue
		}
		ast.Inspect(f.AST, func(node ast.Node) bool { return r.hostNode(p, f, node) })
		if p.inNodes && r.isSharedFile(f.Path) {
			continue
		}
		for _, decl := range f.AST.Decls {
			fn, ok := decl.(*ast.FuncDecl)
			if ok && fn.Recv == nil && fn.Name.Name == "init" {
				inits = append(inits, fmt.Sprint("_psInit", len(inits)))
				f.Replace(fn.Name.Pos(), fn.Name.End(), fmt.Sprintf("init() { %s() }; func %[1]s", inits[len(inits)-1]))
			}
		}
	}
	linked := r.linkedVariables(p)
	steps = append(steps, restoreLinked(p, linked)...)
	for _, initializer := range p.Info.InitOrder {
		value := initializer.Rhs
		if r.isDeclaredByCgo(initializer.Lhs[0]) || slices.Contains(linked, initializer.Lhs[0]) {
			continue
		}
		f := p.Files[slices.IndexFunc(p.Files, func(f *File) bool { return f.tokens == p.Fset.File(value.Pos()) })]
		var targets []string
		onPanic := ""
		for _, v := range initializer.Lhs {
			if targets = append(targets, "_"); v.Name() != "_" && !(p.inNodes && r.isSharedByNodes(p, v)) {
				targets[len(targets)-1] = "*_ps.Own(&" + v.Name() + ")"
				if p.inNodes && len(initializer.Lhs) == 1 {
					onPanic = "defer _ps.ShareOnPanic(&" + v.Name() + "); "
				}
			}
		}
		if p.inNodes && r.isSharedFile(f.Path) {
			continue
		}
		if known := p.Info.Types[value]; f.isTest() || targets[0] == "_" && (known.Value != nil || known.IsNil()) {
			continue
		}
		steps = append(steps, fmt.Sprint("_psInitialize", len(steps)))
		start := fmt.Sprintf("//line %s:%d\nfunc %s() { %s%s = ", f.Path, f.line(value.Pos()), steps[len(steps)-1], onPanic, strings.Join(targets, ", "))
		f.copies = append(f.copies, func() { f.Append(start + string(f.Edited(value)) + " }") })
	}
	p.Files[0].Append(fmt.Sprintf("func init() { _ps.DeclarePackage(%q, %s) }", name, strings.Join(concat(steps, inits), ", ")))
	if p.Name == "labrpc" {
		shortenEnvelopes(p)
	}
}

// hostNode redirects one use of a variable or function, and reports whether to visit the node's children.
func (r *rewriter) hostNode(p *Package, f *File, node ast.Node) bool {
	switch n := node.(type) {
	case *ast.CallExpr:
		return p.Info.Types[n].Value == nil // The length of an array must stay constant.
	case *ast.Ident:
		r.hostVariable(p, f, n, p.Info.Uses[n])
	case *ast.SelectorExpr:
		object := p.Info.Uses[n.Sel]
		if function, ok := object.(*types.Func); ok {
			hostFunction(p, f, n, function)
		} else if p.Info.Selections[n] == nil {
			r.hostVariable(p, f, n, object)
		}
		return p.Info.Selections[n] != nil
	}
	return true
}

func (r *rewriter) hostVariable(p *Package, f *File, use ast.Expr, object types.Object) {
	v, ok := object.(*types.Var)
	if !ok || v.Pkg() == nil || v.Parent() != v.Pkg().Scope() || r.isDeclaredByCgo(v) {
		return
	}
	if !p.inNodes && listed("os.Args flag.CommandLine", v.Pkg().Path()+"."+v.Name()) || r.local[v.Pkg().Path()] != nil && !isEmbedded(p, v) && !(p.inNodes && r.isSharedByNodes(p, v)) {
		f.Wrap(use, "(*_ps.Own(&", "))")
	}
}

// isEmbedded reports whether the linker may have filled a variable, which no initializer would do for a daemon.
func isEmbedded(p *Package, v *types.Var) bool {
	position := p.Fset.Position(v.Pos())
	src, _ := readSource(position.Filename)
	lines, above := strings.Split(string(src), "\n"), position.Line-2
	return above >= 0 && above < len(lines) && strings.HasPrefix(strings.TrimSpace(lines[above]), "//go:embed")
}

func hostFunction(p *Package, f *File, e *ast.SelectorExpr, function *types.Func) {
	replace := func(text string) {
		f.Replace(e.Pos(), e.End(), text)
		f.Append("var _ = " + types.ExprString(e)) // The import must stay in use.
	}
	name := function.FullName()
	if p.inNodes && name != "os/signal.Notify" {
		return // The simulated standard library serves a node.
	}
	switch name {
	case "(*os/exec.Cmd).Start", "(*os/exec.Cmd).Wait", "(*os.Process).Kill":
		if selection := p.Info.Selections[e]; selection.Kind() == types.MethodVal && types.Identical(selection.Recv(), function.Type().(*types.Signature).Recv().Type()) {
			f.Wrap(e.X, "_ps."+bareName(selection.Recv())+"(", ")")
		}
	case "net.Dial", "net.Listen":
		f.Wrap(e, fmt.Sprintf("_ps.%s[%s.Conn, %[2]s.Addr](", function.Name(), f.Text(e.X)), ")")
	case "os/signal.Notify":
		f.Wrap(e, "_ps.Notify(", ")")
	case "os.Getpid", "os.FindProcess", "runtime.ReadMemStats":
		replace("_ps." + function.Name())
	case "flag.Parse":
		replace("_ps.ParseFlags")
	default:
		if strings.HasPrefix(name, "flag.") && hasMember(p, function.Pkg().Scope().Lookup("FlagSet").Type(), function.Name()) {
			replace("_ps.Flags()." + function.Name())
		}
	}
}

// shortenEnvelopes keeps gob out of the messages that only the tester's transport sees.
func shortenEnvelopes(p *Package) {
	encode, decode := findFunc(p, "", "Marshall"), findFunc(p, "", "Unmarshall")
	if encode == nil || decode == nil || len(encode.params("")) != 1 || encode.sig.Results().Len() != 1 ||
		len(decode.params("")) != 2 || decode.sig.Results().Len() != 0 {
		return
	}
	encode.prepend("if _psData := _ps.PackEnvelope(%s); _psData != nil { return _psData }", encode.params("")[0])
	decode.prepend("if _ps.UnpackEnvelope(%s) { return }", strings.Join(decode.params(""), ", "))
	// The course's dispatch encodes replies itself.
	if dispatch := findFunc(p, "Service", "dispatch"); dispatch != nil {
		eachNode(dispatch.Body, func(node ast.Node, in ast.Stmt) {
			if calledName(p, node) == "LabEncoder.EncodeValue" && hasMember(p, dispatch.sig.Results().At(0).Type(), "reply") {
				dispatch.file.Insert(in.Pos(), fmt.Sprintf("if _psData := _ps.PackEnvelope(%s.Interface()); _psData != nil { return replyMsg{ok: true, reply: _psData} };",
					dispatch.file.Text(node.(*ast.CallExpr).Args[0])))
			}
		})
	}
}

// addDaemons copies a program to the external tests of each package whose tests already link all that it imports.
// It can then add neither an import cycle nor a package that does not compile.
func (r *rewriter) addDaemons() {
	for _, d := range r.daemons {
		for _, pkg := range r.packages {
			linked := r.linked([]*listing{pkg}, concat(pkg.Imports, pkg.TestImports, pkg.XTestImports), pkg.Dir)
			if len(pkg.TestGoFiles)+len(pkg.XTestGoFiles) == 0 ||
				slices.ContainsFunc(d.imports, func(needed *listing) bool { return !slices.Contains(linked, needed) }) {
				continue
			}
			if src := r.copyProgram(d, pkg.Name+"_test"); src != nil {
				r.files[filepath.Join(pkg.Dir, fmt.Sprintf("peerscope_%x_test.go", hashText(d.path())))] = src
			}
		}
	}
}

// copyProgram returns a rewritten program as a file of another package, or nil if it does not compile.
func (r *rewriter) copyProgram(d daemonProgram, packageName string) []byte {
	p, err := r.rewritten.check(unit{d.pkg, d.pkg.ImportPath, []string{d.file}}, newInfo())
	if err != nil || r.files[d.path()] == nil || p.Types.Scope().Lookup("main") == nil {
		return nil
	}
	f, suffix := p.Files[0], fmt.Sprintf("_ps%x", uint32(hashText(d.path())))
	f.Replace(f.AST.Name.Pos(), f.AST.Name.End(), packageName)
	ast.Inspect(f.AST, func(node ast.Node) bool {
		if id, ok := node.(*ast.Ident); ok && id != f.AST.Name {
			if object := p.Types.Scope().Lookup(id.Name); object != nil && (p.Info.Uses[id] == object || p.Info.Defs[id] == object) {
				f.Insert(id.End(), suffix)
			}
		}
		return true
	})
	packages := ""
	for _, pkg := range d.imports {
		packages += strconv.Quote(pkg.ImportPath) + ", "
	}
	src, _ := f.apply(0, len(f.Src))
	site := f.namedSite(p.Types.Scope().Lookup("main").Pos(), strings.TrimSuffix(d.file, ".go"))
	return fmt.Appendf(nil, "//line %s:1\n%s\nfunc init() { _ps.DeclareProgram(%s, main%s, %s%q) }\n", f.Path, src, site, suffix, packages, d.pkg.ImportPath+"/"+d.file)
}

// The main pass over a file's syntax tree. It inserts calls of the tracing runtime (package rt) into functions and go
// statements, and around uses of packages such as sync, time and log.

package main

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"path/filepath"
	"regexp"
	"strings"
)

// tracedMethods lists, for each type, the methods of its stand-in in the runtime.
var tracedMethods = map[string]string{
	"sync.Mutex":     "Lock Unlock TryLock",
	"sync.RWMutex":   "Lock Unlock TryLock RLock RUnlock TryRLock",
	"sync.Cond":      "Wait Signal Broadcast",
	"sync.WaitGroup": "Add Done Wait Go",
	"sync.Pool":      "Get",
	"sync.Once":      "Do",
	"time.Timer":     "Reset Stop",
	"time.Ticker":    "Reset Stop",
	"log.Logger":     "Print Printf Println Fatal Fatalf Fatalln",
}

var foreignLock = regexp.MustCompile(`/go-deadlock\.(RW)?Mutex$`)

func listed(words, word string) bool { return strings.Contains(" "+words+" ", " "+word+" ") }

func stripParens(e ast.Expr) ast.Expr {
	for {
		paren, ok := e.(*ast.ParenExpr)
		if !ok {
			return e
		}
		e = paren.X
	}
}

type instrumenter struct {
	*File
	pkg      *Package
	isTraced func(*types.Package) bool
	handoffs *handoffs
	stack    []ast.Node
	handled  map[ast.Node]bool // Operations that their select or go statement has rewritten.
	function string

	inDebug         bool // The function has a name like DPrintf, and so no points.
	printsDebugLine bool // What the function prints is the line of its caller.

	isDependency bool // It gets only preemption points.
}

func instrument(p *Package, isTraced func(*types.Package) bool) {
	rewrittenPackages[p.Types.Path()] = true
	handoffs := findHandoffs(p)
	for _, f := range p.Files {
		in := &instrumenter{File: f, pkg: p, isTraced: isTraced, handoffs: handoffs, handled: map[ast.Node]bool{}}
		for _, decl := range f.AST.Decls {
			in.function = "init"
			in.inDebug = false
			in.printsDebugLine = false
			ast.Inspect(decl, in.visit)
		}
	}
}

func (in *instrumenter) visit(node ast.Node) bool {
	if node == nil {
		in.stack = in.stack[:len(in.stack)-1]
		return true
	}
	switch n := node.(type) {
	case *ast.FuncDecl:
		in.declaration(n)
	case *ast.FuncLit:
		in.testFunction(n.Type, n.Body)
	case *ast.GoStmt:
		in.goStatement(n)
	case *ast.DeferStmt:
		in.deferredDebugCall(n)
	case *ast.SelectorExpr:
		if selection := in.pkg.Info.Selections[n]; selection == nil {
			in.libraryFunction(n, n.Sel)
			return false
		} else if selection.Kind() == types.MethodVal {
			in.method(n, selection)
		}
	case *ast.Ident:
		in.libraryFunction(n, n)
	case *ast.CallExpr:
		if f, ok := in.callee(n).(*types.Func); ok && f.FullName() == "(*testing.M).Run" {
			in.Wrap(n, "_ps.TestsRan(", ")")
		}
	}
	if in.pkg.Simulated {
		in.simulate(node)
	}
	if !in.pkg.Quiet {
		in.slogUse(node)
	}
	if !in.pkg.Quiet && !in.inDebug {
		in.provocationPoints(node)
	}
	if !in.pkg.Quiet && !in.handled[node] {
		in.channelOperation(node)
	}
	in.stack = append(in.stack, node)
	return true
}

func calleeIdent(call *ast.CallExpr) *ast.Ident {
	switch fun := stripParens(call.Fun).(type) {
	case *ast.Ident:
		return fun
	case *ast.SelectorExpr:
		return fun.Sel
	}
	return nil
}

func (in *instrumenter) callee(call *ast.CallExpr) types.Object {
	return in.pkg.Info.Uses[calleeIdent(call)]
}

// siteOf returns a site that is named after an expression.
func (in *instrumenter) siteOf(e ast.Expr) string { return in.namedSite(e.Pos(), types.ExprString(e)) }

func (in *instrumenter) declaration(d *ast.FuncDecl) {
	in.function = d.Name.Name
	if d.Body == nil {
		return
	}
	if d.Recv == nil && (in.function == "main" && in.pkg.Name == "main" || in.function == "TestMain" && in.takesOnly(d.Type, "*testing.M")) {
		in.prepend(d.Body.Lbrace+1, "defer _ps.Main();")
	}
	in.testFunction(d.Type, d.Body)
	in.example(d)
	in.markWaits(d)
	in.debugFunction(d)
	in.copyStringMethod(d)
}

func (in *instrumenter) takesOnly(t *ast.FuncType, parameter string) bool {
	return t.Params.NumFields() == 1 && in.takesFirst(t, parameter)
}

func (in *instrumenter) takesFirst(t *ast.FuncType, parameter string) bool {
	if t.Params.NumFields() == 0 || t.Results.NumFields() != 0 {
		return false
	}
	pointer, ok := unalias(in.pkg.Info.TypeOf(t.Params.List[0].Type)).(*types.Pointer)
	return ok && "*"+unalias(pointer.Elem()).String() == parameter
}

func (in *instrumenter) testFunction(t *ast.FuncType, body *ast.BlockStmt) {
	isFuzzTarget := strings.HasPrefix(in.function, "Fuzz") && in.takesFirst(t, "*testing.T") && len(t.Params.List[0].Names) > 0
	if !in.takesOnly(t, "*testing.T") && !in.takesOnly(t, "*testing.F") && !isFuzzTarget {
		return
	}
	name := "_psT"
	switch param := t.Params.List[0]; {
	case len(param.Names) == 0:
		in.Insert(param.Pos(), name+" ")
	case param.Names[0].Name == "_":
		in.Replace(param.Pos(), param.Names[0].End(), name)
	default:
		name = param.Names[0].Name
	}
	in.prepend(body.Lbrace+1, fmt.Sprintf("defer _ps.Test(%s, %d, %s).Return();", in.Site(t.Pos()), in.pkg.testPositions[in.function], name))
}

// goStatement turns `go f(x)` into `helper(f)(x)`. The generic helper returns a function with f's
// parameters, so the arguments are evaluated and converted as before.
func (in *instrumenter) goStatement(s *ast.GoStmt) {
	signature, ok := in.pkg.Info.TypeOf(s.Call.Fun).Underlying().(*types.Signature)
	if _, builtin := in.callee(s.Call).(*types.Builtin); builtin {
		in.goBuiltin(s)
		return
	} else if !ok {
		return
	}
	name, typeArguments := in.function+".func", ""
	if ident := calleeIdent(s.Call); ident != nil {
		name = ident.Name
		if typeArguments, ok = in.inferredTypeArguments(ident); !ok {
			return // The runtime adopts the goroutine at its first event.
		}
	}
	var typeParams, params, args, results []string
	for i, n := 0, signature.Params().Len(); i < n; i++ {
		dots := ""
		if signature.Variadic() && i == n-1 {
			dots = "..."
		}
		typeParams = append(typeParams, fmt.Sprintf("A%d", i))
		params = append(params, fmt.Sprintf("a%d %sA%d", i, dots, i))
		args = append(args, fmt.Sprintf("a%d%s", i, dots))
	}
	for i := 0; i < signature.Results().Len(); i++ {
		results = append(results, fmt.Sprintf("R%d", i))
	}
	generic := strings.Join(append(typeParams, results...), ", ")
	if generic != "" {
		generic = "[" + generic + " interface{}]"
	}
	helper := fmt.Sprintf("_psGo%x_%d", uint32(hashText(in.relative)), len(in.appended))
	task := "_ps.Go(" + in.goSite(s, name) + ")"
	if in.pkg.Simulated {
		task += ".Calling(f)"
	}
	in.Append(fmt.Sprintf("//line %s:%d", in.Path, in.line(s.Pos())))
	in.Append(fmt.Sprintf("func %s%s(f func(%s) (%s)) func(%[3]s) { return func(%[3]s) { go %[5]s.Run(func() { f(%s) }) } }",
		helper, generic, strings.Join(params, ", "), strings.Join(results, ", "), task, strings.Join(args, ", ")))
	in.Replace(s.Go, s.Go+token.Pos(len("go")), "")
	in.Wrap(s.Call.Fun, helper+"(", typeArguments+")")
}

func (in *instrumenter) goSite(s *ast.GoStmt, name string) string {
	if in.pkg.Types.Name() == "labrpc" && strings.Contains(in.Text(s), ".dispatch(") {
		return in.namedSite(s.Pos(), "RPC handler")
	}
	return in.namedSite(s.Pos(), fmt.Sprintf("%s@%s:%d", name, filepath.Base(in.Path), in.line(s.Pos())))
}

// goBuiltin rewrites a go statement that calls panic or close. The other built-in functions record nothing.
func (in *instrumenter) goBuiltin(s *ast.GoStmt) {
	name := calleeIdent(s.Call).Name
	var argument, body string
	switch {
	case name == "panic":
		argument, body = "interface{}(", "panic(_psArg)"
	case name == "close" && !in.pkg.Quiet:
		argument, body = "_ps.Identity(", "_ps.Close("+in.siteOf(s.Call.Args[0])+", _psArg)"
	default:
		return
	}
	in.handled[s.Call] = true
	in.Replace(s.Go, s.Call.Lparen+1, "{ _psArg := "+argument)
	in.Replace(s.Call.Rparen, s.End(), fmt.Sprintf("); go _ps.Go(%s).Run(func() { %s }) }", in.goSite(s, name), body))
}

// inferredTypeArguments spells out the type arguments of a generic function, if this file can name them.
func (in *instrumenter) inferredTypeArguments(function *ast.Ident) (text string, ok bool) {
	list := in.pkg.Info.Instances[function].TypeArgs
	if list.Len() == 0 {
		return "", true
	}
	for i := 0; i < list.Len(); i++ {
		name := types.TypeString(list.At(i), types.RelativeTo(in.pkg.Types))
		if named, err := types.Eval(in.pkg.Fset, in.pkg.Types, function.Pos(), name); err != nil || !types.Identical(named.Type, list.At(i)) {
			return "", false
		}
		text += name + ","
	}
	return "[" + text + "]", true
}

// tracesLog reports whether a function or method of package log is replaced here.
func (in *instrumenter) tracesLog(name string) bool {
	return listed(tracedMethods["log.Logger"], name) && (strings.HasPrefix(name, "Fatal") || !in.pkg.Quiet)
}

// outputDirectly makes a statement that prints a line call Logger.Output itself, and returns the text that must then
// follow the stand-in of the logger.
func (in *instrumenter) outputDirectly(function ast.Expr, name string) string {
	call, isCall := in.stack[len(in.stack)-1].(*ast.CallExpr)
	if !isCall || call.Fun != function || !strings.HasPrefix(name, "Print") {
		return ""
	}
	if _, isStatement := in.stack[len(in.stack)-2].(*ast.ExprStmt); !isStatement {
		return ""
	}
	in.Wrap(call, "(*_ps.Logger).Output(", ")")
	return ".Line()"
}

// libraryFunction replaces a function of package time, log, fmt or os with a method of the runtime.
func (in *instrumenter) libraryFunction(e ast.Expr, ident *ast.Ident) {
	in.noteCallback(ident)
	f, ok := in.pkg.Info.Uses[ident].(*types.Func)
	if !ok || f.Pkg() == nil || f.Type().(*types.Signature).Recv() != nil {
		return
	}
	receiver := in.siteOf(e)
	switch path := f.Pkg().Path(); {
	case path == "os" && f.Name() == "Exit":
	case path == "time" && f.Name() == "AfterFunc":
		if in.pkg.Quiet {
			receiver = "_ps"
		}
	case path == "time" && !in.pkg.Quiet && listed("Sleep After Tick NewTimer NewTicker", f.Name()):
	case path == "log" && in.tracesLog(f.Name()):
		receiver = in.logSite(e, f.Name()) + ".DefaultLogger()" + in.outputDirectly(e, f.Name())
	case path == "fmt" && in.tracesPrint(e, f.Name()):
		receiver = in.logSite(e, f.Name()) + ".Printer()"
	default:
		return
	}
	in.Replace(e.Pos(), ident.Pos(), receiver+".")
	in.Append("var _ = " + types.ExprString(e)) // The import must stay in use.
}

// method wraps the receiver in its stand-in, which also covers defer, go and method values.
func (in *instrumenter) method(e *ast.SelectorExpr, selection *types.Selection) {
	name := e.Sel.Name
	declared := selection.Obj().Type().(*types.Signature).Recv().Type()
	owner := strings.TrimPrefix(declared.String(), "*")
	_, standIn, _ := strings.Cut(owner, ".")
	switch {
	case listed("testing.common testing.TB", owner) && listed("Log Logf Error Errorf Fatal Fatalf", name):
		standIn = "Testing"
	case name == "Helper" && (owner == "testing.common" || types.IsInterface(declared)):
		address := ""
		if _, isStruct := selection.Recv().Underlying().(*types.Struct); isStruct && in.pkg.Info.Types[e.X].Addressable() {
			address = "&"
		}
		in.Wrap(e.X, "_ps.InHelper("+address, ")")
		return
	case owner == "log.Logger":
		if !in.tracesLog(name) {
			return
		}
	case in.pkg.Quiet:
		return
	case types.IsInterface(declared) && listed("Lock Unlock", name):
		standIn = "Locker"
	case foreignLock.MatchString(owner) && listed("Lock Unlock RLock RUnlock", name):
		standIn = "Foreign"
	case !listed(tracedMethods[owner], name):
		return
	}
	path, receiver := in.embeddedPath(selection)
	if receiver == nil {
		in.pkg.Gap(e.Pos(), fmt.Sprintf("`%s` is not traced: its receiver is an unexported field of another package; call it through a method of that package", types.ExprString(e)))
		return
	}
	if standIn == "Locker" && !isLocker(receiver) {
		return
	}
	address := "&"
	if _, pointer := receiver.Underlying().(*types.Pointer); pointer || types.IsInterface(receiver) {
		address = ""
	}
	site := in.siteOf(e.X)
	if listed("Mutex RWMutex Foreign", standIn) {
		site = in.lockSite(e, selection)
	}
	suffix := ""
	if owner == "log.Logger" {
		site = in.logSite(e.X, name)
		suffix = in.outputDirectly(e, name)
	}
	if in.handoffs.includes(e) {
		standIn = "Handoff()." + standIn
	}
	in.Wrap(e.X, fmt.Sprintf("%s.%s(%s", site, standIn, address), path+")"+suffix)
}

// embeddedPath returns the implicit field selectors that lead to a method's receiver, and its type.
// The type is nil if this package cannot name the receiver.
func (in *instrumenter) embeddedPath(selection *types.Selection) (path string, receiver types.Type) {
	receiver = selection.Recv()
	reachable := true
	for _, index := range selection.Index()[:len(selection.Index())-1] {
		outer := receiver.Underlying()
		if pointer, ok := outer.(*types.Pointer); ok {
			outer = pointer.Elem().Underlying()
		}
		field := outer.(*types.Struct).Field(index)
		if field.Pkg().Path() == "testing" {
			break
		}
		// An unexported field can be left out, because its own fields are promoted.
		if reachable = field.Exported() || field.Pkg() == in.pkg.Types; reachable {
			path += "." + field.Name()
		}
		receiver = field.Type()
	}
	if !reachable {
		return "", nil
	}
	return path, receiver
}

func isLocker(t types.Type) bool {
	for _, name := range []string{"Lock", "Unlock"} {
		if method, _, _ := types.LookupFieldOrMethod(t, false, nil, name); method == nil || method.Type().String() != "func()" {
			return false
		}
	}
	return true
}

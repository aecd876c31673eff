// The main pass over a file's syntax tree. It inserts calls of the tracing runtime (package rt) into functions and go
// statements, and around uses of packages such as sync, time and log.

package main

import (
	"fmt"
	"go/ast"
	"go/constant"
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

var debugFunctionName = regexp.MustCompile(`(?i)^(d|debug|log)printf?\d*$|^(debug|dbg|trace|[d]?log|debuglog|logdebug)f?$`)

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
	inDebug  bool

	isDependency bool // It gets only preemption points.
}

func instrument(p *Package, isTraced func(*types.Package) bool) {
	rewrittenPackages[p.Types.Path()] = true
	handoffs := findHandoffs(p)
	for _, f := range p.Files {
		in := &instrumenter{File: f, pkg: p, isTraced: isTraced, handoffs: handoffs, handled: map[ast.Node]bool{}}
		for _, decl := range f.AST.Decls {
			in.function, in.inDebug = "init", false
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
	format, args := debugParameters(in.pkg.Info.Defs[d.Name])
	if format != "" || in.pkg.Quiet {
		in.neverDelay(d)
	}
	if format == "" || in.pkg.Quiet {
		return
	}
	forwards := false
	ast.Inspect(d.Body, func(node ast.Node) bool {
		if call, ok := node.(*ast.CallExpr); ok {
			inner, _ := debugParameters(in.callee(call))
			forwards = forwards || inner != "" && in.isTraced(in.callee(call).Pkg())
		}
		return true
	})
	if in.inDebug = !forwards; in.inDebug {
		if prefix := in.prefixWithVerbs(d.Body, format); prefix != "" {
			format = fmt.Sprintf("_ps.WithPrefix(%q, %s, len(%s))", prefix, format, args)
		}
		in.Insert(d.Body.Lbrace+1, fmt.Sprintf("_ps.DebugLine(%s, %s);", format, args))
	}
}

// prefixWithVerbs returns the constant that a debug function puts right before its format, as in `"S%d " + format`, if
// that has verbs. Those take the first arguments.
func (in *instrumenter) prefixWithVerbs(body *ast.BlockStmt, format string) (prefix string) {
	ast.Inspect(body, func(node ast.Node) bool {
		sum, ok := node.(*ast.BinaryExpr)
		if !ok || sum.Op != token.ADD || types.ExprString(sum.Y) != format {
			return true
		}
		before := sum.X
		if longer, ok := before.(*ast.BinaryExpr); ok && in.pkg.Info.Types[before].Value == nil {
			before = longer.Y
		}
		value := in.pkg.Info.Types[before].Value
		if value != nil && value.Kind() == constant.String && strings.Contains(constant.StringVal(value), "%") {
			prefix = constant.StringVal(value)
		}
		return true
	})
	return prefix
}

// deferredDebugCall gives a deferred log message the line of its defer statement. The line in the stack depends on how
// the compiler implements the function's defers, which can differ in a replay with values.
func (in *instrumenter) deferredDebugCall(s *ast.DeferStmt) {
	callee := in.callee(s.Call)
	if callee == nil || in.pkg.Quiet {
		return
	}
	if debugFunctionName.MatchString(callee.Name()) || isSlogLine(callee) {
		in.Wrap(s, "defer _ps.LogFrom(nil); ", "; defer _ps.LogFrom("+in.Site(s.Pos())+")")
	}
}

// debugParameters returns the names of the format and the arguments of a function like DPrintf.
func debugParameters(object types.Object) (format, args string) {
	f, ok := object.(*types.Func)
	if !ok || !debugFunctionName.MatchString(f.Name()) {
		return "", ""
	}
	params := f.Type().(*types.Signature).Params()
	if params.Len() < 2 {
		return "", ""
	}
	first, rest := params.At(params.Len()-2), params.At(params.Len()-1)
	if first.Type().String() != "string" || !listed("[]interface{} []any", rest.Type().String()) || first.Name() == "_" || rest.Name() == "_" {
		return "", ""
	}
	return first.Name(), rest.Name()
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
	return listed(tracedMethods["log.Logger"], name) && (strings.HasPrefix(name, "Fatal") || !in.inDebug && !in.pkg.Quiet)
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

// libraryFunction replaces a function of package time, log or os with a method of its site.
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
		receiver += ".DefaultLogger()" + in.outputDirectly(e, f.Name())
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
	suffix := ""
	if owner == "log.Logger" {
		suffix = in.outputDirectly(e, name)
	}
	if in.handoffs.includes(e) {
		standIn = "Handoff()." + standIn
	}
	in.Wrap(e.X, fmt.Sprintf("%s.%s(%s", in.siteOf(e.X), standIn, address), path+")"+suffix)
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

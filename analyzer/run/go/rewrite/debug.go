// Recognizes a program's own debug functions, such as DPrintf, and their topics and levels. Each call of one is recorded
// as a line, even if the function is switched off.

package main

import (
	"fmt"
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"regexp"
	"sort"
	"strings"
)

var (
	// A search never delays a function with such a name. Saved schedules depend on that, so the list must not change.
	debugFunctionName = regexp.MustCompile(`(?i)^(d|debug|log)printf?\d*$|^(debug|dbg|trace|[d]?log|debuglog|logdebug)f?$`)
	// In a lab, this is enough for the lines of a function to be recorded.
	debugWord = regexp.MustCompile(`(?i)debug|dbg|print|log|trace`)

	topicWord = regexp.MustCompile(`(?i)topic|tag|categ|module|component|subsystem|kind`)
	levelWord = regexp.MustCompile(`(?i)level|lvl|severity|verbos`)
	// Any other string is a topic if it has a type of its own, or is always a constant.
	otherWord = regexp.MustCompile(`(?i)role|state|status|colou?r|id\b`)
)

// printfParameters returns the names of the format and the arguments, if a function ends with those.
func printfParameters(f *types.Func) (format, args string) {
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

// debugParameters is printfParameters for a function with a name like DPrintf.
func debugParameters(object types.Object) (format, args string) {
	f, ok := object.(*types.Func)
	if !ok || !debugFunctionName.MatchString(f.Name()) {
		return "", ""
	}
	return printfParameters(f)
}

// looksLikeDebug reports whether a function of a lab has the name and the signature of one that only prints a line.
func looksLikeDebug(object types.Object) bool {
	f, ok := object.(*types.Func)
	if !ok || f.Pkg() == nil || !debugWord.MatchString(f.Name()) || !usesLabRPC(f.Pkg(), 2) {
		return false
	}
	signature := f.Type().(*types.Signature)
	for i := 0; i < signature.Params().Len(); i++ {
		// An assertion prints only if its condition fails, and a writer may be for anything.
		if listed("bool error io.Writer", signature.Params().At(i).Type().String()) {
			return false
		}
	}
	results := signature.Results()
	hasResultsOfPrintf := results.Len() == 2 && results.At(0).Type().String() == "int"
	format, _ := printfParameters(f)
	return format != "" && (results.Len() == 0 || hasResultsOfPrintf)
}

// debugFunction makes a function record its calls, if it is a debug function.
func (in *instrumenter) debugFunction(d *ast.FuncDecl) {
	f, _ := in.pkg.Info.Defs[d.Name].(*types.Func)
	format, _ := debugParameters(in.pkg.Info.Defs[d.Name])
	hasDebugName := format != ""
	if hasDebugName || in.pkg.Quiet {
		in.neverDelay(d)
	}
	if in.pkg.Quiet || f == nil || !hasDebugName && !looksLikeDebug(f) {
		return
	}
	callsDebugName := false
	forwards := false
	ast.Inspect(d.Body, func(node ast.Node) bool {
		if call, ok := node.(*ast.CallExpr); ok {
			inner, _ := debugParameters(in.callee(call))
			callsDebugName = callsDebugName || inner != "" && in.isTraced(in.callee(call).Pkg())
			forwards = forwards || callsDebugName || looksLikeDebug(in.callee(call))
		}
		return true
	})
	in.inDebug = hasDebugName && !callsDebugName
	in.printsDebugLine = true
	format, args := printfParameters(f)
	topic, level := in.debugLabels(f)
	in.Insert(d.Body.Lbrace+1, fmt.Sprintf("defer _ps.EnterDebug(%s, %s, %s, %t).Leave(%q, %s);",
		topic, level, format, forwards, in.prefixWithVerbs(d.Body, format), args))
}

// debugLabels returns string expressions for the topic and the level, from the parameters before the format.
func (in *instrumenter) debugLabels(f *types.Func) (topic, level string) {
	const none = `""`
	topic = none
	level = none
	params := f.Type().(*types.Signature).Params()
	for i := 0; i < params.Len()-2; i++ {
		param := params.At(i)
		basic, isBasic := param.Type().Underlying().(*types.Basic)
		if !isBasic || param.Name() == "_" {
			continue
		}
		names := param.Name() + " " + bareName(param.Type())
		isString := basic.Info()&types.IsString != 0
		hasOwnType := unalias(param.Type()) != types.Type(basic)
		isEnumerated := isString && (hasOwnType || in.getsOnlyConstants(f, i))
		var label *string
		switch {
		case levelWord.MatchString(names):
			label = &level
		case topicWord.MatchString(names), isEnumerated && !otherWord.MatchString(names):
			label = &topic
		}
		switch {
		case label == nil || *label != none:
		case isString:
			*label = "string(" + param.Name() + ")"
		case basic.Info()&types.IsInteger != 0:
			*label = in.nameOfConstant(f, i)
		}
	}
	return topic, level
}

// argumentsAt returns what the package's calls of a function pass for one parameter.
func (in *instrumenter) argumentsAt(f *types.Func, position int) (arguments []ast.Expr) {
	for _, file := range in.pkg.Files {
		ast.Inspect(file.AST, func(node ast.Node) bool {
			if call, ok := node.(*ast.CallExpr); ok && in.callee(call) == f && position < len(call.Args) {
				arguments = append(arguments, call.Args[position])
			}
			return true
		})
	}
	return arguments
}

func (in *instrumenter) getsOnlyConstants(f *types.Func, position int) bool {
	arguments := in.argumentsAt(f, position)
	for _, argument := range arguments {
		if in.pkg.Info.Types[argument].Value == nil {
			return false
		}
	}
	return len(arguments) > 0
}

// nameOfConstant returns an expression for the name of the constant that an integer parameter holds.
func (in *instrumenter) nameOfConstant(f *types.Func, position int) string {
	param := f.Type().(*types.Signature).Params().At(position)
	names := map[string]string{} // by value
	add := func(object types.Object) {
		if c, ok := object.(*types.Const); ok && names[constant.ToInt(c.Val()).ExactString()] == "" {
			names[constant.ToInt(c.Val()).ExactString()] = c.Name()
		}
	}
	// The calls come first, because a constant such as `currentLevel` repeats the value of another.
	for _, argument := range in.argumentsAt(f, position) {
		add(in.callee(&ast.CallExpr{Fun: argument}))
	}
	if named, ok := unalias(param.Type()).(*types.Named); ok {
		scope := named.Obj().Pkg().Scope()
		for _, name := range scope.Names() {
			if types.Identical(scope.Lookup(name).Type(), named) {
				add(scope.Lookup(name))
			}
		}
	}
	var cases []string
	for value, name := range names {
		cases = append(cases, fmt.Sprintf("case %s: return %q;", value, name))
	}
	sort.Strings(cases)
	return fmt.Sprintf(`func() string { switch %s { %s }; return "" }()`, param.Name(), strings.Join(cases, " "))
}

// tracesPrint reports whether this use of a function of package fmt prints a line of the program.
func (in *instrumenter) tracesPrint(function ast.Expr, name string) bool {
	switch {
	case in.pkg.Quiet:
		return false
	case listed("Fprint Fprintf Fprintln", name):
		// Anywhere else, a file has the program's data. A debug function may keep its lines in one.
		return in.printsDebugLine || in.isCalledWithStandardStream(function)
	}
	return listed("Print Printf Println", name)
}

// isCalledWithStandardStream reports whether the function's first argument is os.Stdout or os.Stderr.
func (in *instrumenter) isCalledWithStandardStream(function ast.Expr) bool {
	call, isCall := in.stack[len(in.stack)-1].(*ast.CallExpr)
	if !isCall || call.Fun != function {
		return false
	}
	stream, isVariable := in.callee(&ast.CallExpr{Fun: call.Args[0]}).(*types.Var)
	return isVariable && stream.Pkg().Path() == "os" && listed("Stdout Stderr", stream.Name())
}

// logSite returns the site of a call of package log or fmt. Fatal is a line of its own, even in a debug function.
func (in *instrumenter) logSite(e ast.Expr, name string) string {
	if in.printsDebugLine && !strings.HasPrefix(name, "Fatal") {
		return "_ps.InDebug"
	}
	return in.siteOf(e)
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

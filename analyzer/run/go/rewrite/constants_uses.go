// Finds where a package assigns, compares and computes with integers, and updates their classes; see constants.go.

package main

import (
	"fmt"
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"strings"
)

type constantUses struct {
	*enumerations
	*Package
	called     map[ast.Node]bool // The names and literals of functions that are called directly.
	understood map[ast.Node]bool // The uses of & whose effect is known.
}

func isWholeNumber(t types.Type) bool {
	basic, ok := t.Underlying().(*types.Basic)
	return ok && basic.Info()&types.IsInteger != 0
}

// integerIn returns the type of the integers that t is, holds or points to, or nil.
func integerIn(t types.Type) types.Type {
	const maxDepth = 4 // A type can be its own element.
	for depth := 0; t != nil && depth < maxDepth; depth++ {
		if isWholeNumber(t) {
			return unalias(t)
		}
		container, ok := t.Underlying().(interface{ Elem() types.Type })
		if !ok {
			break
		}
		t = container.Elem()
	}
	return nil
}

func (u *constantUses) isOwn(object types.Object) bool {
	return object.Pkg() != nil && u.packages[object.Pkg().Path()]
}

func (u *constantUses) declaredAt(pos token.Pos, isOwn bool) *valueClass {
	key := fmt.Sprint(u.Fset.PositionFor(pos, false), isOwn)
	if u.classes[key] == nil {
		u.classes[key] = newClass()
		u.classes[key].isNumber = !isOwn
	}
	return u.classes[key]
}

// ofType returns the class that all values of a named type share. For a plain integer, it asks `plain`.
func (u *constantUses) ofType(t types.Type, plain func() *valueClass) *valueClass {
	switch integer := integerIn(t).(type) {
	case nil:
		return nil
	case *types.Named:
		return u.declaredAt(integer.Obj().Pos(), u.isOwn(integer.Obj()))
	}
	if class := plain(); class != nil {
		return class
	}
	return u.anyNumber()
}

func (u *constantUses) anyNumber() *valueClass { return u.declaredAt(token.NoPos, false) }

func (u *constantUses) ofVariable(v *types.Var) *valueClass {
	return u.ofType(v.Type(), func() *valueClass {
		// What generic code does with its values is not followed.
		return u.declaredAt(v.Pos(), u.isOwn(v) && v.Origin() == v)
	})
}

func (u *constantUses) named(e ast.Expr) types.Object {
	return u.Info.ObjectOf(calleeIdent(&ast.CallExpr{Fun: e}))
}

// of returns the class of an expression. Each use of a constant has its own, so that it connects no variables.
func (u *constantUses) of(e ast.Expr) *valueClass {
	e = stripParens(e)
	t := u.Info.TypeOf(e)
	if value := u.Info.Types[e].Value; value != nil && integerIn(t) != nil {
		if call, ok := e.(*ast.CallExpr); ok && u.Info.Types[call.Fun].IsType() && integerIn(u.Info.TypeOf(call.Args[0])) != nil {
			return u.of(call.Args[0])
		}
		return ofConstant(value, u.named(e))
	}
	if withOk, ok := t.(*types.Tuple); ok && withOk.Len() > 0 {
		t = withOk.At(0).Type()
	}
	return u.ofType(t, func() *valueClass { return u.ofPlain(e) })
}

func ofConstant(value constant.Value, declared types.Object) *valueClass {
	class := newClass()
	number, isExact := constant.Int64Val(constant.ToInt(value))
	class.names[number], class.isNumber = "", !isExact
	if declared != nil && declared.Name() != "_" {
		class.names[number] = declared.Name()
	}
	return class
}

func (u *constantUses) ofPlain(e ast.Expr) *valueClass {
	switch n := e.(type) {
	case *ast.Ident, *ast.SelectorExpr:
		if v, ok := u.named(e).(*types.Var); ok {
			return u.ofVariable(v)
		}
	case *ast.IndexExpr:
		return u.of(n.X)
	case *ast.SliceExpr:
		return u.of(n.X)
	case *ast.StarExpr:
		return u.of(n.X)
	case *ast.UnaryExpr:
		return u.of(n.X)
	case *ast.CompositeLit:
		return u.declaredAt(n.Lbrace, true)
	case *ast.CallExpr:
		return u.ofResult(n, 0)
	}
	return nil
}

// signature is nil unless the call is known to run a function that has been read.
func (u *constantUses) signature(call *ast.CallExpr) *types.Signature {
	if literal, ok := stripParens(call.Fun).(*ast.FuncLit); ok {
		return u.Info.TypeOf(literal).(*types.Signature)
	}
	function, ok := u.named(call.Fun).(*types.Func)
	if !ok || !u.isOwn(function) {
		return nil
	}
	if method, ok := stripParens(call.Fun).(*ast.SelectorExpr); ok && u.Info.Types[method.X].IsType() {
		return nil
	}
	signature := function.Type().(*types.Signature)
	if signature.TypeParams() != nil || signature.Recv() != nil && types.IsInterface(signature.Recv().Type()) {
		return nil
	}
	return signature
}

func (u *constantUses) ofResult(call *ast.CallExpr, index int) *valueClass {
	switch name := calledName(u.Package, call); {
	case u.signature(call) != nil:
		return u.ofVariable(u.signature(call).Results().At(index))
	case name == "make" || name == "new":
		return u.declaredAt(call.Lparen, true)
	case len(call.Args) == 0:
	case u.Info.Types[call.Fun].IsType() || name == "append" || strings.HasPrefix(name, "atomic.Load"):
		return u.of(call.Args[0])
	}
	if results, ok := u.Info.TypeOf(call).(*types.Tuple); ok {
		return u.ofType(results.At(index).Type(), u.anyNumber)
	}
	return nil
}

// assign gives each of count targets its value.
func (u *constantUses) assign(count int, target func(int) *valueClass, values []ast.Expr) {
	for i := 0; i < count && len(values) > 0; i++ {
		if call, ok := stripParens(values[0]).(*ast.CallExpr); ok && len(values) < count {
			target(i).join(u.ofResult(call, i))
		} else if i < len(values) {
			u.store(target(i), values[i])
		}
	}
}

func (u *constantUses) store(target *valueClass, value ast.Expr) {
	if class := u.of(value); class != nil {
		if u.Info.Types[value].Value != nil {
			class.isAssigned = len(class.names.values()) > 0
		}
		target.join(class)
	}
}

// walk reads a file, or the body of a function with these results.
func (u *constantUses) walk(root ast.Node, results *types.Tuple) {
	ast.Inspect(root, func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.FuncDecl:
			if declared := u.Info.Defs[n.Name]; declared != nil && n.Body != nil {
				signature := declared.Type().(*types.Signature)
				for i := 0; n.Recv != nil && i < signature.Params().Len(); i++ {
					u.parameters[n.Name.Name] = append(u.parameters[n.Name.Name], u.ofVariable(signature.Params().At(i)))
				}
				u.walk(n.Body, signature.Results())
			}
			return false
		case *ast.FuncLit:
			u.function(n, u.Info.TypeOf(n).(*types.Signature))
			u.walk(n.Body, u.Info.TypeOf(n).(*types.Signature).Results())
			return false
		case *ast.ReturnStmt:
			u.assign(results.Len(), func(i int) *valueClass { return u.ofVariable(results.At(i)) }, n.Results)
		case *ast.GenDecl:
			u.declaration(n)
			return n.Tok == token.VAR
		case ast.Stmt:
			u.statement(n)
		case ast.Expr:
			u.expression(n)
		}
		return true
	})
}

// function notes that a function which is used as a value can get any arguments.
func (u *constantUses) function(use ast.Node, signature *types.Signature) {
	for i := 0; !u.called[use] && i < signature.Params().Len(); i++ {
		u.fromAnywhere(signature.Params().At(i))
	}
}

func (u *constantUses) fromAnywhere(v *types.Var) {
	u.ofVariable(v).join(u.ofType(v.Type(), u.anyNumber))
}

func (u *constantUses) declaration(n *ast.GenDecl) {
	isCounted := false
	for _, spec := range n.Specs {
		spec, ok := spec.(*ast.ValueSpec)
		if !ok {
			return
		} else if n.Tok == token.VAR {
			u.assign(len(spec.Names), func(i int) *valueClass { return u.of(spec.Names[i]) }, spec.Values)
			continue
		}
		if len(spec.Values) > 0 {
			first := types.ExprString(spec.Values[0])
			isCounted = strings.Contains(first, "iota") && !strings.ContainsAny(first, "<*")
		}
		for _, name := range spec.Names {
			if declared, ok := u.Info.Defs[name].(*types.Const); ok {
				u.typedConstant(declared, isCounted)
			}
		}
	}
}

func (u *constantUses) typedConstant(declared *types.Const, isCounted bool) {
	t, ok := integerIn(declared.Type()).(*types.Named)
	if !ok || !u.isOwn(t.Obj()) {
		return
	}
	class, own := u.ofType(t, nil), ofConstant(declared.Val(), declared)
	if isCounted && !own.isNumber {
		if class.enumerated == nil {
			class.enumerated = constantNames{}
		}
		for value, name := range own.names {
			class.enumerated.add(value, name)
		}
	}
	own.isAssigned = true
	class.join(own)
}

func (u *constantUses) statement(node ast.Stmt) {
	switch n := node.(type) {
	case *ast.AssignStmt:
		u.assign(len(n.Lhs), func(i int) *valueClass { return u.of(n.Lhs[i]) }, n.Rhs)
		if n.Tok != token.ASSIGN && n.Tok != token.DEFINE {
			u.of(n.Lhs[0]).spoil()
		}
	case *ast.IncDecStmt:
		u.of(n.X).spoil()
	case *ast.SendStmt:
		u.store(u.of(n.Chan), n.Value)
	case *ast.RangeStmt:
		key, element := n.Key, n.Value
		if _, isChannel := u.Info.TypeOf(n.X).Underlying().(*types.Chan); isChannel {
			key, element = nil, n.Key
		}
		u.of(key).spoil()
		u.of(element).join(u.ofType(u.Info.TypeOf(element), func() *valueClass { return u.of(n.X) }))
	case *ast.SwitchStmt:
		for _, clause := range n.Body.List {
			for _, value := range clause.(*ast.CaseClause).List {
				u.of(n.Tag).join(u.of(value))
			}
		}
	case *ast.CaseClause:
		if v, ok := u.Info.Implicits[n].(*types.Var); ok {
			u.fromAnywhere(v)
		}
	}
}

func (u *constantUses) expression(node ast.Expr) {
	switch n := node.(type) {
	case *ast.Ident:
		if function, ok := u.Info.Uses[n].(*types.Func); ok {
			signature := function.Type().(*types.Signature)
			if signature.Recv() != nil && types.IsInterface(signature.Recv().Type()) {
				u.isDynamic[n.Name] = true
			}
			u.function(n, signature)
		}
	case *ast.BinaryExpr:
		if n.Op == token.EQL || n.Op == token.NEQ {
			u.of(n.X).join(u.of(n.Y))
		} else {
			u.of(n.X).spoil()
			u.of(n.Y).spoil()
		}
	case *ast.UnaryExpr:
		if n.Op != token.ARROW && !u.understood[n] {
			u.of(n.X).spoil()
		}
	case *ast.CompositeLit:
		fields, isStruct := pointee(u.Info.TypeOf(n)).Underlying().(*types.Struct)
		for i, value := range n.Elts {
			switch pair, isPair := value.(*ast.KeyValueExpr); {
			case isStruct && isPair:
				u.store(u.of(pair.Key), pair.Value)
			case isStruct:
				u.store(u.ofVariable(fields.Field(i)), value)
			case isPair:
				u.store(u.of(n), pair.Value)
			default:
				u.store(u.of(n), value)
			}
		}
	case *ast.CallExpr:
		u.call(n)
	}
}

func (u *constantUses) call(n *ast.CallExpr) {
	switch name, signature := calledName(u.Package, n), u.signature(n); {
	case len(n.Args) == 0:
	case signature != nil:
		u.called[stripParens(n.Fun)], u.called[calleeIdent(n)] = true, true
		count, parameters := len(n.Args), signature.Params()
		if several, ok := u.Info.TypeOf(n.Args[0]).(*types.Tuple); ok {
			count = several.Len()
		}
		u.assign(count, func(i int) *valueClass {
			if i >= parameters.Len() {
				i = parameters.Len() - 1
			}
			return u.ofVariable(parameters.At(i))
		}, n.Args)
	case u.Info.Types[n.Fun].IsType():
		if u.of(n.Args[0]) == nil && !u.Info.Types[n.Args[0]].IsNil() {
			u.of(n).spoil()
		}
		u.store(u.of(n), n.Args[0])
	// A decoder restores what the program has saved.
	case name == "append", name == "copy", name == "LabDecoder.Decode", strings.HasPrefix(name, "atomic.Load"),
		strings.HasPrefix(name, "atomic.Store"), strings.HasPrefix(name, "atomic.CompareAndSwap"):
		u.understood[n.Args[0]] = true
		for _, value := range n.Args[1:] {
			u.store(u.of(n.Args[0]), value)
		}
	}
}

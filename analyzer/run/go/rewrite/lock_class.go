// Names the class of a mutex, by which a search matches the locks of different tests.

package main

import (
	"fmt"
	"go/ast"
	"go/types"
)

// lockSite returns the site of a call of a mutex's method, with the class of the mutex if it has one.
func (in *instrumenter) lockSite(e *ast.SelectorExpr, method *types.Selection) string {
	class := in.lockClass(e.X, method)
	if class == "" {
		return in.siteOf(e.X)
	}
	src, name := in.Src0(e.X.Pos()), types.ExprString(e.X)
	return fmt.Sprintf("_ps.LockAt(%#x, %q, %q, %q)", hashText(src+" "+name), src, name, class)
}

// lockClass returns the field or package variable that holds the mutex on which a method is called, such as
// "example.com/board.Row.mu". It is empty for a local variable or an element, which can be any mutex.
func (in *instrumenter) lockClass(receiver ast.Expr, method *types.Selection) string {
	if index := method.Index(); len(index) > 1 {
		return in.fieldClass(receiver, method.Recv(), index[:len(index)-1])
	}
	return in.declaredClass(receiver)
}

// declaredClass returns the class of an expression that names a field or a package variable.
func (in *instrumenter) declaredClass(e ast.Expr) string {
	var name *ast.Ident
	switch e := stripParens(e).(type) {
	case *ast.Ident:
		name = e
	case *ast.SelectorExpr:
		if field := in.pkg.Info.Selections[e]; field != nil {
			return in.fieldClass(e.X, field.Recv(), field.Index())
		}
		name = e.Sel
	default:
		return ""
	}
	variable, ok := in.pkg.Info.Uses[name].(*types.Var)
	if !ok || variable.Pkg() == nil || variable.Parent() != variable.Pkg().Scope() {
		return ""
	}
	return variable.Pkg().Path() + "." + variable.Name()
}

// fieldClass follows the fields with these indexes from the expression e, whose type is owner.
func (in *instrumenter) fieldClass(e ast.Expr, owner types.Type, indexes []int) string {
	// A struct type without a name is known by the place that holds it.
	class := in.declaredClass(e)
	for _, index := range indexes {
		if pointer, ok := owner.Underlying().(*types.Pointer); ok {
			owner = pointer.Elem()
		}
		fields, ok := owner.Underlying().(*types.Struct)
		if !ok {
			return ""
		}
		if named, ok := unalias(owner).(*types.Named); ok && named.Obj().Pkg() != nil {
			class = named.Obj().Pkg().Path() + "." + named.Obj().Name()
		}
		if class != "" {
			class += "." + fields.Field(index).Name()
		}
		owner = fields.Field(index).Type()
	}
	return class
}

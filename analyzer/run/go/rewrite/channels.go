// Rewrites sends, receives, range loops and select statements so that the runtime records them. The rewritten form must
// evaluate its operands in the same order as the original.

package main

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
)

func (in *instrumenter) isChannel(e ast.Expr) bool { return isChannelType(in.pkg.Info.TypeOf(e)) }

// isChannelType also accepts a type parameter that is constrained to one channel type.
func isChannelType(t types.Type) bool {
	if t == nil {
		return false
	}
	switch t := t.Underlying().(type) {
	case *types.Chan:
		return true
	case *types.Interface:
		return t.NumEmbeddeds() == 1 && isChannelType(t.EmbeddedType(0))
	case *types.Union:
		return t.Len() == 1 && isChannelType(t.Term(0).Type())
	}
	return false
}

func (in *instrumenter) channelOperation(node ast.Node) {
	switch n := node.(type) {
	case *ast.SendStmt:
		in.send(n)
	case *ast.UnaryExpr:
		if n.Op == token.ARROW {
			function := " _ps.Recv("
			if _, commaOK := in.pkg.Info.TypeOf(n).(*types.Tuple); commaOK {
				function = " _ps.RecvOK("
			}
			in.Wrap(n, function+in.siteOf(n.X), ")")
			in.Replace(n.OpPos, n.OpPos+2, ", ")
		}
	case *ast.RangeStmt:
		if in.isChannel(n.X) {
			in.rangeLoop(n)
		}
	case *ast.SelectStmt:
		in.selectStatement(n)
	case *ast.CallExpr:
		in.channelCall(n)
	}
}

// send prefers one call with both operands, which the compiler evaluates in the order of the statement: in
// `p.ch <- p.open()`, it reads p.ch last. That form cannot convert a constant, or a value of another concrete type.
func (in *instrumenter) send(s *ast.SendStmt) {
	function, separator := "_ps.Send(", ").Value("
	ch, _ := in.pkg.Info.TypeOf(s.Chan).Underlying().(*types.Chan)
	value, hasCall := in.pkg.Info.Types[s.Value], false
	switch operand := stripParens(s.Value).(type) {
	case *ast.CallExpr, *ast.CompositeLit:
		hasCall = value.Value == nil
	case *ast.UnaryExpr:
		hasCall = operand.Op == token.AND || operand.Op == token.ARROW
	}
	if ch != nil && hasCall && (types.Identical(value.Type, ch.Elem()) || types.IsInterface(ch.Elem())) {
		function, separator = "_ps.SendResult(", ", "
	}
	in.Wrap(s, function+in.siteOf(s.Chan)+", ", ")")
	in.Replace(s.Arrow, s.Arrow+2, separator)
}

func (in *instrumenter) channelCall(call *ast.CallExpr) {
	switch callee := in.callee(call).(type) {
	case *types.Builtin:
		if callee.Name() == "make" && in.isChannel(call) {
			in.Wrap(call, "_ps.Make("+in.namedSite(call.Pos(), in.destination(call))+", ", ")")
		} else if callee.Name() == "close" {
			in.Replace(call.Pos(), call.Lparen+1, "_ps.Close("+in.siteOf(call.Args[0])+", ")
		}
	case *types.Func:
		for _, arg := range call.Args {
			if in.isChannel(arg) && !in.isTraced(callee.Pkg()) {
				in.Wrap(arg, "_ps.Escape("+in.siteOf(arg)+", ", ")")
			}
		}
	}
}

// destination names a new channel after the variable or field that receives it, or else its type.
func (in *instrumenter) destination(call *ast.CallExpr) string {
	name := call.Args[0]
	switch parent := in.stack[len(in.stack)-1].(type) {
	case *ast.AssignStmt:
		for i, value := range parent.Rhs {
			if value == call {
				name = parent.Lhs[i]
			}
		}
	case *ast.ValueSpec:
		for i, value := range parent.Values {
			if value == call {
				name = parent.Names[i]
			}
		}
	case *ast.KeyValueExpr:
		name = parent.Key
	}
	return types.ExprString(name)
}

// rangeLoop writes a three-clause loop, whose variable has the same scope in every Go version.
func (in *instrumenter) rangeLoop(loop *ast.RangeStmt) {
	variable, site := "_psValue", in.siteOf(loop.X)
	if loop.Tok == token.DEFINE {
		variable = in.Text(loop.Key)
	} else if loop.Tok == token.ASSIGN {
		in.prepend(loop.Body.Lbrace+1, in.Text(loop.Key)+" = _psValue;")
	}
	in.Replace(loop.For, loop.X.Pos(), fmt.Sprintf("for _psChan, %s, _psOK := _ps.Range(%s, ", variable, site))
	in.Insert(loop.X.End(), fmt.Sprintf("); _psOK; _psOK = _ps.RangeNext(%s, _psChan, &%s)", site, variable))
}

// selectStatement keeps the select and reports its operands and its choice. The enclosing switch
// declares a variable, and unlike a block it can take over the select's label.
func (in *instrumenter) selectStatement(s *ast.SelectStmt) {
	if len(s.Body.List) == 0 {
		in.Wrap(s, "{ _ps.EmptySelect("+in.Site(s.Pos())+"); ", "}")
		return
	}
	cases, blocking := 0, true
	for _, statement := range s.Body.List {
		clause := statement.(*ast.CommClause)
		switch comm := clause.Comm.(type) {
		case nil:
			blocking = false
			in.prepend(clause.Colon+1, "_psSelect.Chose(-1);")
			continue
		case *ast.SendStmt:
			in.handled[comm] = true
			in.Wrap(comm.Chan, " _ps.SendCase(_psSelect, "+in.siteOf(comm.Chan)+", ", ")")
			// A value of a basic type may be untyped, and would get its default type in the wrapper.
			switch in.pkg.Info.TypeOf(comm.Value).Underlying().(type) {
			case *types.Struct, *types.Pointer:
				in.Wrap(comm.Value, "_ps.CaseValue(_psSelect, ", ")")
			}
		case *ast.ExprStmt:
			in.receiveCase(comm.X)
		case *ast.AssignStmt:
			in.receiveCase(comm.Rhs[0])
		}
		in.prepend(clause.Colon+1, fmt.Sprintf("_psSelect.Chose(%d);", cases))
		cases++
	}
	in.Wrap(s, fmt.Sprintf("switch _psSelect := _ps.Select(%s, %d); { default: ", in.Site(s.Pos()), cases), "}")
	in.Insert(s.Body.Rbrace, fmt.Sprintf("; case <-_psSelect.Start(%t): select {}", blocking))
}

func (in *instrumenter) receiveCase(e ast.Expr) {
	receive := stripParens(e).(*ast.UnaryExpr)
	in.handled[receive] = true
	in.Wrap(receive.X, "_ps.RecvCase(_psSelect, "+in.siteOf(receive.X)+", ", ")")
}

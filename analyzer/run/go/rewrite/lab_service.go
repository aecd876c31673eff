// Instruments a service that is built on Raft, such as a key/value server. The trace then shows the commands that it
// submits with Start, the committed entries that it receives, the state that it changes for each, and its snapshots.

package main

import (
	"fmt"
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"strings"
)

// service is a package with a struct that holds a Raft or an RSM.
type service struct {
	*Package
	*serviceState
	bodies    map[types.Object]*labFunc
	constants map[string]bool // the declarations generated so far
}

func instrumentService(p *Package) {
	s := &service{p, findServiceState(p), map[types.Object]*labFunc{}, map[string]bool{}}
	if len(s.servers) == 0 {
		return
	}
	for _, fn := range labFuncs(p) {
		s.bodies[p.Info.Defs[fn.Name]] = fn
	}
	for _, fn := range labFuncs(p) {
		switch {
		case fn.isTester():
		case fn.owner() == "Clerk":
			if listed("Join Leave Move", fn.Name.Name) {
				fn.prepend("defer _ps.CallController(%s, %q).Return()", fn.site(), strings.ToLower(fn.Name.Name))
			}
		default:
			if s.usesState(fn, 2) {
				fn.prepend("_ps.ServiceEnters(%s, %q)", fn.file.namedSite(fn.Pos(), "entry"), fn.Name.Name)
			}
			s.instrumentFunc(fn)
		}
	}
}

// usesState reports whether a function indexes a field of the state, or calls one that does within depth calls.
func (s *service) usesState(fn *labFunc, depth int) (found bool) {
	ast.Inspect(fn.Body, func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.IndexExpr:
			field, _ := s.objectOf(n.X).(*types.Var)
			found = found || s.names[field] != ""
		case *ast.CallExpr:
			callee := s.bodies[s.objectOf(n.Fun)]
			found = found || depth > 0 && callee != nil && s.usesState(callee, depth-1)
		}
		return !found
	})
	return found
}

func (s *service) instrumentFunc(fn *labFunc) {
	f, unwrappable := fn.file, map[ast.Node]bool{}
	eachNode(fn.Body, func(node ast.Node, in ast.Stmt) {
		switch n := node.(type) {
		case *ast.GoStmt:
			unwrappable[n.Call] = true
		case *ast.DeferStmt:
			unwrappable[n.Call] = true
		case *ast.UnaryExpr:
			unwrappable[n.X] = n.Op == token.AND
		case *ast.AssignStmt:
			for i, target := range n.Lhs {
				unwrappable[target] = true
				value := n.Rhs[i*len(n.Rhs)/len(n.Lhs)]
				s.nameConstant(f, target, value)
				if node == in && n.Tok != token.DEFINE {
					s.instrumentWrite(fn, in, target, s.assignment(fn, n, target, value))
				}
			}
		case *ast.IncDecStmt:
			if unwrappable[n.X] = true; node == in {
				s.instrumentWrite(fn, in, n.X, "set")
			}
		case *ast.KeyValueExpr:
			s.nameConstant(f, n.Key, n.Value)
		case *ast.BinaryExpr:
			if n.Op == token.EQL || n.Op == token.NEQ {
				s.nameConstant(f, n.X, n.Y)
			}
		case *ast.SwitchStmt:
			for _, clause := range n.Body.List {
				for _, value := range clause.(*ast.CaseClause).List {
					s.nameConstant(f, n.Tag, value)
				}
			}
		case *ast.RangeStmt:
			if isMap(s.Info.TypeOf(n.X)) {
				f.Insert(in.Pos(), fmt.Sprintf("_ps.ServiceRanges(%s, %q);", f.Site(n.Pos()), types.ExprString(n.X)))
			}
		case *ast.SelectorExpr:
			_, isField := s.Info.Uses[n.Sel].(*types.Var)
			if isField && !unwrappable[n] && bareName(s.Info.TypeOf(n.X)) == "ApplyMsg" && listed(applyFields, n.Sel.Name) {
				f.Wrap(n.X, "_ps.ServiceTakes("+f.Site(n.Pos())+", ", ")")
			}
		case *ast.CallExpr:
			s.instrumentCall(fn, in, n, !unwrappable[n])
		}
	})
}

const applyFields = "CommandValid Command CommandIndex SnapshotValid Snapshot SnapshotIndex"

func (s *service) instrumentCall(fn *labFunc, in ast.Stmt, call *ast.CallExpr, hasResult bool) {
	f, name, result := fn.file, calledName(s.Package, call), s.Info.TypeOf(call)
	site := f.Site(call.Pos())
	switch {
	case name == "Raft.Start" && len(call.Args) == 1 && hasResult && isStartResult(result):
		f.Wrap(call, "_ps.ServiceStarted(", ")")
		f.Wrap(call.Args[0], "_ps.ServiceStarts("+site+", ", ")")
	case name == "Raft.Snapshot" && len(call.Args) == 2 && bareName(s.Info.TypeOf(call.Args[0])) == "int":
		f.Wrap(call.Args[0], "_ps.ServiceSnapshots("+site+", ", ")")
		f.Wrap(call.Args[1], "_ps.ServiceSaves(", ")")
	case name == "Persister.ReadSnapshot" && hasResult:
		f.Wrap(call, "_ps.ServiceLoads(", ")")
	case name == "raft.Make" && hasResult:
		f.Insert(in.Pos(), "_ps.ServiceBoots("+site+");")
	case name == "delete" && call.End() == in.End() && isSimpleStmt(in):
		s.instrumentWrite(fn, in, &ast.IndexExpr{X: call.Args[0], Index: call.Args[1]}, "delete")
	case !hasResult || bareName(result) != "error" || len(call.Args) == 0:
	case isEncoding(name):
		f.Wrap(call, fmt.Sprintf("_ps.ServiceEncoded(%s, ", site), ")")
		if value := call.Args[0]; s.isPure(value) {
			f.Wrap(value, fmt.Sprintf("_ps.ServiceEncodes(%q, ", types.ExprString(value)), ")")
		}
	case isDecoding(name):
		target, covers := call.Args[len(call.Args)-1], ""
		if address, ok := target.(*ast.UnaryExpr); ok {
			target = address.X
		}
		if field, _ := s.writtenField(target); field != nil {
			covers = s.covers(field, s.Info.TypeOf(target))
		}
		f.Wrap(call, fmt.Sprintf("_ps.ServiceDecoded(%s, %q, %q, ", site, types.ExprString(target), covers), ")")
	}
}

func isEncoding(name string) bool { return strings.HasSuffix(name, "Encoder.Encode") }

func isDecoding(name string) bool {
	return strings.HasSuffix(name, "Decoder.Decode") || name == "json.Unmarshal"
}

func isStartResult(t types.Type) bool {
	results, ok := t.(*types.Tuple)
	return ok && results.Len() == 3 &&
		bareName(results.At(0).Type())+bareName(results.At(1).Type())+bareName(results.At(2).Type()) == "intintbool"
}

// assignment classifies an assignment as "set", "push" (onto a slice) or "reset" (of a whole field, unconditionally).
func (s *service) assignment(fn *labFunc, stmt *ast.AssignStmt, target, value ast.Expr) string {
	if calledName(s.Package, value) == "append" {
		return "push"
	}
	literal, _ := value.(*ast.CompositeLit)
	selector, _ := target.(*ast.SelectorExpr)
	isEmpty := calledName(s.Package, value) == "make" || literal != nil && len(literal.Elts) == 0
	if isEmpty && selector != nil && s.servers[bareName(s.Info.TypeOf(selector.X))] {
		for _, unconditional := range fn.Body.List {
			if unconditional == stmt {
				return "reset"
			}
		}
	}
	return "set"
}

// instrumentWrite reads the target again after the statement, under the locks that protected the write.
func (s *service) instrumentWrite(fn *labFunc, stmt ast.Stmt, target ast.Expr, how string) {
	field, index := s.writtenField(target)
	name, covers := s.names[field], ""
	if field != nil {
		covers = s.covers(field, s.Info.TypeOf(target))
	} else if element, ok := target.(*ast.IndexExpr); ok && s.hasTextKeys(element.X) && !s.isCreatedIn(fn, element.X) {
		name = types.ExprString(element.X) // Possibly another name for the store.
	} else {
		return
	}
	key, value := "nil", "nil"
	if index != nil && s.isPure(index) {
		key = types.ExprString(index)
	}
	if how != "delete" && s.isPure(target) && !s.mayMove(stmt, target) {
		value = types.ExprString(target)
	}
	fn.file.Insert(stmt.End(), fmt.Sprintf(";if _psWrite := _ps.ServiceWrites(%s, %q, %q); _psWrite != nil { _psWrite.Record(%q, %s, %s) }",
		fn.file.Site(stmt.Pos()), name, covers, how, key, value))
}

// isCreatedIn reports whether e is a variable that fn sets to a new map, such as a copy of the store.
func (s *service) isCreatedIn(fn *labFunc, e ast.Expr) (found bool) {
	variable, _ := e.(*ast.Ident)
	ast.Inspect(fn.Body, func(node ast.Node) bool {
		if assign, ok := node.(*ast.AssignStmt); ok && variable != nil && len(assign.Lhs) == len(assign.Rhs) {
			for i, value := range assign.Rhs {
				_, isLiteral := value.(*ast.CompositeLit)
				target, _ := assign.Lhs[i].(*ast.Ident)
				isNew := isLiteral || calledName(s.Package, value) == "make"
				found = found || isNew && target != nil && s.Info.Defs[target] == s.Info.Uses[variable]
			}
		}
		return !found
	})
	return found
}

func (s *service) hasTextKeys(e ast.Expr) bool {
	m, ok := s.Info.TypeOf(e).Underlying().(*types.Map)
	return ok && bareName(m.Key().Underlying()) == "string" && isPlainData(m.Elem(), 0)
}

// mayMove reports whether another target of the statement may be an operand of this one, as in `a[i], i = x, i+1`.
func (s *service) mayMove(stmt ast.Stmt, target ast.Expr) bool {
	if assign, ok := stmt.(*ast.AssignStmt); ok {
		for _, other := range assign.Lhs {
			if other != target && strings.Contains(types.ExprString(target), types.ExprString(other)) {
				return true
			}
		}
	}
	return false
}

// isPure reports whether e can be evaluated again without an effect.
func (s *service) isPure(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.Ident:
		return true
	case *ast.BasicLit:
		return !strings.Contains(e.Value, "\n")
	case *ast.ParenExpr:
		return s.isPure(e.X)
	case *ast.StarExpr:
		return s.isPure(e.X)
	case *ast.UnaryExpr:
		return e.Op != token.ARROW && s.isPure(e.X)
	case *ast.SelectorExpr:
		return s.isPure(e.X)
	case *ast.IndexExpr:
		return s.isPure(e.X) && s.isPure(e.Index)
	case *ast.BinaryExpr:
		return s.isPure(e.X) && s.isPure(e.Y)
	case *ast.CallExpr:
		name := calledName(s.Package, e)
		return len(e.Args) == 1 && s.isPure(e.Args[0]) &&
			(s.Info.Types[e.Fun].IsType() || name == "len" || strings.HasSuffix(strings.ToLower(name), "key2shard"))
	}
	return false
}

// nameConstant lets the runtime print a field's number as the constant that the service assigns or compares it to.
func (s *service) nameConstant(f *File, target, value ast.Expr) {
	field, isVariable := s.objectOf(target).(*types.Var)
	named, isConstant := s.objectOf(value).(*types.Const)
	if !isVariable || !isConstant || !field.IsField() || named.Val().Kind() != constant.Int {
		return
	}
	number, isExact := constant.Int64Val(named.Val())
	code := fmt.Sprintf("func init() { _ps.DeclareConstant(%q, %d, %q) }", field.Name(), number, named.Name())
	if isExact && !s.constants[code] {
		s.constants[code] = true
		f.Append(code)
	}
}

func (s *service) objectOf(e ast.Expr) types.Object {
	switch e := e.(type) {
	case *ast.Ident:
		return s.Info.Uses[e]
	case *ast.SelectorExpr:
		return s.Info.Uses[e.Sel]
	}
	return nil
}

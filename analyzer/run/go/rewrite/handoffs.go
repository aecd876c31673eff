// Finds the mutexes that one goroutine may lock and another may unlock, which Go allows. A wait for such a mutex can
// still end after its holder has blocked or exited, so it must not count as a certain hang.

package main

import (
	"go/ast"
	"go/token"
	"go/types"
)

// mutexKey is the variable or field that holds a mutex. It is nil for every mutex behind a pointer or an interface.
type mutexKey = *types.Var

// lockEffect is what a call does to the locks of its caller.
type lockEffect struct{ releases, acquires map[mutexKey]bool }

type handoffs struct {
	pkg     *Package
	bodies  map[*types.Func]*ast.BlockStmt
	effects map[*ast.BlockStmt]*lockEffect
	aliased map[mutexKey]bool // Its address is taken.
	found   map[mutexKey]bool
}

// findHandoffs looks for code that unlocks a mutex without having locked it, and that can be the first code of a
// goroutine: the target of a go statement, a function value, or a function whose callers are unknown.
func findHandoffs(p *Package) *handoffs {
	h := &handoffs{p, map[*types.Func]*ast.BlockStmt{}, map[*ast.BlockStmt]*lockEffect{}, map[mutexKey]bool{}, map[mutexKey]bool{}}
	for _, f := range p.Files {
		for _, decl := range f.AST.Decls {
			if d, ok := decl.(*ast.FuncDecl); ok && d.Body != nil {
				if function, ok := p.Info.Defs[d.Name].(*types.Func); ok {
					h.bodies[function] = d.Body
				}
			}
		}
	}
	inline, called, dynamic := map[ast.Node]bool{}, map[*types.Func]bool{}, map[string]bool{}
	started := map[*ast.CallExpr]bool{}
	for _, f := range p.Files {
		ast.Inspect(f.AST, func(node ast.Node) bool {
			switch n := node.(type) {
			case *ast.GoStmt:
				started[n.Call] = true
			case *ast.CallExpr:
				inline[stripParens(n.Fun)] = !started[n]
				h.noteArguments(n)
			case *ast.UnaryExpr:
				if n.Op == token.AND {
					h.aliased[h.variable(n.X)] = true
				}
			case *ast.FuncLit:
				if !inline[n] {
					h.add(h.effectOf(n.Body))
				}
			case *ast.SelectorExpr:
				inline[n.Sel] = inline[n]
				if key, name := h.operation(n); name == "RLocker" {
					h.aliased[key] = true
				} else if listed("Unlock RUnlock", name) && !inline[n] {
					h.found[key] = true
				}
				if selection := p.Info.Selections[n]; selection != nil && types.IsInterface(selection.Recv()) {
					dynamic[n.Sel.Name] = true
				}
			case *ast.Ident:
				if function, ok := p.Info.Uses[n].(*types.Func); ok && inline[n] {
					called[function.Origin()] = true
				} else if ok {
					h.add(h.effectOf(h.bodies[function.Origin()]))
				}
			}
			return true
		})
	}
	// The labs export helpers such as Raft.Unlock, but do not call them from other packages.
	isLab := usesLabRPC(p.Types, 2)
	for function, body := range h.bodies {
		if !isLab && (function.Exported() || !called[function]) || dynamic[function.Name()] {
			h.add(h.effectOf(body))
		}
	}
	return h
}

func (h *handoffs) add(effect *lockEffect) {
	for key := range effect.releases {
		h.found[key] = true
	}
}

// noteArguments assumes that another package may unlock a mutex that is passed to it.
func (h *handoffs) noteArguments(call *ast.CallExpr) {
	callee, ok := h.pkg.Info.Uses[calleeIdent(call)].(*types.Func)
	if !ok || callee.Pkg() == nil || callee.Pkg() == h.pkg.Types || callee.Pkg().Path() == "sync" {
		return
	}
	for _, arg := range call.Args {
		if t := h.pkg.Info.TypeOf(arg); t == nil || !listed("*sync.Mutex *sync.RWMutex sync.Locker", t.String()) {
			continue
		}
		if address, ok := stripParens(arg).(*ast.UnaryExpr); ok && address.Op == token.AND {
			arg = address.X
		}
		h.found[h.variable(arg)] = true
	}
}

// includes reports whether the mutex of a method call may be unlocked by a goroutine that has not locked it.
func (h *handoffs) includes(method *ast.SelectorExpr) bool {
	key, name := h.operation(method)
	if name == "" {
		return false
	}
	for other := range h.found {
		if other == key || other == nil && h.isAliased(key) || key == nil && h.isAliased(other) {
			return true
		}
	}
	return false
}

// isAliased reports whether a pointer or a sync.Locker may refer to the mutex.
func (h *handoffs) isAliased(key mutexKey) bool { return h.aliased[key] || key.Embedded() }

func keyOf(object types.Object) mutexKey {
	if v, ok := object.(*types.Var); ok && listed("sync.Mutex sync.RWMutex", v.Type().String()) {
		return v.Origin()
	}
	return nil
}

func (h *handoffs) variable(e ast.Expr) mutexKey {
	return keyOf(h.pkg.Info.Uses[calleeIdent(&ast.CallExpr{Fun: e})])
}

// operation returns the mutex and the name of one of its methods, or an empty name for any other expression.
func (h *handoffs) operation(e ast.Expr) (mutexKey, string) {
	method, _ := stripParens(e).(*ast.SelectorExpr)
	selection := h.pkg.Info.Selections[method]
	if selection == nil || selection.Kind() == types.FieldVal {
		return nil, ""
	}
	name, owner := method.Sel.Name, selection.Obj().Type().(*types.Signature).Recv().Type()
	if !listed("*sync.Mutex *sync.RWMutex", owner.String()) && !(types.IsInterface(owner) && listed("Lock Unlock", name)) {
		return nil, ""
	}
	key, outer := h.variable(method.X), selection.Recv()
	for _, index := range selection.Index()[:len(selection.Index())-1] {
		if pointer, ok := outer.Underlying().(*types.Pointer); ok {
			outer = pointer.Elem()
		}
		field := outer.Underlying().(*types.Struct).Field(index)
		key, outer = keyOf(field), field.Type()
	}
	return key, name
}

func (h *handoffs) effectOfCall(call *ast.CallExpr) *lockEffect {
	switch key, name := h.operation(call.Fun); {
	case listed("Unlock RUnlock", name):
		return &lockEffect{releases: map[mutexKey]bool{key: true}}
	case listed("Lock RLock TryLock TryRLock", name):
		return &lockEffect{acquires: map[mutexKey]bool{key: true}}
	}
	if literal, ok := stripParens(call.Fun).(*ast.FuncLit); ok {
		return h.effectOf(literal.Body)
	}
	if function, ok := h.pkg.Info.Uses[calleeIdent(call)].(*types.Func); ok {
		return h.effectOf(h.bodies[function.Origin()])
	}
	return &lockEffect{}
}

// effectOf walks a function in source order. After a branch, a lock counts as held if it is on either path.
func (h *handoffs) effectOf(body *ast.BlockStmt) *lockEffect {
	if effect := h.effects[body]; effect != nil {
		return effect
	}
	effect := &lockEffect{map[mutexKey]bool{}, map[mutexKey]bool{}}
	if h.effects[body] = effect; body == nil {
		return effect
	}
	held, locked, deferred := map[mutexKey]int{}, map[mutexKey]bool{}, map[mutexKey]bool{}
	var visit func(ast.Node) bool
	branch := func(statements []ast.Stmt) {
		before := map[mutexKey]int{}
		for key, count := range held {
			before[key] = count
		}
		for _, statement := range statements {
			ast.Inspect(statement, visit)
		}
		for key, count := range before {
			if held[key] < count {
				held[key] = count
			}
		}
	}
	visit = func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.FuncLit, *ast.GoStmt:
		case *ast.BlockStmt:
			branch(n.List)
		case *ast.CaseClause:
			branch(n.Body)
		case *ast.CommClause:
			branch(n.Body)
		case *ast.DeferStmt:
			for key := range h.effectOfCall(n.Call).releases {
				deferred[key] = true
			}
		case *ast.CallExpr:
			call := h.effectOfCall(n)
			if call == effect {
				return true // Recursion adds nothing.
			}
			for key := range call.releases {
				if held[key] > 0 {
					held[key]--
				} else {
					effect.releases[key] = true
				}
			}
			for key := range call.acquires {
				held[key], locked[key] = held[key]+1, true
			}
			return true
		default:
			return true
		}
		return false
	}
	for _, statement := range body.List {
		ast.Inspect(statement, visit)
	}
	for key := range deferred {
		if delete(held, key); !locked[key] {
			effect.releases[key] = true
		}
	}
	for key, count := range held {
		if count > 0 {
			effect.acquires[key] = true
		}
	}
	return effect
}

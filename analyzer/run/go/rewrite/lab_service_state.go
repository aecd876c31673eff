// Finds the fields of a service built on Raft, such as a key/value server, that can hold its replicated state. Writes
// to those fields are recorded, so that the analyzer can compare the replicas.

package main

import (
	"go/ast"
	"go/types"
	"sort"
	"strings"
)

// serviceState describes the data that is reachable from a package's server structs.
type serviceState struct {
	pkg     *Package
	servers map[string]bool
	names   map[*types.Var]string // "Type.field"
	dropped map[*types.Var]bool   // unexported fields of decoded types, which gob and JSON skip
}

func findServiceState(p *Package) *serviceState {
	s := &serviceState{p, map[string]bool{}, map[*types.Var]string{}, map[*types.Var]bool{}}
	for _, t := range s.declaredTypes() {
		fields, _ := t.Underlying().(*types.Struct)
		for i := 0; fields != nil && i < fields.NumFields(); i++ {
			if name := bareName(t); listed("Raft RSM", bareName(fields.Field(i).Type())) && !listed("config rfsrv", name) {
				s.servers[name] = true
				s.walk(t, map[types.Type]bool{}, func(owner types.Type, field *types.Var) bool {
					if s.names[field] = field.Name(); !strings.HasPrefix(bareName(owner), "struct") {
						s.names[field] = bareName(owner) + "." + field.Name()
					}
					return true
				})
			}
		}
	}
	for _, fn := range labFuncs(p) {
		eachNode(fn.Body, func(node ast.Node, _ ast.Stmt) {
			if call, ok := node.(*ast.CallExpr); ok && len(call.Args) > 0 && isDecoding(calledName(p, call)) {
				s.walk(p.Info.TypeOf(call.Args[len(call.Args)-1]), map[types.Type]bool{}, s.noteDropped)
			}
		})
	}
	return s
}

func (s *serviceState) noteDropped(owner types.Type, field *types.Var) bool {
	for _, method := range []string{"GobDecode", "UnmarshalBinary", "UnmarshalJSON"} {
		if hasMember(s.pkg, owner, method) {
			return false
		}
	}
	s.dropped[field] = !field.Exported()
	return field.Exported()
}

func (s *serviceState) declaredTypes() (all []types.Type) {
	scope := s.pkg.Types.Scope()
	for _, name := range scope.Names() {
		if declared, ok := scope.Lookup(name).(*types.TypeName); ok {
			all = append(all, declared.Type())
		}
	}
	return all
}

// isMachinery reports whether a type belongs to the course's infrastructure or to synchronization.
func isMachinery(t types.Type) bool {
	named, ok := unalias(pointee(t)).(*types.Named)
	if !ok || named.Obj().Pkg() == nil {
		return false
	}
	return listed("sync atomic time context log labrpc raft raftapi tester", named.Obj().Pkg().Name()) ||
		listed("Clerk RSM", named.Obj().Name())
}

// isPlainData rejects waiter tables and other types that hold channels, functions or locks near their surface.
func isPlainData(t types.Type, depth int) bool {
	if t == nil || isMachinery(t) {
		return false
	}
	switch u := t.Underlying().(type) {
	case *types.Chan, *types.Signature:
		return false
	case interface{ Elem() types.Type }:
		return depth > 4 || isPlainData(u.Elem(), depth+1)
	case *types.Struct:
		for i := 0; i < u.NumFields(); i++ {
			field := u.Field(i).Type()
			if _, isChannel := pointee(field).Underlying().(*types.Chan); isChannel || bareName(field) == "Cond" {
				return false
			}
		}
	}
	return true
}

// walk visits the data fields that are reachable from t, and descends into those for which visit returns true.
func (s *serviceState) walk(t types.Type, seen map[types.Type]bool, visit func(owner types.Type, field *types.Var) bool) {
	if t == nil || seen[t] {
		return
	}
	seen[t] = true
	switch u := t.Underlying().(type) {
	case interface{ Elem() types.Type }:
		s.walk(u.Elem(), seen, visit)
	case *types.Interface:
		for _, declared := range s.declaredTypes() {
			if !u.Empty() && !s.servers[bareName(declared)] && types.Implements(types.NewPointer(declared), u) {
				s.walk(declared, seen, visit)
			}
		}
	case *types.Struct:
		for i := 0; i < u.NumFields(); i++ {
			if field := u.Field(i); isPlainData(field.Type(), 0) && visit(t, field) {
				s.walk(field.Type(), seen, visit)
			}
		}
	}
}

// covers lists a field and the fields that an assignment of type t to it replaces, separated by spaces.
func (s *serviceState) covers(field *types.Var, t types.Type) string {
	var inner []string
	s.walk(t, map[types.Type]bool{}, func(_ types.Type, field *types.Var) bool {
		if s.names[field] != "" && !s.dropped[field] {
			inner = append(inner, s.names[field])
		}
		return !s.dropped[field]
	})
	sort.Strings(inner)
	return strings.Join(append([]string{s.names[field]}, inner...), " ")
}

// writtenField returns the innermost state field in target and the last index, or no field for a part of a local variable.
func (s *serviceState) writtenField(target ast.Expr) (field *types.Var, index ast.Expr) {
	for isShared := false; ; {
		switch e := stripParens(target).(type) {
		case *ast.StarExpr:
			target, isShared = e.X, true
		case *ast.IndexExpr:
			if index == nil {
				index = e.Index
			}
			_, isArray := s.pkg.Info.TypeOf(e.X).Underlying().(*types.Array)
			target, isShared = e.X, isShared || !isArray
		case *ast.SelectorExpr:
			selected, _ := s.pkg.Info.Uses[e.Sel].(*types.Var)
			owner := s.pkg.Info.TypeOf(e.X)
			if owner == nil || field == nil && s.names[selected] == "" {
				return nil, index
			}
			if field == nil {
				field = selected
			}
			target, isShared = e.X, isShared || pointee(owner) != owner
		default:
			if !isShared {
				return nil, index
			}
			return field, index
		}
	}
}

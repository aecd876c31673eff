// Infers which fields of a lab solution's Raft struct hold the term, vote, log and other state of the Raft paper.

package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"regexp"
	"sort"
	"strings"
)

var mappingKeys = []string{
	"term", "role", "leader", "candidate", "vote", "log", "entry_term", "entry_command", "entry_index",
	"snapshot_index", "commit", "next_index", "match_index", "log_end", "snapshot_term", "last_applied",
}

// binding is a Go expression over `rf` and `peer`, or over `entry` for the fields of a log entry.
type binding struct {
	expr string
	typ  types.Type
	path []types.Object // the fields and constants that it names, outermost first
}

func (b *binding) leaf() types.Object { return b.path[len(b.path)-1] }

type objectSet map[types.Object]bool

// stateMapping binds the keys that were inferred or configured.
type stateMapping struct {
	p          *Package
	raft       *types.TypeName
	needsNodes string // the gap outside a scenario, if its id or members are unknown
	isNode     bool   // it is not the Raft of a lab
	storeCalls []*storeCall
	bodies     map[types.Object]*labFunc
	pointers   map[types.Object]ast.Expr // local variables that hold the address of a field
	keys       map[string]*binding
	problems   []string
	predicates objectSet // the boolean functions that handlers call
	statuses   objectSet // the fields that replies have in place of a flag
}

func (m *stateMapping) method(name string) *labFunc { return findFunc(m.p, m.raft.Name(), name) }

func (m *stateMapping) isTester(fn *labFunc) bool {
	return fn.file.isTest() || !m.isNode && fn.isTester()
}

func hasBasic(t types.Type, info types.BasicInfo) bool {
	basic, ok := t.Underlying().(*types.Basic)
	return ok && basic.Info()&info != 0
}

func isAtomicType(t types.Type) bool { return strings.HasPrefix(pointee(t).String(), "sync/atomic.") }

func isCounter(t types.Type) bool {
	return hasBasic(t, types.IsInteger) || isAtomicType(t) && strings.Contains(strings.ToLower(bareName(t)), "int")
}

func isVote(t types.Type) bool { return isCounter(pointee(t)) }

func isEnum(t types.Type) bool {
	return isAtomicType(t) || hasBasic(t, types.IsInteger|types.IsString|types.IsBoolean)
}

func isMap(t types.Type) bool {
	_, ok := t.Underlying().(*types.Map)
	return ok
}

// elementOf returns the element type of a slice, an array or a map with integer keys, and otherwise the invalid type.
func elementOf(t types.Type) types.Type {
	switch t := t.Underlying().(type) {
	case *types.Slice:
		return t.Elem()
	case *types.Array:
		return t.Elem()
	case *types.Map:
		if hasBasic(t.Key(), types.IsInteger) {
			return t.Elem()
		}
	}
	return types.Typ[types.Invalid]
}

func isPerPeer(t types.Type) bool {
	table, ok := t.Underlying().(*types.Map)
	return isCounter(elementOf(t)) && (!ok || table.Key() == types.Typ[types.Int])
}

func isLog(t types.Type) bool {
	entry := elementOf(pointee(t))
	return bestMatch(fieldsOf(nil, &binding{typ: entry}), types.IsInterface, ".") != nil && bareName(entry) != "ClientEnd"
}

// fieldsOf lists the fields under root, shallowest first. A package limits them to those that it can access.
func fieldsOf(pkg *types.Package, root *binding) []*binding {
	all := []*binding{root}
	for at := 0; at < len(all); at++ {
		outer := all[at]
		if only := onlyImplementation(pkg, outer.typ); only != nil {
			outer = &binding{outer.expr + ".(*" + bareName(only) + ")", only, outer.path}
		}
		fields, ok := pointee(outer.typ).Underlying().(*types.Struct)
		if name := bareName(outer.typ); !ok || len(outer.path) > 3 || at > 0 && (name == "Raft" || name == "Persister" || root.expr == "rf" && name == bareName(root.typ)) {
			continue
		}
		for i := 0; i < fields.NumFields(); i++ {
			if field := fields.Field(i); field.Name() != "_" && (pkg == nil || field.Pkg() == pkg || field.Exported()) {
				path := append(append([]types.Object{}, outer.path...), field)
				all = append(all, &binding{outer.expr + "." + field.Name(), field.Type(), path})
			}
		}
	}
	return all[1:]
}

// onlyImplementation returns the pointer type that a value of the package's own interface must have, if there is one.
func onlyImplementation(pkg *types.Package, t types.Type) (found types.Type) {
	methods, _ := t.Underlying().(*types.Interface)
	named, _ := unalias(t).(*types.Named)
	if pkg == nil || methods == nil || methods.Empty() || named == nil || named.Obj().Pkg() != pkg {
		return nil
	}
	for _, name := range pkg.Scope().Names() {
		declared, _ := pkg.Scope().Lookup(name).(*types.TypeName)
		if declared != nil && types.Implements(types.NewPointer(declared.Type()), methods) {
			if found != nil || types.Implements(declared.Type(), methods) {
				return nil
			}
			found = types.NewPointer(declared.Type())
		}
	}
	return found
}

// bestMatch returns the first candidate of a suitable type for the earliest pattern. Case and underscores are ignored.
func bestMatch(candidates []*binding, suits func(types.Type) bool, patterns ...string) *binding {
	for _, pattern := range patterns {
		re := regexp.MustCompile(pattern)
		for _, b := range candidates {
			if re.MatchString(strings.ToLower(strings.ReplaceAll(b.expr, "_", ""))) && suits(b.typ) {
				return b
			}
		}
	}
	return nil
}

func (set objectSet) filter(candidates []*binding) (kept []*binding) {
	for _, b := range candidates {
		if set[b.leaf()] {
			kept = append(kept, b)
		}
	}
	return kept
}

// reach visits the nodes of fn and of the package's functions that it uses, transitively.
func (m *stateMapping) reach(fn *labFunc, seen map[*labFunc]bool, visit func(ast.Node)) {
	if fn == nil || seen[fn] {
		return
	}
	seen[fn] = true
	eachNode(fn.Body, func(node ast.Node, _ ast.Stmt) {
		visit(node)
		if id, ok := node.(*ast.Ident); ok {
			m.reach(m.bodies[m.p.Info.Uses[id]], seen, visit)
		}
	})
}

func (m *stateMapping) eachSolutionNode(visit func(ast.Node)) {
	for _, fn := range labFuncs(m.p) {
		if !m.isTester(fn) {
			eachNode(fn.Body, func(node ast.Node, _ ast.Stmt) { visit(node) })
		}
	}
}

// notePointer recognizes `p := &rf.field`, with or without a conversion.
func (m *stateMapping) notePointer(node ast.Node) {
	assign, ok := node.(*ast.AssignStmt)
	if !ok || assign.Tok != token.DEFINE || len(assign.Lhs) != len(assign.Rhs) {
		return
	}
	for i, value := range assign.Rhs {
		if cast, ok := value.(*ast.CallExpr); ok && m.p.Info.Types[cast.Fun].IsType() {
			value = cast.Args[0]
		}
		address, ok := value.(*ast.UnaryExpr)
		if variable := m.p.Info.Defs[assign.Lhs[i].(*ast.Ident)]; ok && address.Op == token.AND && variable != nil {
			m.pointers[variable] = address.X
		}
	}
}

func (m *stateMapping) usedBy(fn *labFunc) objectSet {
	used := objectSet{}
	m.reach(fn, map[*labFunc]bool{}, func(node ast.Node) {
		if id, ok := node.(*ast.Ident); ok {
			used[m.p.Info.Uses[id]] = true
		}
	})
	return used
}

// evaluate type-checks a configured expression.
func (m *stateMapping) evaluate(text string) (*binding, error) {
	if _, err := parser.ParseExpr(text); err != nil {
		return nil, err
	}
	prelude := ""
	if log := m.keys["log"]; log != nil {
		prelude = "entry := " + log.expr + "[0]; _ = entry;"
	} else if entry := m.storedEntry(); entry != nil && strings.HasPrefix(text, "entry.") {
		for _, field := range fieldsOf(m.p.Types, &binding{expr: "entry", typ: entry}) {
			if field.expr == text {
				return field, nil
			}
		}
	}
	if field := m.fieldOfGetter(text); field != nil {
		return field, nil
	}
	fn, err := parser.ParseExprFrom(m.p.Fset, "", "func(rf *"+m.raft.Name()+", peer int) {"+prelude+"_ = "+text+"}", 0)
	if err != nil {
		return nil, err
	}
	info := &types.Info{Types: map[ast.Expr]types.TypeAndValue{}, Uses: map[*ast.Ident]types.Object{}}
	if err := types.CheckExpr(m.p.Fset, m.p.Types, token.NoPos, fn, info); err != nil {
		return nil, err
	}
	body := fn.(*ast.FuncLit).Body.List
	value := body[len(body)-1].(*ast.AssignStmt).Rhs[0]
	b := &binding{expr: text, typ: info.TypeOf(value)}
	ast.Inspect(value, func(node ast.Node) bool {
		id, _ := node.(*ast.Ident)
		switch used := info.Uses[id].(type) {
		case *types.Func:
			err = fmt.Errorf("expected fields, or a getter that returns one field, not a call of %s", used.Name())
		case *types.Const:
			b.path = append(b.path, used)
		case *types.Var:
			if used.IsField() {
				b.path = append(b.path, used)
			}
		}
		return true
	})
	return b, err
}

var getterCall = regexp.MustCompile(`^rf\.([\pL\pN_]+)\(\)$`)

// fieldOfGetter resolves `rf.getTerm()` to the one field that the getter returns, under a lock or atomically.
// Calling it instead would take its lock, possibly within the critical section that is being recorded.
func (m *stateMapping) fieldOfGetter(text string) *binding {
	match := getterCall.FindStringSubmatch(text)
	if match == nil {
		return nil
	}
	method, _, _ := types.LookupFieldOrMethod(m.raft.Type(), true, m.p.Types, match[1])
	computes := false
	m.reach(m.bodies[method], map[*labFunc]bool{}, func(node ast.Node) {
		switch node.(type) {
		case *ast.BinaryExpr, *ast.IndexExpr, *ast.IfStmt, *ast.SwitchStmt:
			computes = true
		}
	})
	var found []*binding
	for _, field := range m.usedBy(m.bodies[method]).filter(ownFields(m.raft)) {
		if isEnum(field.typ) && (found == nil || field.leaf() != found[0].leaf()) {
			found = append(found, field)
		}
	}
	if computes || len(found) != 1 {
		return nil
	}
	return found[0]
}

// bind sets key to its configured expression, or else to the best candidate.
func (m *stateMapping) bind(key string, candidates []*binding, suits func(types.Type) bool, patterns ...string) {
	text, configured := m.p.Map[key]
	if !configured {
		m.keys[key] = bestMatch(candidates, suits, patterns...)
		return
	}
	if text == "none" {
		return
	}
	b, err := m.evaluate(text)
	switch {
	case err != nil:
	case !suits(b.typ):
		err = fmt.Errorf("unsupported type %s", bareName(b.typ))
	case b.path == nil && !listed("leader candidate stopped", key):
		err = fmt.Errorf("expected a field")
	default:
		m.keys[key] = b
		return
	}
	m.reject(key, regexp.MustCompile(`^\d+:\d+: `).ReplaceAllString(err.Error(), ""))
}

func (m *stateMapping) reject(key, why string) {
	m.keys[key] = nil
	m.problems = append(m.problems, fmt.Sprintf("invalid `%s = %q` under [go] in peerscope.toml: %s", key, m.p.Map[key], why))
}

// roleValues lists the constants that are assigned to or compared with the role, then all others of the package.
func (m *stateMapping) roleValues() (values []*binding) {
	role := m.keys["role"]
	pair := func(field, value ast.Expr) {
		selector, ok := field.(*ast.SelectorExpr)
		if ok && m.p.Info.Uses[selector.Sel] == role.leaf() {
			if b, err := m.evaluate(types.ExprString(value)); err == nil && !strings.Contains(b.expr, "rf.") {
				values = append(values, b)
			}
		}
	}
	for _, fn := range append([]*labFunc{m.method("GetState")}, labFuncs(m.p)...) {
		if fn == nil {
			continue
		}
		eachNode(fn.Body, func(node ast.Node, _ ast.Stmt) {
			switch n := node.(type) {
			case *ast.BinaryExpr:
				pair(n.X, n.Y)
				pair(n.Y, n.X)
			case *ast.AssignStmt:
				for i, value := range n.Rhs {
					pair(n.Lhs[i], value)
				}
			}
		})
	}
	var constants []*binding
	if hasBasic(role.typ, types.IsBoolean) && strings.HasSuffix(strings.ToLower(role.expr), "leader") {
		values = append(values, &binding{expr: "true", typ: role.typ})
	}
	for _, name := range m.p.Types.Scope().Names() {
		c, ok := m.p.Types.Scope().Lookup(name).(*types.Const)
		if ok && (types.AssignableTo(c.Type(), role.typ) || isCounter(role.typ) && isCounter(c.Type())) {
			constants = append(constants, &binding{name, c.Type(), []types.Object{c}})
		}
	}
	return append(append(values, m.usedBy(m.method("GetState")).filter(constants)...), constants...)
}

func (m *stateMapping) inferElection(fields []*binding) {
	reported := m.usedBy(m.method("GetState"))
	likely := append(reported.filter(fields), fields...)
	m.bind("term", likely, isCounter, namesOf("term")...)
	m.bind("role", reported.filter(fields), isEnum, namesOf("role")...)
	if _, configured := m.p.Map["role"]; m.keys["role"] == nil && !configured {
		m.bind("role", fields, isEnum, `(role|state|status|identity)$`)
	}
	if role := m.keys["role"]; role != nil {
		values := m.roleValues()
		m.bind("leader", values, isEnum, namesOf("leader")...)
		m.bind("candidate", values, isEnum, namesOf("candidate")...)
	}
	// A GetState that reads no integer, such as one that asks another goroutine, is checked at run time only.
	for _, key := range []string{"term", "role", "leader"} {
		b, direct := m.keys[key], bestMatch(reported.filter(fields), isCounter, "term") != nil
		if direct && m.p.Map[key] != "" && b != nil && b.path != nil && b.leaf().Pkg() != nil && !reported[b.leaf()] {
			m.reject(key, "GetState does not use "+b.leaf().Name())
		}
	}
	if m.keys["vote_call"] != nil {
		return
	}
	m.bind("vote", fields, func(t types.Type) bool { return isVote(t) || m.isNode && isID(pointee(t)) }, namesOf("vote")...)
}

// inferProgress accepts one integer per peer, either directly or in a slice of structs.
func (m *stateMapping) inferProgress(fields []*binding) {
	var candidates []*binding
	for _, b := range fields {
		// Outside the labs, a position in a slice need not be an id.
		if id := m.keys["id"]; m.isNode && (id == nil || !isCounter(id.typ) || !isMap(b.typ) && id.leaf().Name() != "me") {
			continue
		}
		if isPerPeer(b.typ) {
			candidates = append(candidates, b)
		} else if table, ok := b.typ.Underlying().(*types.Map); !ok || table.Key() == types.Typ[types.Int] {
			candidates = append(candidates, fieldsOf(m.p.Types, &binding{b.expr + "[peer]", elementOf(b.typ), b.path})...)
		}
	}
	for _, key := range []string{"next_index", "match_index"} {
		m.bind(key, candidates, func(t types.Type) bool { return isPerPeer(t) || isCounter(t) }, namesOf(key)...)
		if b := m.keys[key]; b != nil && isPerPeer(b.typ) == strings.Contains(b.expr, "[peer]") {
			m.reject(key, "expected rf.SLICE or rf.SLICE[peer].FIELD")
		}
	}
}

func newMapping(p *Package, raft *types.TypeName) *stateMapping {
	m := &stateMapping{p: p, raft: raft, bodies: map[types.Object]*labFunc{}, pointers: map[types.Object]ast.Expr{}, keys: map[string]*binding{}, predicates: objectSet{}, statuses: objectSet{}}
	for _, fn := range labFuncs(p) {
		m.bodies[p.Info.Defs[fn.Name]] = fn
	}
	return m
}

// inferMapping maps the Raft of a lab.
func inferMapping(p *Package) *stateMapping {
	m := newMapping(p, p.Types.Scope().Lookup("Raft").(*types.TypeName))
	m.infer()
	return m
}

func (m *stateMapping) infer() {
	p, keys := m.p, mappingKeys
	m.eachSolutionNode(m.notePointer)
	fields := fieldsOf(p.Types, &binding{expr: "rf", typ: m.raft.Type()})
	if m.isNode {
		keys, fields = concat(nodeKeys, keys), ownFields(m.raft)
	}
	for key := range p.Map {
		if known := strings.Join(keys, ", "); key != waitsKey && key != rpcValuesKey && key != dependenciesKey && !strings.Contains(" "+known+",", " "+key+",") {
			m.reject(key, "expected one of the keys "+known)
		}
	}
	sort.Strings(m.problems)
	if m.isNode {
		m.bindStoreCalls()
	}
	m.inferElection(fields)
	m.inferLog(fields)
	m.inferLogEnd(fields)
	if m.isNode {
		m.inferIdentity(fields)
	} else {
		m.bind("snapshot_term", outsideApplyMessages(fields), isCounter, namesOf("snapshot_term")...)
		m.bind("last_applied", fields, isCounter, namesOf("last_applied")...)
	}
	m.inferProgress(fields)
	for _, need := range [][2]string{
		{"term", "rf.FIELD"}, {"role", "rf.FIELD"}, {"leader", "CONSTANT"}, {"vote", "rf.FIELD"}, {"log", "rf.SLICE"},
		{"entry_term", "entry.FIELD"}, {"commit", "rf.FIELD"}, {"next_index", "rf.SLICE"}, {"match_index", "rf.SLICE"},
	} {
		key := need[0]
		follows := key == "leader" && m.keys["role"] == nil || key == "entry_term" && m.keys["log"] == nil
		effect := " and is not recorded"
		if call := map[string]string{"vote": "vote_call", "log": "append_call"}[key]; m.isNode && call != "" {
			follows, effect = p.Map[call] != "", effect+" (in a store, it needs `"+call+"`)"
		}
		follows = follows || m.isNode && strings.HasSuffix(key, "_index")
		if (key == "role" || key == "leader") && m.keys["term"] != nil {
			effect = ", so roles are inferred from requests"
		}
		if m.keys[key] == nil && p.Map[key] == "" && !follows {
			m.problems = append(m.problems, fmt.Sprintf(
				"Raft's `%s` was not found%s; add `%[1]s = %[3]q` under [go] in peerscope.toml", key, effect, need[1]))
		}
	}
}

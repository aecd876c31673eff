// Recognizes a Raft implementation that is not a solution of the 6.824 / 6.5840 labs. It finds the struct that
// represents a peer, and the fields that hold the peer's id and the members of its cluster.

package main

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"strings"
)

// nodeKeys are the settings that only a Raft outside the labs has.
var nodeKeys = []string{"type", "id", "members", "voter", "stopped", "vote_call", "append_call", "truncate_call", "last_index", "last_term"}

func anyType(types.Type) bool { return true }

func isID(t types.Type) bool { return hasBasic(t, types.IsInteger|types.IsString) }

func isBytes(t types.Type) bool {
	slice, ok := t.Underlying().(*types.Slice)
	return ok && types.Identical(slice.Elem(), types.Typ[types.Byte])
}

func isSender(t types.Type) bool { return isID(t) || isBytes(t) }

// ownFields lists the fields under a type that its own package declares.
func ownFields(declared *types.TypeName) (own []*binding) {
	for _, field := range fieldsOf(declared.Pkg(), &binding{expr: "rf", typ: declared.Type()}) {
		if field.leaf().Pkg() == declared.Pkg() {
			own = append(own, field)
		}
	}
	return own
}

const termPattern = `\.(cur\w*)?term$`

var idPatterns = []string{`^rf\.(me|id|self|(my|self|local|node|server|peer)id)$`, `^rf\.(conf|config|cfg|opts|options)\.(local|node)?id$`}

var memberPatterns = []string{`^rf\.((conf|config|cfg|opts|options)\.)?(peer|member|node|server|voter|other)(id)?s$`, `^rf\.cluster$`}

// findRaftType returns the configured type, or else the inferred one.
func findRaftType(p *Package) *types.TypeName {
	if name := p.Map["type"]; name != "" {
		found, _ := p.Types.Scope().Lookup(strings.TrimPrefix(name, p.Name+".")).(*types.TypeName)
		return found
	}
	return inferRaftType(p.Types)
}

// checkRaftType rejects a `type` that no package declares, which would otherwise turn off the Raft detectors silently.
func (r *rewriter) checkRaftType() error {
	if name := r.overrides["type"]; name != "" && name != "none" && len(r.mapping) == 0 && len(r.untraced) == 0 {
		return fmt.Errorf("invalid `type = %q` under [go] in peerscope.toml: expected a struct of this module, or \"none\"", name)
	}
	return nil
}

// reportImportedRaft reports a gap for a Raft in a dependency, whose source is not instrumented.
func reportImportedRaft(p *Package) {
	for _, imported := range p.Types.Imports() {
		host, _, _ := strings.Cut(imported.Path(), "/")
		if p.Map["type"] != "" || rewrittenPackages[imported.Path()] || !strings.Contains(host, ".") {
			continue
		}
		if declared := inferRaftType(imported); declared != nil {
			unrecognizedRaft(p, declared, imported.Path()+" is outside your module",
				"add a copy of it to a go.work, or set `type = \"none\"` under [go] in peerscope.toml")
		} else if p.inNodes && imported.Name() == "raft" {
			p.UnrecognizedRaft(token.NoPos, "the Raft state in `"+imported.Path()+"` was not recognized: it is outside your module")
		}
	}
}

// reportPassiveRaft reports a gap for a Raft that has no lock or channel, because its caller steps it.
func reportPassiveRaft(p *Package) {
	if !p.inNodes || p.Name != "raft" || p.Map["type"] != "" {
		return
	}
	for _, name := range p.Types.Scope().Names() {
		declared, ok := p.Types.Scope().Lookup(name).(*types.TypeName)
		if !ok {
			continue
		}
		own := ownFields(declared)
		if bestMatch(own, isCounter, termPattern) != nil && bestMatch(own, isID, `\.vote(d?for)?$`) != nil {
			unrecognizedRaft(p, declared, "it has no lock or channel", "if it is a peer, name it as `type` under [go] in peerscope.toml")
			return
		}
	}
}

// inferRaftType returns the struct that has Raft's term, and its vote or its commit index. Of the structs that contain
// each other, it is the innermost one with an id.
func inferRaftType(pkg *types.Package) (found *types.TypeName) {
	best := 0
	for _, name := range pkg.Scope().Names() {
		declared, ok := pkg.Scope().Lookup(name).(*types.TypeName)
		if !ok || declared.IsAlias() {
			continue
		}
		// A message or a status has such fields too, but no lock or channel.
		own, isLive := ownFields(declared), false
		for _, field := range own {
			_, isChannel := field.typ.Underlying().(*types.Chan)
			isLive = isLive || isChannel || strings.HasSuffix(bareName(field.typ), "Mutex")
		}
		term := bestMatch(own, isCounter, termPattern)
		if !isLive || term == nil || bestMatch(own, anyType, `\.voted?for$`, `\.commitindex$`) == nil {
			continue
		}
		rank := 10 - len(term.path)
		if bestMatch(own, isID, idPatterns...) != nil {
			rank += 10
		}
		if rank > best {
			found, best = declared, rank
		}
	}
	return found
}

// instrumentNode records the package's Raft, or reports why it cannot.
func instrumentNode(p *Package) {
	declared := findRaftType(p)
	if declared == nil {
		reportImportedRaft(p)
		reportPassiveRaft(p)
		return
	}
	m := newMapping(p, declared)
	m.isNode = true
	m.infer()
	for _, key := range concat(nodeKeys, mappingKeys) {
		m.print(key)
	}
	var missing []string
	for _, key := range []string{"id", "members", "term", "role", "leader"} {
		if m.keys[key] == nil && (key != "leader" || m.keys["role"] != nil) {
			missing = append(missing, "`"+key+"`")
		}
	}
	hasRoles := m.keys["term"] != nil && m.keys["role"] != nil && m.keys["leader"] != nil
	if missing != nil && hasRoles && (p.inNodes || m.listsMembersWithoutIDs()) {
		m.needsNodes = fmt.Sprintf("Raft's rules in tests other than scenarios, because %s has no usable %s; name that under [go] in peerscope.toml", declared.Name(), strings.Join(missing, ", "))
		missing = nil
	}
	switch {
	case missing != nil:
		for _, problem := range m.problems {
			if strings.HasPrefix(problem, "invalid") {
				p.Gap(declared.Pos(), problem)
			}
		}
		unrecognizedRaft(p, declared, "found no "+strings.Join(missing, ", "),
			"run `peerscope test --print-mapping`, and name what is missing under [go] in peerscope.toml")
	case m.constructors() == nil:
		// A test's own function cannot serve: the accessors go into the constructor's file, and the program needs them too.
		unrecognizedRaft(p, declared, "found no constructor outside the test files",
			fmt.Sprintf("create it in a function of the program that ends with `return &%s{...}`", declared.Name()))
	default:
		m.instrumentNode()
	}
}

// inferIdentity binds the keys that the labs take from their tester.
func (m *stateMapping) inferIdentity(fields []*binding) {
	m.keys["type"] = &binding{expr: m.raft.Name()}
	m.bind("id", fields, isID, idPatterns...)
	if m.keys["role"] != nil {
		m.bind("stopped", m.roleValues(), isEnum, `^"?(state|role|raft)?(dead|shutdown|stopped|killed)(state)?"?$`)
	}
	if m.keys["append_call"] != nil {
		m.bind("last_index", fields, isCounter, `\.last(log|entry)?(index|idx)$`)
		m.bind("last_term", fields, isCounter, `\.last(log|entry)?term$`)
	}
	id := m.keys["id"]
	if id == nil {
		return
	}
	if strings.Contains(m.p.Map["members"], "[peer]") {
		m.bind("members", nil, isID)
		m.bind("voter", nil, func(t types.Type) bool { return hasBasic(t, types.IsBoolean) })
		return
	}
	// A list that changes may be that of the connections. Only a setting makes it the membership.
	var constant []*binding
	for _, b := range fields {
		if !m.changesAfterConstruction(b) {
			constant = append(constant, b)
		}
	}
	m.bind("members", constant, func(t types.Type) bool { return m.memberLoop(t) != "" }, memberPatterns...)
}

// listsMembersWithoutIDs reports whether a Raft that has an id knows its members in another way, such as by address.
func (m *stateMapping) listsMembersWithoutIDs() bool {
	patterns := concat(memberPatterns, []string{`\.(peer|member|node|server|cluster)(addr|address|url)(s|es)$`})
	return m.keys["id"] != nil && m.p.Map["members"] == "" && bestMatch(ownFields(m.raft), anyType, patterns...) != nil
}

// memberLoop returns the variables of a range statement over a list of members, or "" if t is not one.
func (m *stateMapping) memberLoop(t types.Type) string {
	id := m.keys["id"]
	isLikeID := func(t types.Type) bool {
		return isID(t) && hasBasic(t, types.IsString) == hasBasic(id.typ, types.IsString)
	}
	switch list := t.Underlying().(type) {
	case *types.Map:
		if isLikeID(list.Key()) {
			return "peer"
		}
	case *types.Slice:
		if isLikeID(list.Elem()) {
			return "_, peer"
		} else if id.leaf().Name() == "me" && isCounter(id.typ) { // As in the labs, it is a position in the list.
			return "peer"
		}
	}
	return ""
}

func (m *stateMapping) changesAfterConstruction(b *binding) (changes bool) {
	if _, isSlice := b.typ.Underlying().(*types.Slice); !isSlice && !isMap(b.typ) {
		return false
	}
	for _, fn := range labFuncs(m.p) {
		if m.isTester(fn) || m.allocation(fn) != nil {
			continue
		}
		eachNode(fn.Body, func(node ast.Node, _ ast.Stmt) {
			for _, target := range m.targets(node) {
				_, setsElement := target.(*ast.IndexExpr)
				keepsIDs := setsElement && !isMap(b.typ) && !isID(elementOf(b.typ))
				changes = changes || !keepsIDs && m.overlaps(target, b, false)
			}
		})
	}
	return changes
}

func (m *stateMapping) isRaft(t types.Type) bool {
	return t != nil && types.Identical(pointee(t), m.raft.Type())
}

// allocation returns the statement of fn that puts a new Raft in a variable.
func (m *stateMapping) allocation(fn *labFunc) *ast.AssignStmt {
	for _, stmt := range fn.Body.List {
		assign, ok := stmt.(*ast.AssignStmt)
		if !ok || len(assign.Lhs) != 1 || !m.isRaft(m.p.Info.TypeOf(assign.Rhs[0])) {
			continue
		}
		value := assign.Rhs[0]
		if address, ok := value.(*ast.UnaryExpr); ok {
			value = address.X
		}
		_, isLiteral := value.(*ast.CompositeLit)
		if id, ok := assign.Lhs[0].(*ast.Ident); ok && id.Name != "_" && (isLiteral || calledName(m.p, value) == "new") {
			return assign
		}
	}
	return nil
}

func (m *stateMapping) constructors() (found []*labFunc) {
	for _, fn := range labFuncs(m.p) {
		if !m.isTester(fn) && (m.allocation(fn) != nil || m.returnedLiteral(fn) != nil) {
			found = append(found, fn)
		}
	}
	return found
}

// returnedLiteral returns the `&Raft{...}` of fn's last statement, if that is a return.
func (m *stateMapping) returnedLiteral(fn *labFunc) ast.Expr {
	if len(fn.Body.List) == 0 {
		return nil
	}
	if last, ok := fn.Body.List[len(fn.Body.List)-1].(*ast.ReturnStmt); ok && len(last.Results) > 0 {
		if address, ok := last.Results[0].(*ast.UnaryExpr); ok && m.isRaft(m.p.Info.TypeOf(address)) {
			if _, isLiteral := address.X.(*ast.CompositeLit); isLiteral {
				return address
			}
		}
	}
	return nil
}

// senderField returns the field that names the candidate or the leader, if t is one of Raft's requests.
func (m *stateMapping) senderField(t types.Type) string {
	fields := fieldsOf(m.p.Types, &binding{expr: "m", typ: t})
	sender := bestMatch(fields, isSender, `^m\.(candidate|leader)(id|name|addr)?$`)
	if sender == nil || !sender.leaf().Exported() || bestMatch(fields, isCounter, `^m\.term$`) == nil ||
		bestMatch(fields, anyType, `^m\.(prev|last)\w*term$`) == nil {
		return ""
	}
	return sender.leaf().Name()
}

// importsJSON reports whether commands may travel as JSON, which changes the types inside an interface.
func importsJSON(p *Package) bool {
	for _, imported := range p.Types.Imports() {
		if strings.Contains(imported.Name(), "json") {
			return true
		}
	}
	return false
}

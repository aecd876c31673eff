// Instruments a solution of the Raft lab: its public methods, and each assignment to a field that holds Raft state. It
// also generates the code with which the runtime reads those fields. lab_mapping.go decides which fields they are.

package main

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"strings"
)

// stateParts pairs mapping keys with the runtime's constants.
var stateParts = [][2]string{
	{"term", "_ps.PartTerm"}, {"role", "_ps.PartRole"}, {"vote", "_ps.PartVote"}, {"log", "_ps.PartLog"},
	{"snapshot_index", "_ps.PartOffset"}, {"commit", "_ps.PartCommit"}, {"next_index", "_ps.PartNext"},
	{"match_index", "_ps.PartMatch"}, {"log_end", "_ps.PartEnd"}, {"snapshot_term", "_ps.PartSnapshotTerm"},
	{"last_applied", "_ps.PartLastApplied"},
}

// delegateOf returns the constructor whose result fn merely returns, or else fn.
func delegateOf(p *Package, fn *labFunc) *labFunc {
	if len(fn.Body.List) == 1 {
		if only, ok := fn.Body.List[0].(*ast.ReturnStmt); ok && len(only.Results) == 1 {
			if inner := findFunc(p, "", calledName(p, only.Results[0])); inner != nil && inner.bootsPeer() {
				return inner
			}
		}
	}
	return fn
}

// raftConstructor returns Make, or else the function with its parameters that returns a Raft; an exported one if possible.
// It returns nil if the package does not implement Raft.
func raftConstructor(p *Package) (found *labFunc) {
	if findFunc(p, "Raft", "GetState") == nil {
		if declared := findRaftType(p); declared != nil {
			unrecognizedRaft(p, declared, "no type `Raft` has a method GetState", labRemedy)
		}
		return nil
	}
	if found = findFunc(p, "", "Make"); found != nil {
		return delegateOf(p, found)
	}
	for _, fn := range labFuncs(p) {
		results := fn.sig.Results()
		if fn.Recv == nil && !fn.isTester() && fn.params("[]*ClientEnd") != nil && fn.params("Persister") != nil &&
			results.Len() > 0 && bareName(results.At(0).Type()) == "Raft" && (found == nil || fn.Name.IsExported()) {
			found = fn
		}
	}
	if found == nil {
		unrecognizedRaft(p, p.Types.Scope().Lookup("Raft"), "no function outside the tests creates it from its peers and a Persister", labRemedy)
	}
	return found
}

const labRemedy = "keep the lab's `Raft`, `GetState` and `Make(peers []*labrpc.ClientEnd, me int, persister *Persister, ...)`, " +
	"or write Raft events as JSON Lines"

// unrecognizedRaft reports that no Raft detector will see a type's state. The analyzer reads the start of the text.
func unrecognizedRaft(p *Package, declared types.Object, why, remedy string) {
	p.UnrecognizedRaft(declared.Pos(), fmt.Sprintf("the Raft state in `%s.%s` was not recognized: %s; %s", declared.Pkg().Name(), declared.Name(), why, remedy))
}

// print adds a key to the output of -print-mapping.
func (m *stateMapping) print(key string) {
	value, comment := "none", ""
	if b := m.keys[key]; b != nil {
		value = b.expr
	} else if log, index := m.keys["log"], m.keys["entry_index"]; key == "snapshot_index" && log != nil && index != nil {
		comment = " # taken from " + log.expr + "[0]" + strings.TrimPrefix(index.expr, "entry")
	}
	m.p.Mapping(fmt.Sprintf("%s = %q%s", key, value, comment))
}

func instrumentRaft(p *Package, constructor *labFunc) {
	if !constructor.bootsPeer() {
		unrecognizedRaft(p, p.Types.Scope().Lookup("Raft"), constructor.Name.Name+" does not take its peers, its index and a Persister", labRemedy)
	}
	m := inferMapping(p)
	for _, key := range mappingKeys {
		m.print(key)
	}
	if m.keys["leader"] == nil {
		m.keys["role"] = nil
	}
	if m.keys["entry_term"] == nil {
		m.keys["log"], m.keys["log_end"] = nil, nil
	}
	m.instrumentMake(constructor)
	m.declareVerdicts()
	for _, fn := range labFuncs(p) {
		if fn.isTester() {
			m.instrumentTest(fn)
		} else if fn.owner() != "Persister" {
			instrumentAPI(fn)
			m.markReplies(fn)
			m.instrumentBody(fn)
		}
	}
	m.markPredicates()
	m.markHints()
	m.declareRelays()
	constructor.file.Append(m.accessors())
	for _, problem := range m.problems {
		p.Gap(p.Types.Scope().Lookup("Raft").Pos(), problem)
	}
}

// parts returns the runtime's mask for the mapped keys that satisfy a condition.
func (m *stateMapping) parts(include func(*binding) bool) string {
	mask := "0"
	for _, part := range stateParts {
		if b := m.keys[part[0]]; b != nil && include(b) {
			mask += "|" + part[1]
		}
	}
	return mask
}

// instrumentMake binds the new Raft to its peer and marks where its initial state is complete.
func (m *stateMapping) instrumentMake(fn *labFunc) {
	var last ast.Stmt
	variable, channel := "", append(append(fn.params("chan ApplyMsg"), fn.params("chan<- ApplyMsg")...), "nil")[0]
	for _, stmt := range fn.Body.List {
		switch stmt.(type) {
		case *ast.GoStmt, *ast.ReturnStmt:
			continue
		}
		ast.Inspect(stmt, func(node ast.Node) bool {
			if id, ok := node.(*ast.Ident); ok {
				if v, ok := m.p.Info.Defs[id].(*types.Var); ok && variable == "" && bareName(v.Type()) == "Raft" {
					if variable, last = id.Name, stmt; pointee(v.Type()) == v.Type() {
						variable = "&" + variable
					}
				}
				m.reach(m.bodies[m.p.Info.Uses[id]], map[*labFunc]bool{}, func(node ast.Node) {
					if calledName(m.p, node) == "Persister.ReadRaftState" {
						last = stmt
					}
				})
			}
			if calledName(m.p, node) == "Persister.ReadRaftState" || m.written(node) != "0" && isSimpleStmt(stmt) {
				last = stmt
			}
			_, spawns := node.(*ast.GoStmt)
			return !spawns
		})
	}
	if variable == "" {
		m.problems = append(m.problems, "Raft's state is not recorded; assign the new Raft to a variable in "+fn.Name.Name)
		return
	}
	fn.file.Insert(last.End(), fmt.Sprintf(";_ps.BindRaft(%s, &_psState{rf: %[1]s}, %s)", variable, channel))
}

// instrumentAPI attributes calls from the tester or a service to the peer, and checks the mapping against their results.
func instrumentAPI(fn *labFunc) {
	recv := fn.sig.Recv()
	if fn.owner() != "Raft" || !fn.Name.IsExported() || recv.Name() == "" || recv.Name() == "_" || pointee(recv.Type()) == recv.Type() {
		return
	}
	leave, indexes, results := "Leave()", fn.params("int"), fn.sig.Results().Len()
	switch name := fn.Name.Name; {
	case name == "GetState" && results == 2, name == "Start" && results == 3:
		leave = "Leave" + name + "(&" + strings.Join(fn.results(), ", &") + ")"
	case name == "CondInstallSnapshot" && len(indexes) == 2 && results == 1 && fn.sig.Results().At(0).Type() == types.Typ[types.Bool]:
		leave = "Compacting(" + indexes[1] + ").LeaveOffer(&" + fn.results()[0] + ")"
	case name == "Snapshot" && len(indexes) == 1, name == "CondInstallSnapshot" && len(indexes) == 2:
		leave = "Compacting(" + indexes[len(indexes)-1] + ").Leave()"
	case name == "Kill":
		leave = "Kill().Leave()"
	}
	fn.prepend("defer _ps.EnterRaft(%s, %s).%s", fn.site(), recv.Name(), leave)
}

// targets lists the expressions that node may modify.
func (m *stateMapping) targets(node ast.Node) []ast.Expr {
	switch n := node.(type) {
	case *ast.AssignStmt:
		var found []ast.Expr
		for _, target := range n.Lhs {
			if _, isVariable := target.(*ast.Ident); !isVariable {
				found = append(found, target)
			}
		}
		return found
	case *ast.IncDecStmt:
		return []ast.Expr{n.X}
	case *ast.CallExpr:
		name := calledName(m.p, n)
		if name == "copy" || name == "clear" || name == "delete" {
			return n.Args[:1]
		}
		if strings.Contains(name, ".Load") {
			return nil
		}
		var found []ast.Expr
		if method, ok := n.Fun.(*ast.SelectorExpr); ok && m.p.Info.TypeOf(method.X) != nil && isAtomicType(m.p.Info.TypeOf(method.X)) {
			found = append(found, method.X)
		}
		for _, arg := range n.Args {
			arg = m.withoutConversions(arg)
			if address, ok := arg.(*ast.UnaryExpr); ok && address.Op == token.AND && !m.p.Info.Types[n.Fun].IsType() {
				found = append(found, address.X)
			} else if _, isVariable := arg.(*ast.Ident); isVariable && strings.HasPrefix(name, "atomic.") {
				found = append(found, arg)
			}
		}
		return found
	}
	return nil
}

func (m *stateMapping) withoutConversions(e ast.Expr) ast.Expr {
	if cast, ok := e.(*ast.CallExpr); ok && m.p.Info.Types[cast.Fun].IsType() {
		return m.withoutConversions(cast.Args[0])
	}
	return e
}

// overlaps reports whether target is b, a part of it, or (if whole) a struct that contains it.
func (m *stateMapping) overlaps(target ast.Expr, b *binding, whole bool) bool {
	switch e := target.(type) {
	case *ast.Ident:
		field := m.pointers[m.p.Info.Uses[e]]
		return field != nil && m.overlaps(field, b, whole)
	case *ast.CallExpr:
		field := m.returnedAddress(e)
		return field != nil && m.overlaps(field, b, whole)
	case *ast.ParenExpr:
		return m.overlaps(e.X, b, whole)
	case *ast.IndexExpr:
		return m.overlaps(e.X, b, whole)
	case *ast.SliceExpr:
		return m.overlaps(e.X, b, false)
	case *ast.StarExpr:
		for _, field := range b.path {
			if _, named := unalias(pointee(field.Type())).(*types.Named); named && pointee(field.Type()) == m.p.Info.TypeOf(e) {
				return true
			}
		}
		return m.overlaps(e.X, b, whole)
	case *ast.SelectorExpr:
		for _, field := range b.path {
			if m.p.Info.Uses[e.Sel] == field && (whole || field == b.leaf()) {
				return true
			}
		}
		return m.overlaps(e.X, b, false)
	}
	return false
}

// returnedAddress returns rf.log for a call of a method that has `return &rf.log[i]`, and otherwise nil.
func (m *stateMapping) returnedAddress(call *ast.CallExpr) (field ast.Expr) {
	method, ok := call.Fun.(*ast.SelectorExpr)
	if !ok || m.bodies[m.p.Info.Uses[method.Sel]] == nil {
		return nil
	}
	eachNode(m.bodies[m.p.Info.Uses[method.Sel]].Body, func(node ast.Node, in ast.Stmt) {
		_, returns := in.(*ast.ReturnStmt)
		if address, ok := node.(*ast.UnaryExpr); ok && returns && address.Op == token.AND {
			// A further call could be recursive.
			if slot, ok := address.X.(*ast.IndexExpr); ok && !strings.Contains(types.ExprString(slot.X), "(") {
				field = slot.X
			}
		}
	})
	return field
}

func (m *stateMapping) written(node ast.Node) string {
	targets := m.targets(node)
	isWritten := func(b *binding) bool {
		for _, target := range targets {
			if m.overlaps(target, b, true) {
				return true
			}
		}
		return false
	}
	// Copies of a configuration have the same inner fields, so only the Raft's own field counts.
	if members := m.keys["members"]; members != nil && isWritten(&binding{path: members.path[:1]}) {
		return m.parts(isWritten) + "|_ps.PartMembers"
	}
	return m.parts(isWritten)
}

// insertAfter makes a call follow node, which is in the statement `in`.
func insertAfter(f *File, node ast.Node, in ast.Stmt, call string) {
	switch stmt := in.(type) {
	case *ast.ReturnStmt, *ast.DeferStmt:
		f.Insert(in.Pos(), "defer "+call+";")
	case *ast.IfStmt:
		insertInBranches(f, node, stmt, call)
	case *ast.ForStmt:
		f.Insert(stmt.Body.Lbrace+1, call+";")
		if stmt.Cond != nil {
			f.Insert(in.End(), ";"+call)
		}
	case *ast.AssignStmt, *ast.IncDecStmt, *ast.ExprStmt:
		f.Insert(in.End(), ";"+call)
	default:
		f.Insert(in.Pos(), call+";")
	}
}

// insertInBranches makes a call follow a node in the head of an `if`, or of one of its `else if`s.
func insertInBranches(f *File, node ast.Node, branch *ast.IfStmt, call string) {
	for node.Pos() > branch.Body.End() {
		branch = branch.Else.(*ast.IfStmt)
	}
	// A call in the head, such as CompareAndSwap, may write only if the condition holds. An assignment always does.
	_, isCall := node.(*ast.CallExpr)
	for {
		f.Insert(branch.Body.Lbrace+1, call+";")
		if isCall {
			return
		}
		switch rest := branch.Else.(type) {
		case *ast.IfStmt:
			branch = rest
		case *ast.BlockStmt:
			f.Insert(rest.Lbrace+1, call+";")
			return
		default:
			f.Insert(branch.Body.Rbrace, "} else {"+call)
			return
		}
	}
}

// instrumentTest records the assignments with which a test puts a peer into some state.
func (m *stateMapping) instrumentTest(fn *labFunc) {
	eachNode(fn.Body, func(node ast.Node, in ast.Stmt) {
		// A test may pass the address of a field only to read it. What a head declares is out of scope at the hook.
		if node != in || !isSimpleStmt(in) {
			return
		}
		if statement, ok := in.(*ast.ExprStmt); ok {
			if node = statement.X; !atomicWrite.MatchString(calledName(m.p, node)) {
				return
			}
		}
		mask, owners := m.written(node), map[string]bool{}
		for _, target := range m.targets(node) {
			if raft := m.raftOf(target); raft != "" && mask != "0" && !owners[raft] {
				owners[raft] = true
				insertAfter(fn.file, node, in, fmt.Sprintf("_ps.TestWroteState(%s, %s, %s)", fn.file.Site(node.Pos()), raft, mask))
			}
		}
	})
}

var atomicWrite = regexp.MustCompile(`\.(Store|Add|Swap)`)

// raftOf returns the code for the pointer to the Raft that target is a part of, if that can be evaluated again.
func (m *stateMapping) raftOf(target ast.Expr) string {
	var owner ast.Expr
	switch e := target.(type) {
	case *ast.SelectorExpr:
		owner = e.X
	case *ast.IndexExpr:
		owner = e.X
	default:
		return ""
	}
	t := m.p.Info.TypeOf(owner)
	if !m.isRaft(t) {
		return m.raftOf(owner)
	}
	// A call or a receive must not run twice.
	isRepeatable := pointee(t) != t
	ast.Inspect(owner, func(node ast.Node) bool {
		switch node.(type) {
		case *ast.CallExpr, *ast.UnaryExpr:
			isRepeatable = false
		}
		return true
	})
	if !isRepeatable {
		return ""
	}
	return types.ExprString(owner)
}

func (m *stateMapping) instrumentBody(fn *labFunc) {
	f := fn.file
	eachNode(fn.Body, func(node ast.Node, in ast.Stmt) {
		after := func(hook, args string) {
			insertAfter(f, node, in, fmt.Sprintf("_ps.%s(%s, %s)", hook, f.Site(node.Pos()), args))
		}
		if mask := m.written(node); mask != "0" {
			after("WroteState", mask)
		} else if m.countsVote(node) {
			after("CountedVote", "")
		}
		name := calledName(m.p, node)
		if isDecoding(name) {
			f.Insert(in.Pos(), "_ps.Restores("+f.Site(node.Pos())+");")
		}
		if !m.isNode && strings.HasPrefix(name, "Persister.Save") && name != "Persister.SaveSnapshot" && !strings.Contains(f.Text(node), "ReadRaftState") {
			after("Persisted", "")
		}
		if send, ok := node.(*ast.SendStmt); ok && m.isApplyMessage(m.p.Info.TypeOf(send.Value)) {
			if channel := types.ExprString(send.Chan); !strings.ContainsAny(channel, "(<") {
				f.Insert(in.Pos(), "_ps.Applying("+channel+");")
			}
		}
	})
}

// countsVote recognizes `rf.votes++`. A local counter belongs to one election, so a late vote does no harm there.
func (m *stateMapping) countsVote(node ast.Node) bool {
	assign, _ := node.(*ast.AssignStmt)
	if _, increments := node.(*ast.IncDecStmt); !increments && (assign == nil || assign.Tok != token.ADD_ASSIGN) {
		return false
	}
	targets := m.targets(node)
	if len(targets) == 0 {
		return false
	}
	field, ok := targets[0].(*ast.SelectorExpr)
	return ok && m.isRaft(m.p.Info.TypeOf(field.X)) && strings.Contains(strings.ToLower(field.Sel.Name), "vote")
}

// countsStrictly recognizes `if matchIndex[i] > index { count++ }`.
func (m *stateMapping) countsStrictly() (found bool) {
	m.eachSolutionNode(func(node ast.Node) {
		branch, ok := node.(*ast.IfStmt)
		if !ok || m.keys["match_index"] == nil || len(branch.Body.List) == 0 {
			return
		}
		_, counts := branch.Body.List[0].(*ast.IncDecStmt)
		ast.Inspect(branch.Cond, func(node ast.Node) bool {
			if e, ok := node.(*ast.BinaryExpr); ok && counts && (e.Op == token.GTR || e.Op == token.LSS) {
				found = found || m.overlaps(map[token.Token]ast.Expr{token.GTR: e.X, token.LSS: e.Y}[e.Op], m.keys["match_index"], false)
			}
			return true
		})
	})
	return found
}

// encoded returns the mask of the state that the solution's encoding functions read.
func (m *stateMapping) encoded() string {
	read, inner := objectSet{}, map[ast.Node]bool{}
	for _, fn := range labFuncs(m.p) {
		encodes := false
		eachNode(fn.Body, func(node ast.Node, _ ast.Stmt) {
			name := calledName(m.p, node)
			encodes = encodes || strings.HasSuffix(name, ".Encode") || strings.Contains(name, ".Marshal")
		})
		if !encodes || m.isTester(fn) {
			continue
		}
		var logged ast.Node
		m.reach(fn, map[*labFunc]bool{}, func(node ast.Node) {
			if logged != nil && logged.Pos() <= node.Pos() && node.End() <= logged.End() {
				return
			}
			if name := calledName(m.p, node); strings.HasSuffix(name, "DPrintf") || name == "Debug" {
				logged = node
			} else if field, ok := node.(*ast.SelectorExpr); ok {
				used := m.p.Info.Uses[field.Sel]
				_, inner[field.X] = used.(*types.Var)
				read[used] = read[used] || !inner[field]
			}
		})
	}
	return m.parts(func(b *binding) bool {
		for _, field := range b.path {
			if read[field] {
				return true
			}
		}
		return false
	})
}

func loadExpr(expr string, t types.Type) string {
	if isAtomicType(t) {
		return expr + ".Load()"
	}
	return "(" + expr + ")"
}

// number returns an int expression for a key, which is -1 if the key is not mapped.
func (m *stateMapping) number(key string) string {
	if b := m.keys[key]; b != nil {
		return "int(" + loadExpr(b.expr, b.typ) + ")"
	}
	return "-1"
}

// reader returns the statements that read a mapped key in RaftState.Read.
func (m *stateMapping) reader(key string) (code string) {
	switch b := m.keys[key]; {
	case key == "log" && isMap(b.typ):
		return "return len(_s.log)"
	case key == "log":
		return "return len(" + b.expr + ")"
	case key == "role":
		for _, role := range [][2]string{{"leader", "RoleLeader"}, {"candidate", "RoleCandidate"}, {"stopped", "RoleStopped"}} {
			if value := m.keys[role[0]]; value != nil && isCounter(b.typ) {
				code += fmt.Sprintf("if %s == %s { return _ps.%s };", m.number(key), m.number(role[0]), role[1])
			} else if value != nil {
				code += fmt.Sprintf("if %s == %s { return _ps.%s };", loadExpr(b.expr, b.typ), value.expr, role[1])
			}
		}
		if m.keys["candidate"] == nil {
			return code + "return _ps.RoleNotLeader"
		}
		return code + "return _ps.RoleFollower"
	case isPerPeer(b.typ):
		code = "return int(" + loadExpr(b.expr+"[_i]", elementOf(b.typ)) + ")"
		if isMap(b.typ) {
			return code
		}
		return "if _i < len(" + b.expr + ") {" + code + "}"
	case strings.Contains(b.expr, "[peer]"):
		slice, _, _ := strings.Cut(b.expr, "[peer]")
		condition := "peer < len(" + slice + ")"
		if table, err := m.evaluate(slice); err == nil && isMap(table.typ) {
			condition = "_, ok := " + slice + "[peer]; ok"
		}
		return "peer := _i; if " + condition + " {" + m.nilGuards(key, true) + "return " + m.number(key) + " }"
	case !isCounter(b.typ):
		return "return int(*" + b.expr + ")"
	}
	return "return " + m.number(key)
}

var fieldPath = regexp.MustCompile(`\brf(\.[\pL\pN_]+|\[peer\])+`)

// nilGuards returns statements that yield the key's initial value while a pointer on its path is nil, such as that to
// a snapshot which does not exist yet. perPeer selects the pointers from `[peer]` on, instead of those before it.
func (m *stateMapping) nilGuards(key string, perPeer bool) (code string) {
	initial := map[string]int{"vote": -1, "next_index": -1, "match_index": -1}[key]
	for _, path := range fieldPath.FindAllString(m.keys[key].expr, -1) {
		for end := len("rf."); end <= len(path); end++ {
			if end < len(path) && path[end] != '.' || strings.Contains(path[:end], "[peer]") != perPeer {
				continue
			}
			if b, err := m.evaluate(path[:end]); err == nil && pointee(b.typ) != b.typ {
				code += fmt.Sprintf("if %s == nil { return %d };", b.expr, initial)
			}
		}
	}
	return code
}

// accessors generates the implementation of the runtime's RaftState.
func (m *stateMapping) accessors() string {
	cases, entry, copyLog := "", "", ""
	for _, part := range stateParts {
		if m.keys[part[0]] != nil && !(m.isNode && part[0] == "vote") {
			cases += "case " + part[1] + ": " + m.nilGuards(part[0], false) + m.reader(part[0]) + "\n"
		}
	}
	if log := m.keys["log"]; log != nil {
		command, address := "nil", "&"
		if b := m.keys["entry_command"]; b != nil {
			if command = b.expr; isBytes(b.typ) {
				command = "string(" + b.expr + ")"
			}
		}
		if element := elementOf(log.typ); pointee(element) != element {
			address = ""
		}
		values := m.number("entry_term") + ", " + m.number("entry_index") + ", " + command
		entry = fmt.Sprintf("if entry := %s%s[_i]; entry != nil { return %s }", address, log.expr, values)
		if isMap(log.typ) {
			entry = "if entry := _s.log[_i]; true { return entry.term, entry.index, entry.command }"
			// A map with a hole has two first keys. The panic becomes a coverage gap.
			copyLog = fmt.Sprintf(`_s.log = make([]_psEntry, len(%s))
				for _key := range %[1]s { if _, ok := %[1]s[_key-1]; !ok { for _i := range _s.log {
					entry, ok := %[1]s[_key]; if !ok { panic("hole") }; _s.log[_i] = _psEntry{%s}; _key++
				} } }`, log.expr, values)
		}
	}
	conditional := m.method("CondInstallSnapshot")
	return fmt.Sprintf(`
type _psEntry struct{ term, index int; command interface{} }
type _psState struct{ rf *%s; log []_psEntry }

func (*_psState) Form() _ps.RaftForm {
	_form := _ps.RaftForm{Mapped: %s, Encoded: %s, Indexed: %t, Conditional: %t, StrictMatch: %t, ResetsCommit: %t, %s}
	_form.Mapped |= _form.Stored
	return _form
}

//go:norace
func (_s *_psState) Read(_part _ps.Parts, _i int) int { rf := _s.rf; _ = rf; switch _part { %s }; return -1 }

//go:norace
func (_s *_psState) Entry(_i int) (int, int, interface{}) { rf := _s.rf; _ = rf; %s; return 0, 0, nil }

//go:norace
func (_s *_psState) CopyLog() { rf := _s.rf; _ = rf; %s }
`, m.raft.Name(), m.parts(func(*binding) bool { return true }), m.encoded(), m.keys["entry_index"] != nil,
		conditional != nil && testerAsks(m.p) && len(conditional.Body.List) > 1, m.countsStrictly(), m.resetsCommit(), m.storeForm(), cases, entry, copyLog)
}

// Instruments a Raft implementation that is not a solution of the 6.824 / 6.5840 labs: its constructors and its
// methods. It also marks the places where a test tampers with a peer, because Raft's rules need not hold after that.

package main

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"strings"
)

func (m *stateMapping) instrumentNode() {
	if m.keys["entry_term"] == nil {
		m.keys["log"], m.keys["log_end"] = nil, nil
	}
	constructors := m.constructors()
	for _, fn := range constructors {
		m.instrumentConstructor(fn)
	}
	for _, fn := range labFuncs(m.p) {
		if m.isTester(fn) {
			m.markInterference(fn)
			continue
		}
		m.instrumentMethod(fn)
		m.markCampaigns(fn)
		m.instrumentBody(fn)
		m.instrumentStoreCalls(fn)
		m.instrumentMessages(fn)
	}
	m.declareRelays()
	constructors[0].file.Append(m.accessors() + m.nodeAccessors())
	for _, problem := range m.problems {
		m.p.Gap(m.raft.Pos(), problem)
	}
}

func (m *stateMapping) instrumentConstructor(fn *labFunc) {
	arguments := strings.Join(append([]string{m.applyChannel(fn)}, fn.params("")...), ", ")
	newNode := func(raft string) string {
		return fmt.Sprintf("defer _ps.NewNode(%s, %s, &_psState{rf: %[2]s}, %s).Leave()", fn.site(), raft, arguments)
	}
	allocation := m.allocation(fn)
	if allocation == nil {
		name := m.raft.Name()
		fn.file.Wrap(m.returnedLiteral(fn), fmt.Sprintf("func(_psNew *%s) *%[1]s { %s; _ps.BuiltNode(); return _psNew }(", name, newNode("_psNew")), ")")
		return
	}
	variable := allocation.Lhs[0].(*ast.Ident).Name
	if t := m.p.Info.TypeOf(allocation.Rhs[0]); pointee(t) == t {
		variable = "&" + variable
	}
	var last ast.Stmt = allocation
	for _, stmt := range fn.Body.List {
		if _, returns := stmt.(*ast.ReturnStmt); !returns && stmt.Pos() > last.Pos() && m.writes(stmt, map[*labFunc]bool{}) {
			last = stmt
		}
	}
	fn.file.Insert(allocation.End(), ";"+newNode(variable))
	fn.file.Insert(last.End(), ";_ps.BuiltNode()")
}

// writes reports whether root changes the state, itself or in a function that it calls and waits for.
func (m *stateMapping) writes(root ast.Node, seen map[*labFunc]bool) (found bool) {
	ast.Inspect(root, func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.GoStmt, *ast.FuncLit:
			return false
		case *ast.CallExpr:
			if callee := m.bodies[m.p.Info.Uses[calleeIdent(n)]]; callee != nil && !seen[callee] {
				seen[callee] = true
				found = found || m.writes(callee.Body, seen)
			}
			found = found || m.storeCallOf(n) != nil
		}
		for _, target := range m.targets(node) {
			for _, key := range []string{"id", "last_index"} {
				found = found || m.keys[key] != nil && m.overlaps(target, m.keys[key], true)
			}
		}
		found = found || m.written(node) != "0"
		return !found
	})
	return found
}

// applyChannel returns the constructor's parameter that delivers committed entries, or "nil". If entries have other
// fields, such as a type, some of them may rightly never be delivered.
func (m *stateMapping) applyChannel(fn *labFunc) string {
	if m.keys["log"] == nil || m.keys["entry_command"] == nil || !types.IsInterface(m.keys["entry_command"].typ) {
		return "nil"
	}
	for _, field := range fieldsOf(m.p.Types, &binding{expr: "entry", typ: elementOf(m.keys["log"].typ)}) {
		if bestMatch([]*binding{field}, anyType, `term|index|idx|command|cmd`) == nil {
			return "nil"
		}
	}
	for i := 0; i < fn.sig.Params().Len(); i++ {
		v := fn.sig.Params().At(i)
		if channel, ok := v.Type().Underlying().(*types.Chan); ok && v.Name() != "" && v.Name() != "_" && m.isApplyMessage(channel.Elem()) {
			return v.Name()
		}
	}
	return "nil"
}

func (m *stateMapping) isApplyMessage(t types.Type) bool {
	if !m.isNode || bareName(t) == "ApplyMsg" {
		return bareName(t) == "ApplyMsg"
	}
	index, _, _ := types.LookupFieldOrMethod(t, false, nil, "Index")
	return pointee(t) == t && index != nil && hasBasic(index.Type(), types.IsInteger) && hasMember(m.p, t, "Command")
}

// instrumentMethod makes the goroutine act for the receiver's peer, whichever goroutine it is.
func (m *stateMapping) instrumentMethod(fn *labFunc) {
	recv := fn.sig.Recv()
	if recv == nil || !m.isRaft(recv.Type()) || pointee(recv.Type()) == recv.Type() || recv.Name() == "" || recv.Name() == "_" {
		return
	}
	leave := "Leave()"
	if m.keys["stopped"] == nil && listed("Stop Shutdown Kill Close", fn.Name.Name) {
		leave = "Stop()"
	}
	if handling := m.handling(fn); handling != "" {
		leave = handling
	}
	verify := ""
	for i := 0; i < fn.sig.Params().Len(); i++ {
		v := fn.sig.Params().At(i)
		if sender := m.senderField(v.Type()); sender != "" && isUsable(v) {
			verify = fmt.Sprintf("Handles(%s, %s, %q).", fn.site(), v.Name(), sender)
		}
	}
	// A request for a vote need not have the fields by which senderField knows it.
	acts := ""
	if verify == "" && voteHandler.MatchString(fn.Name.Name) {
		acts = "; _ps.NodeActs()"
	}
	fn.prepend("defer _ps.EnterNode(%s).%s%s%s", recv.Name(), verify, leave, acts)
}

var voteHandler = regexp.MustCompile(`(?i)^(handle|on|process)?(requestvote|voterequest|vote)(rpc|handler)?$`)

// markCampaigns finds the statements that compute the next term. Code that restores a term does not add to it.
func (m *stateMapping) markCampaigns(fn *labFunc) {
	eachNode(fn.Body, func(node ast.Node, in ast.Stmt) {
		if operand := increased(node); operand != nil && m.overlaps(operand, m.keys["term"], false) {
			fn.file.Insert(in.Pos(), "_ps.NodeActs();")
		}
	})
}

// increased returns the x of `x++`, `x += n` or `x + n`, or nil for any other node.
func increased(node ast.Node) ast.Expr {
	switch n := node.(type) {
	case *ast.IncDecStmt:
		if n.Tok == token.INC {
			return n.X
		}
	case *ast.AssignStmt:
		if n.Tok == token.ADD_ASSIGN {
			return n.Lhs[0]
		}
	case *ast.BinaryExpr:
		if n.Op == token.ADD {
			return n.X
		}
	}
	return nil
}

// markInterference finds where a test sets the state or makes up a request, which may break Raft's rules on purpose.
func (m *stateMapping) markInterference(fn *labFunc) {
	eachNode(fn.Body, func(node ast.Node, in ast.Stmt) {
		how := ""
		switch n := node.(type) {
		case *ast.CompositeLit:
			if len(n.Elts) > 0 && m.senderField(m.p.Info.TypeOf(n)) != "" {
				how = "the test makes up a request"
			}
		case *ast.CallExpr:
			callee := m.bodies[m.p.Info.Uses[calleeIdent(n)]]
			isInternal := callee != nil && callee.Recv != nil && !callee.Name.IsExported() && !m.isTester(callee)
			if m.storeCallOf(n) != nil || isInternal && len(n.Args) > 0 && !m.takesRequest(callee) && m.writes(callee.Body, map[*labFunc]bool{}) {
				how = "the test sets a peer's state"
			}
		}
		if m.written(node) != "0" {
			how = "the test sets a peer's state"
		}
		if how != "" {
			fn.file.Insert(in.Pos(), fmt.Sprintf("_ps.Interferes(%s, %q);", fn.file.Site(node.Pos()), how))
		}
	})
}

func (m *stateMapping) takesRequest(fn *labFunc) bool {
	for i := 0; i < fn.sig.Params().Len(); i++ {
		if m.senderField(fn.sig.Params().At(i).Type()) != "" {
			return true
		}
	}
	return false
}

// nodeAccessors generates the methods that the runtime's NodeState adds.
func (m *stateMapping) nodeAccessors() string {
	id, members, vote := "nil", m.keys["members"], "nil"
	if b := m.keys["id"]; b != nil {
		id = b.expr
	}
	if b := m.keys["vote"]; b != nil {
		vote = loadExpr(b.expr, b.typ)
	}
	var loop string
	if members == nil {
		loop = "_ = rf"
	} else if list, _, isComplete := strings.Cut(members.expr, "[peer]"); isComplete {
		isVoter := "true"
		if b := m.keys["voter"]; b != nil {
			isVoter = b.expr
		}
		loop = fmt.Sprintf("for peer := range %s { if %s { _voters = append(_voters, %s) } else { _learners = append(_learners, %[3]s) } }",
			list, isVoter, members.expr)
	} else {
		loop = fmt.Sprintf("_voters = append(_voters, %s); for %s := range %s { _voters = append(_voters, peer) }",
			id, m.memberLoop(members.typ), members.expr)
	}
	entry := "nil"
	if log := m.keys["log"]; log != nil && !isMap(log.typ) {
		entry = log.expr + "[_i]"
	}
	return fmt.Sprintf(`
func (_s *_psState) NeedsNodes() string { return %q }

//go:norace
func (_s *_psState) ID() interface{} { rf := _s.rf; _ = rf; return %s }

//go:norace
func (_s *_psState) Vote() interface{} { rf := _s.rf; _ = rf; return %s }

//go:norace
func (_s *_psState) Members() (_voters, _learners []interface{}) { rf := _s.rf; %s; return }

//go:norace
func (_s *_psState) LastStored() (int, int) { rf := _s.rf; _ = rf; return %s, %s }

//go:norace
func (_s *_psState) WholeEntry(_i int) interface{} { rf := _s.rf; _ = rf; return %s }
`, m.needsNodes, id, vote, loop, m.number("last_index"), m.number("last_term"), entry)
}

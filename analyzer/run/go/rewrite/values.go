// The -values pass, which prepares a program for a detailed replay. It inserts a call of the runtime before each
// statement, and writes a table of the statements: what guards each, what it computes and what it can change.
// The inserted calls must not change the order of evaluation. analyzer/replay/DESIGN.md describes the design.

package main

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/scanner"
	"go/token"
	"go/types"
	"path/filepath"
)

// statementTable numbers statements and operands from 1, across all packages.
type statementTable struct {
	Statements   []*statement    `json:"statements"`
	Operands     []*operand      `json:"operands"`
	Enumerations []constantNames `json:"enumerations,omitempty"`
}

type statement struct {
	id       int
	Src      string `json:"src"`
	Function string `json:"function"`
	Receiver string `json:"receiver,omitempty"` // The name of its type.
	Kind     string `json:"kind,omitempty"`     // enter, if, switch, case, loop, round, return or exit.
	// It enters a function that is in no other.
	IsDeclaration bool    `json:"declaration,omitempty"`
	Guards        []guard `json:"guards,omitempty"` // From the outermost.
	// The condition, the results of a return, the values that it sends, or a call that is the whole statement.
	Flows    []*flow  `json:"flows,omitempty"`
	Calls    []*flow  `json:"calls,omitempty"`
	Channels []*flow  `json:"channels,omitempty"` // Those that it sends on or receives from.
	Targets  []string `json:"targets,omitempty"`  // What it can change.
	Awaits   []string `json:"awaits,omitempty"`   // The targets of the sends that it can receive.
	Loop     int      `json:"loop,omitempty"`     // Of a round, the statement that begins its loop.
	Exits    []int    `json:"exits,omitempty"`    // Of a round, the statements that leave its loop.
	// Of a case with conditions, their operands, and the first operand in them. The step of its switch evaluates them.
	Tests  []int `json:"tests,omitempty"`
	Tested int   `json:"tested,omitempty"`
}

// guard is a branch on which a statement depends. The outcome of a condition is 0 or 1. That of a switch, select or
// loop is the statement that runs next.
type guard struct {
	Statement int  `json:"statement"`
	Outcome   int  `json:"outcome"`
	Avoided   bool `json:"avoided,omitempty"` // The statement needs any other outcome.
}

func (t *statementTable) write(directory string) error {
	text, _ := json.Marshal(t)
	return writeIfChanged(filepath.Join(directory, "statements.json"), text)
}

// breakable is a loop, switch or select around the current statement.
type breakable struct {
	label string
	round *statement // Nil unless it is a loop.
}

// jump is a statement that skips those after it, in the blocks around it down to this depth of breakables.
type jump struct {
	guard
	depth int
}

// detailer instruments one function. It runs after all other edits, and its own go inside or outside of those.
type detailer struct {
	*File
	pkg        *Package
	table      *statementTable
	isDetailed func(*types.Package) bool
	function   string
	signature  *types.Signature
	receiver   types.Object
	current    *statement
	guards     []guard
	enclosing  []breakable
	jumps      []jump
	earlier    []edit // Those of the other passes.
}

// recordValues instruments the functions of p, except those that are left out.
func recordValues(p *Package, table *statementTable, leftOut map[ast.Node]bool, isDetailed func(*types.Package) bool) {
	for _, f := range p.Files {
		earlier := f.edits[:len(f.edits):len(f.edits)]
		for _, fn := range functionsOf(p, f) {
			if leftOut[fn.node] {
				continue
			}
			d := detailer{File: f, pkg: p, table: table, isDetailed: isDetailed, function: fn.name, earlier: earlier}
			d.receiver = fn.signature.Recv()
			entry := len(table.Statements)
			d.body(fn.signature, fn.header, fn.body)
			table.Statements[entry].IsDeclaration = true
		}
	}
}

// outerFunction is a declared function, or a literal in the initial value of a package's variable.
type outerFunction struct {
	node      ast.Node
	name      string // A literal has that of its variable.
	signature *types.Signature
	header    *ast.FuncType
	body      *ast.BlockStmt
}

// functionsOf returns the functions of f that are in no other, except those that only print.
func functionsOf(p *Package, f *File) (functions []outerFunction) {
	variable := ""
	ast.Inspect(f.AST, func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.FuncDecl:
			if object := p.Info.Defs[n.Name]; n.Body != nil && object != nil && !isLogging(object) {
				functions = append(functions, outerFunction{n, n.Name.Name, object.Type().(*types.Signature), n.Type, n.Body})
			}
			return false
		case *ast.ValueSpec:
			variable = n.Names[0].Name
		case *ast.FuncLit:
			if signature, ok := p.Info.TypeOf(n).(*types.Signature); ok {
				functions = append(functions, outerFunction{n, variable, signature, n.Type, n.Body})
			}
			return false
		}
		return true
	})
	return functions
}

// functionAt returns the function of p that a compile error is in, or nil. Rewriting keeps the numbers of lines.
func functionAt(p *Package, err error) *outerFunction {
	var at token.Position
	switch err := err.(type) {
	case types.Error:
		at = err.Fset.PositionFor(err.Pos, false)
	case scanner.ErrorList:
		at = err[0].Pos
	}
	for _, f := range p.Files {
		for _, fn := range functionsOf(p, f) {
			if f.Path == at.Filename && f.line(fn.node.Pos()) <= at.Line && at.Line <= f.line(fn.node.End()) {
				return &fn
			}
		}
	}
	return nil
}

func (d *detailer) newStatement(pos token.Pos, kind string) *statement {
	s := &statement{id: len(d.table.Statements) + 1, Src: d.Src0(pos), Function: d.function, Kind: kind}
	if receiver, ok := d.receiver.(*types.Var); ok && receiver != nil {
		s.Receiver = typeName(receiver.Type())
	}
	s.Guards = append(s.Guards, d.guards...)
	d.table.Statements, d.current = append(d.table.Statements, s), s
	return s
}

func (s *statement) step() string { return fmt.Sprintf("_ps.Statement(%d)", s.id) }

// body instruments a function with a copy of d, so that a literal keeps the receiver of the method around it.
func (d detailer) body(signature *types.Signature, t *ast.FuncType, body *ast.BlockStmt) {
	d.signature, d.guards, d.enclosing, d.jumps = signature, nil, nil, nil
	text := fmt.Sprintf("defer _ps.Enter(%d).Leave();", d.newStatement(t.Pos(), "enter").id)
	define := func(v *types.Var, value *flow) {
		if v != nil && v.Name() != "" && v.Name() != "_" {
			text += d.define(v, value) + ";"
		}
	}
	// The receiver is parameter 0.
	if receiver, ok := d.receiver.(*types.Var); ok && receiver != nil && d.pkg.Types.Scope().Innermost(body.Lbrace+1).Lookup(receiver.Name()) == receiver {
		define(receiver, &flow{Kind: "parameter"})
	}
	for i := 0; i < signature.Params().Len(); i++ {
		define(signature.Params().At(i), &flow{Kind: "parameter", Index: i + 1})
	}
	for i := 0; i < signature.Results().Len(); i++ {
		define(signature.Results().At(i), &flow{Kind: "zero"})
	}
	d.Insert(body.Lbrace+1, text)
	d.block(body.List)
}

// block instruments statements. Each is guarded by the branches that would have jumped over it.
func (d *detailer) block(list []ast.Stmt, guards ...guard) {
	outer := d.guards
	d.guards = append(append([]guard(nil), outer...), guards...)
	for _, s := range list {
		known := len(d.jumps)
		d.statement(s, s.Pos(), "")
		for _, j := range d.jumps[known:] {
			if j.depth <= len(d.enclosing) {
				d.guards = append(d.guards, guard{j.Statement, j.Outcome, !j.Avoided})
			}
		}
	}
	d.guards = outer
}

// statement inserts the statement's step at start, which can precede its label.
func (d *detailer) statement(node ast.Stmt, start token.Pos, label string) {
	begin := func(kind string) *statement {
		s := d.newStatement(node.Pos(), kind)
		d.Insert(start, s.step()+";")
		return s
	}
	switch n := node.(type) {
	case *ast.LabeledStmt:
		if !isLeftByLabel(n) {
			start = n.Stmt.Pos() // A goto must not jump over the step.
		}
		d.statement(n.Stmt, start, n.Label.Name)
	case *ast.BlockStmt:
		d.block(n.List)
	case *ast.IfStmt:
		d.ifStatement(n, start)
	case *ast.ForStmt:
		d.forStatement(n, begin("loop"), label)
	case *ast.RangeStmt:
		d.rangeStatement(n, begin("loop"), label)
	case *ast.SwitchStmt:
		d.switchStatement(n, begin("switch"), label)
	case *ast.TypeSwitchStmt:
		d.typeSwitch(n, begin("switch"), label)
	case *ast.SelectStmt:
		d.selectStatement(n, begin("switch"), label)
	case *ast.ReturnStmt:
		d.returnStatement(n, begin("return"), start)
	case *ast.BranchStmt:
		d.branchStatement(n, begin("exit"))
	case *ast.EmptyStmt:
	default:
		begin("")
		for _, definition := range d.simple(node) {
			d.Insert(node.End(), "; "+definition)
		}
	}
}

// condition returns the calls, each followed by &&.
func condition(calls ...string) (text string) {
	for _, call := range calls {
		text += call + " && "
	}
	return text
}

// branch wraps the condition of s, and makes these calls before it.
func (d *detailer) branch(s *statement, e ast.Expr, before []string) {
	id := d.newOperand(e, nil)
	s.Flows = []*flow{{Kind: "same", Operand: id, Parts: []*flow{d.expression(e)}}}
	d.wrapOutside(e, fmt.Sprintf("%s_ps.Branch(%d, ", condition(before...), id), ")")
}

func (d *detailer) ifStatement(n *ast.IfStmt, start token.Pos) {
	var definitions []string
	if n.Init != nil {
		d.Insert(start, d.newStatement(n.Pos(), "").step()+";")
		definitions = d.simple(n.Init)
	}
	s := d.newStatement(n.Cond.Pos(), "if")
	d.branch(s, n.Cond, append(definitions, s.step()))
	d.block(n.Body.List, guard{Statement: s.id, Outcome: 1})
	if n.Else != nil {
		// The step of another `if` needs a block to stand in.
		d.Insert(n.Else.Pos(), "{")
		d.block([]ast.Stmt{n.Else}, guard{Statement: s.id})
		// A wrap closes before anything that is inserted after the whole statement, which must run in both branches.
		d.Wrap(n.Else, "", "}")
	}
}

// rounds instruments the body of a loop.
func (d *detailer) rounds(round *statement, label string, body *ast.BlockStmt, entry guard) {
	d.enclosing = append(d.enclosing, breakable{label, round})
	d.block(body.List, entry)
	d.enclosing = d.enclosing[:len(d.enclosing)-1]
}

func (d *detailer) forStatement(n *ast.ForStmt, loop *statement, label string) {
	var definitions []string
	if n.Init != nil {
		definitions = d.simple(n.Init)
	}
	round := d.newStatement(n.Pos(), "round")
	round.Loop = loop.id
	calls := append([]string{round.step()}, definitions...)
	// A post statement is not recorded, so rounds that look the same might not be.
	if n.Post == nil {
		calls[0] = fmt.Sprintf("_ps.Round(%d)", round.id)
	}
	if n.Cond == nil {
		d.Insert(n.Body.Lbrace+1, "_ = "+condition(calls...)+"true;")
		d.rounds(round, label, n.Body, guard{Statement: loop.id, Outcome: round.id})
		return
	}
	// The variables are defined again in each round, with the flow of their first values.
	d.branch(round, n.Cond, calls)
	d.rounds(round, label, n.Body, guard{Statement: round.id, Outcome: 1})
}

func (d *detailer) rangeStatement(n *ast.RangeStmt, loop *statement, label string) {
	over := d.expression(n.X)
	loop.Flows = []*flow{over}
	round := d.newStatement(n.Pos(), "round")
	round.Loop = loop.id
	flows := []*flow{{Kind: "compute", Parts: []*flow{over}}, {Kind: "element", Parts: []*flow{over}}}
	switch t := d.coreType(n.X).(type) {
	case *types.Chan:
		flows[0], loop.Awaits, round.Awaits = &flow{Kind: "receive"}, []string{channelTarget(t)}, []string{channelTarget(t)}
	case *types.Map:
		flows[0].Kind, flows[1].Kind = "member", "member"
	}
	text := round.step() + ";"
	for i, e := range []ast.Expr{n.Key, n.Value} {
		if v := d.variable(e); v != nil {
			text += d.define(v, flows[i]) + ";"
		}
	}
	d.Insert(n.Body.Lbrace+1, text)
	d.rounds(round, label, n.Body, guard{Statement: loop.id, Outcome: round.id})
}

// clause instruments a case of s. `define` returns calls that follow its step.
func (d *detailer) clause(s *statement, label string, pos, colon token.Pos, body []ast.Stmt, define func() []string) {
	taken, outer := guard{Statement: s.id, Outcome: len(d.table.Statements) + 1}, d.guards
	d.guards = append(append([]guard(nil), outer...), taken)
	text := d.newStatement(pos, "case").step() + ";"
	for _, definition := range define() {
		text += definition + ";"
	}
	d.Insert(colon+1, text)
	d.enclosing = append(d.enclosing, breakable{label: label})
	d.block(body)
	d.enclosing, d.guards = d.enclosing[:len(d.enclosing)-1], outer
}

func (d *detailer) switchStatement(n *ast.SwitchStmt, s *statement, label string) {
	var definitions []string
	if n.Init != nil {
		definitions = d.simple(n.Init)
	}
	tested := &flow{Kind: "compute"}
	if n.Tag != nil {
		tested.Parts = []*flow{d.expression(n.Tag)}
		if len(definitions) > 0 {
			d.Insert(n.Tag.Pos(), "_ps.After("+condition(definitions...)+"true, ")
			d.Insert(n.Tag.End(), ")")
		}
	}
	cases := make([]statement, len(n.Body.List))
	for i, c := range n.Body.List {
		first := len(d.table.Operands) + 1
		for _, e := range c.(*ast.CaseClause).List {
			part := d.expression(e)
			// Without a tag, each case has conditions. One that is false leaves no other record.
			if n.Tag == nil {
				part = d.tested(e, part)
				cases[i].Tests = append(cases[i].Tests, part.Operand)
				cases[i].Tested = first
			}
			tested.Parts = append(tested.Parts, part)
		}
	}
	s.Flows = []*flow{tested}
	for i, c := range n.Body.List {
		c := c.(*ast.CaseClause)
		d.clause(s, label, c.Pos(), c.Colon, c.Body, func() []string {
			d.current.Tests = cases[i].Tests
			d.current.Tested = cases[i].Tested
			return nil
		})
	}
}

func (d *detailer) typeSwitch(n *ast.TypeSwitchStmt, s *statement, label string) {
	ast.Inspect(n.Assign, func(node ast.Node) bool {
		if assertion, ok := node.(*ast.TypeAssertExpr); ok && s.Flows == nil {
			s.Flows = []*flow{d.expression(assertion.X)}
		}
		return s.Flows == nil
	})
	for _, c := range n.Body.List {
		c := c.(*ast.CaseClause)
		d.clause(s, label, c.Pos(), c.Colon, c.Body, func() []string {
			if v, ok := d.pkg.Info.Implicits[c].(*types.Var); ok {
				return []string{d.define(v, s.Flows[0])}
			}
			return nil
		})
	}
}

func (d *detailer) selectStatement(n *ast.SelectStmt, s *statement, label string) {
	for _, c := range n.Body.List {
		c := c.(*ast.CommClause)
		d.current = s
		var received []ast.Expr
		switch comm := c.Comm.(type) {
		case *ast.SendStmt:
			d.simple(comm)
		case *ast.ExprStmt:
			d.await(stripParens(comm.X).(*ast.UnaryExpr))
		case *ast.AssignStmt:
			d.await(stripParens(comm.Rhs[0]).(*ast.UnaryExpr))
			received = comm.Lhs
		}
		d.clause(s, label, c.Pos(), c.Colon, c.Body, func() (definitions []string) {
			for _, e := range received {
				if v := d.variable(e); v != nil {
					definitions = append(definitions, d.define(v, &flow{Kind: "receive"}))
				}
			}
			return definitions
		})
	}
}

func (d *detailer) returnStatement(n *ast.ReturnStmt, s *statement, start token.Pos) {
	results := d.signature.Results()
	s.Flows = d.values(n.Results, results.Len())
	for i := 0; len(n.Results) == 0 && i < results.Len(); i++ {
		result := &flow{Kind: "zero"}
		if name := results.At(i).Name(); name != "_" {
			result = &flow{Kind: "load", Operand: d.addOperand(name, nil), Target: variableTarget(results.At(i))}
			d.Insert(start, fmt.Sprintf("_ps.Read(%d, &%s);", result.Operand, name))
		}
		s.Flows = append(s.Flows, result)
	}
	d.leave(s, 0, 0)
}

func (d *detailer) branchStatement(n *ast.BranchStmt, s *statement) {
	for i := len(d.enclosing) - 1; i >= 0 && (n.Tok == token.BREAK || n.Tok == token.CONTINUE); i-- {
		target := d.enclosing[i]
		if n.Label != nil && n.Label.Name == target.label || n.Label == nil && (n.Tok == token.BREAK || target.round != nil) {
			if n.Tok == token.BREAK {
				d.leave(s, i, i+1)
			} else {
				d.leave(s, i+1, i+1)
			}
			return
		}
	}
}

// leave notes that s ends the loops from enclosing[first] on, and skips statements at this depth and below.
func (d *detailer) leave(s *statement, first, depth int) {
	for _, around := range d.enclosing[first:] {
		if around.round != nil {
			around.round.Exits = append(around.round.Exits, s.id)
		}
	}
	// Its last guard may be another jump's, which decides just as much.
	if len(s.Guards) > 0 {
		d.jumps = append(d.jumps, jump{s.Guards[len(s.Guards)-1], depth})
	}
}

// Finds the field in which a handler's reply says whether it accepts the request: a flag such as Success, or a status
// whose constants have names such as Accepted and Mismatch.

package main

import (
	"fmt"
	"go/ast"
	"go/types"
	"regexp"
	"strings"
)

// The runtime's constants for a statement that sets the verdict.
const (
	refuses = "_ps.Refuses"
	accepts = "_ps.Accepts"
)

var (
	verdictName = regexp.MustCompile(`(?i)grant|succ|voted$|^(ok|vote|accepted)$`)
	// A refusal is tested first, because its name may negate that of an acceptance.
	refusalName    = regexp.MustCompile(`(?i:refus|reject|fail|denied|mismatch|conflict|inconsisten|unsucc)|(^n|N|_n)(ot|OT)([A-Z_])`)
	acceptanceName = regexp.MustCompile(`(?i:success|succeeded|accepted|granted|^ok|_ok)$|[a-z]O[kK]$`)
)

// meaningOf returns the step for a constant of this package, or "" if its name does not say what it means.
func (m *stateMapping) meaningOf(object types.Object) string {
	_, isConstant := object.(*types.Const)
	switch {
	case !isConstant || object.Parent() != m.p.Types.Scope():
		return ""
	case refusalName.MatchString(object.Name()):
		return refuses
	case acceptanceName.MatchString(object.Name()):
		return accepts
	}
	return ""
}

// hasFlag reports whether a reply has a boolean for its verdict.
func hasFlag(reply *types.Struct) bool {
	for i := 0; i < reply.NumFields(); i++ {
		if field := reply.Field(i); hasBasic(field.Type(), types.IsBoolean) && verdictName.MatchString(field.Name()) {
			return true
		}
	}
	return false
}

// declareVerdicts tells the runtime what the statuses of the two handlers mean, and notes them in m.statuses.
func (m *stateMapping) declareVerdicts() {
	for _, name := range []string{"RequestVote", "AppendEntries"} {
		handler := m.method(name)
		if handler == nil || handler.sig.Params().Len() != 2 {
			continue
		}
		replyType := pointee(handler.sig.Params().At(1).Type())
		named, isNamed := unalias(replyType).(*types.Named)
		reply, isStruct := replyType.Underlying().(*types.Struct)
		// The lab's skeleton has a reply without fields.
		if !isNamed || named.Obj().Pkg() != m.p.Types || !isStruct || reply.NumFields() < 2 || hasFlag(reply) {
			continue
		}
		var statuses []*types.Var
		for i := 0; i < reply.NumFields(); i++ {
			if field := reply.Field(i); field.Exported() && m.canAccept(field) {
				statuses = append(statuses, field)
			}
		}
		if len(statuses) != 1 {
			m.problems = append(m.problems, "whether "+name+" accepts a request: no field of its reply was recognized as the answer; "+
				"call it `Success`, or give its type a constant such as `Accepted`")
			continue
		}
		m.statuses[statuses[0]] = true
		for _, value := range m.valuesOf(statuses[0]) {
			if meaning := m.meaningOf(value); meaning != "" {
				const code = "func init() { _ps.DeclareVerdict((*%s)(nil), %q, %s, %t) }"
				handler.file.Append(fmt.Sprintf(code, bareName(replyType), statuses[0].Name(), value.Name(), meaning == accepts))
			}
		}
	}
}

func (m *stateMapping) canAccept(field *types.Var) bool {
	for _, value := range m.valuesOf(field) {
		if m.meaningOf(value) == accepts {
			return true
		}
	}
	return false
}

// valuesOf lists the constants that have the field's named type, or that the solution assigns to it.
func (m *stateMapping) valuesOf(field *types.Var) (values []types.Object) {
	if !hasBasic(field.Type(), types.IsInteger|types.IsString) {
		return nil
	}
	assigned := objectSet{}
	m.eachSolutionNode(func(node ast.Node) {
		assign, ok := node.(*ast.AssignStmt)
		for i := 0; ok && len(assign.Lhs) == len(assign.Rhs) && i < len(assign.Lhs); i++ {
			target, isField := assign.Lhs[i].(*ast.SelectorExpr)
			if value, isName := assign.Rhs[i].(*ast.Ident); isField && isName && m.p.Info.Uses[target.Sel] == field {
				assigned[m.p.Info.Uses[value]] = true
			}
		}
	})
	_, isNamed := unalias(field.Type()).(*types.Named)
	for _, name := range m.p.Types.Scope().Names() {
		value, ok := m.p.Types.Scope().Lookup(name).(*types.Const)
		if !ok || strings.HasSuffix(m.p.Fset.File(value.Pos()).Name(), "_test.go") {
			continue
		}
		if assigned[value] || isNamed && types.Identical(value.Type(), field.Type()) {
			values = append(values, value)
		}
	}
	return values
}

// isReply reports whether e is the reply that fn got as a parameter, or a local variable of the same type.
func (m *stateMapping) isReply(fn *labFunc, reply int, e ast.Expr) bool {
	if position := m.parameterOf(fn, e); position >= 0 {
		return position == reply
	}
	_, isVariable := e.(*ast.Ident)
	t := m.p.Info.TypeOf(e)
	return isVariable && t != nil && types.Identical(pointee(t), pointee(fn.sig.Params().At(reply).Type()))
}

// verdictStep returns the runtime's constant for an assignment such as `reply.Success = false`, and otherwise "".
func (m *stateMapping) verdictStep(fn *labFunc, reply int, assign *ast.AssignStmt) string {
	for i, target := range assign.Lhs {
		field, ok := target.(*ast.SelectorExpr)
		if !ok || !m.isReply(fn, reply, field.X) {
			continue
		}
		isStatus := m.statuses[m.p.Info.Uses[field.Sel]]
		if !isStatus && !verdictName.MatchString(field.Sel.Name) {
			continue
		}
		var value *ast.Ident
		if len(assign.Rhs) == len(assign.Lhs) {
			value, _ = assign.Rhs[i].(*ast.Ident)
		}
		if value != nil && (value.Name == "false" || isStatus && m.meaningOf(m.p.Info.Uses[value]) == refuses) {
			return refuses
		}
		return accepts
	}
	return ""
}

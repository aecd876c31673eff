// Expressions in the -values pass. It wraps each value worth recording (an operand) in a call of the runtime, and
// describes how the expression depends on its parts (a flow), so that the analyzer can follow it backwards.

package main

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"strings"
)

// operand is an expression whose value is recorded.
type operand struct {
	Text string `json:"text"`
	Flow *flow  `json:"flow,omitempty"` // Of a write, the value that it stores.
	// Whether the write creates a variable.
	Defines bool `json:"defines,omitempty"`
	// Whether it is the new value of a map's entry.
	Assigned bool `json:"assigned,omitempty"`
	// The names of its values in the table, from 1.
	Enumeration int `json:"enumeration,omitempty"`
	class       *valueClass
}

// flow says where the value of an expression comes from. analyzer/replay/src/values/program.rs describes the kinds.
type flow struct {
	Kind    string   `json:"kind"`
	Operand int      `json:"operand,omitempty"`
	Key     int      `json:"key,omitempty"` // The operand of an index, key or lower bound.
	End     int      `json:"end,omitempty"` // The operand of an upper bound.
	Index   int      `json:"index,omitempty"`
	Address bool     `json:"address,omitempty"` // Of a load, whether the expression is its address.
	Name    string   `json:"name,omitempty"`
	Names   []string `json:"names,omitempty"`
	Lines   []string `json:"lines,omitempty"` // Of a literal on several lines, the place of each field.
	Target  string   `json:"target,omitempty"`
	Parts   []*flow  `json:"parts,omitempty"`
}

var constantFlow = &flow{Kind: "constant"}

// isLogging reports whether a function only prints.
func isLogging(object types.Object) bool {
	format, _ := debugParameters(object)
	if format != "" || isSlogLine(object) {
		return true
	}
	return object != nil && object.Pkg() != nil && object.Pkg().Path() == "log" && strings.HasPrefix(object.Name(), "Print")
}

func typeName(t types.Type) string { return strings.TrimPrefix(types.TypeString(t, nil), "*") }

// Targets name what statements change, so that those which could have changed a value can be found.
func variableTarget(v types.Object) string { return fmt.Sprintf("%s@%d", v.Name(), v.Pos()) }
func channelTarget(t *types.Chan) string   { return "chan " + types.TypeString(t.Elem(), nil) }

func (d *detailer) addOperand(text string, stored *flow) int {
	d.table.Operands = append(d.table.Operands, &operand{Text: text, Flow: stored})
	return len(d.table.Operands)
}

func (d *detailer) newOperand(e ast.Expr, stored *flow) int {
	id := d.addOperand(types.ExprString(e), stored)
	d.table.Operands[id-1].class = d.pkg.constants.of(e)
	return id
}

// isReplaced reports whether another edit replaces an end of the node.
func (d *detailer) isReplaced(node ast.Node) bool {
	from, to := d.tokens.Offset(node.Pos()), d.tokens.Offset(node.End())
	for _, e := range d.earlier {
		if e.from < from && from < e.to || e.from < to && to < e.to {
			return true
		}
	}
	return false
}

// isAddressable is false for a method value, and for a field of a struct that another edit passes through a function.
func (d *detailer) isAddressable(e ast.Expr) bool {
	selector, isSelector := stripParens(e).(*ast.SelectorExpr)
	if selection := d.pkg.Info.Selections[selector]; isSelector && selection != nil {
		if selection.Kind() != types.FieldVal {
			return false
		} else if _, isStruct := d.pkg.Info.TypeOf(selector.X).Underlying().(*types.Struct); isStruct {
			return !d.isWrapped(selector.X) && d.isAddressable(selector.X)
		}
	}
	return d.pkg.Info.Types[e].Addressable()
}

func (d *detailer) isWrapped(node ast.Node) bool {
	for _, e := range d.earlier {
		if e.from == d.tokens.Offset(node.Pos()) && e.order[0] == openingEdit && e.order[1] == int(node.Pos()-node.End()) {
			return true
		}
	}
	return false
}

// wrapOutside is Wrap, but goes around the earlier wraps of the node.
func (d *detailer) wrapOutside(node ast.Node, before, after string) {
	d.wrapAt(-len(d.edits), node, before, after)
}

// ownWraps orders this pass's inner wraps of a node inside those of wrapPointer, and both inside those of other passes.
const ownWraps = 1 << 28

// wrapAt wraps a node. The lower its depth, the further out a wrap is among those of the same node.
func (d *detailer) wrapAt(depth int, node ast.Node, before, after string) {
	if size := int(node.End() - node.Pos()); !d.isReplaced(node) {
		d.add(node.Pos(), node.Pos(), before, [3]int{openingEdit, -size, depth})
		d.add(node.End(), node.End(), after, [3]int{closingEdit, size, -depth})
	}
}

// wrapPointer goes around this pass's wraps of a pointer, but inside those of other passes, which may turn it into an
// interface.
func (d *detailer) wrapPointer(node ast.Node, before, after string) {
	d.wrapAt(ownWraps-len(d.edits), node, before, after)
}

// inPlace passes the address of e through a function of the runtime. The result is as addressable as e.
func (d *detailer) inPlace(function string, e ast.Expr, stored *flow) int {
	id := d.newOperand(e, stored)
	d.wrapAt(ownWraps+len(d.edits), e, fmt.Sprintf("(*_ps.%s(%d, &", function, id), "))")
	return id
}

// evaluated records the value of e, unless it is a constant or has several values.
func (d *detailer) evaluated(e ast.Expr) int {
	info := d.pkg.Info.Types[e]
	if _, isTuple := info.Type.(*types.Tuple); isTuple || !info.IsValue() || info.IsNil() {
		return 0
	}
	id := d.newOperand(e, nil)
	d.wrapOutside(e, fmt.Sprintf("_ps.Evaluated(%d, ", id), ")")
	return id
}

func (d *detailer) define(v *types.Var, value *flow) string {
	d.current.Targets = append(d.current.Targets, variableTarget(v))
	id := d.addOperand(v.Name(), value)
	d.table.Operands[id-1].Defines = true
	d.table.Operands[id-1].class = d.pkg.constants.ofVariable(v)
	return fmt.Sprintf("_ps.Define(%d, &%s)", id, v.Name())
}

// variable returns the variable that e names, if it does.
func (d *detailer) variable(e ast.Expr) *types.Var {
	if ident, ok := e.(*ast.Ident); ok && ident.Name != "_" {
		v, _ := d.pkg.Info.ObjectOf(ident).(*types.Var)
		return v
	}
	return nil
}

// simple instruments a statement without a body. It returns the calls that must follow it.
func (d *detailer) simple(node ast.Stmt) (definitions []string) {
	s := d.current
	defineAll := func(names []ast.Expr, values []*flow) {
		for i, name := range names {
			if v := d.variable(name); v != nil {
				definitions = append(definitions, d.define(v, values[i]))
			}
		}
	}
	switch n := node.(type) {
	case *ast.AssignStmt:
		if values := d.values(n.Rhs, len(n.Lhs)); n.Tok == token.DEFINE {
			defineAll(n.Lhs, values)
		} else {
			for i, target := range n.Lhs {
				stored := d.assign(target, values[i], n.Tok != token.ASSIGN)
				if len(n.Lhs) == 1 {
					definitions = d.newValueOfEntry(target, stored)
				}
			}
		}
	case *ast.IncDecStmt:
		definitions = d.newValueOfEntry(n.X, d.assign(n.X, constantFlow, true))
	case *ast.DeclStmt:
		// A later specification can use an earlier one, but the calls can only follow them all.
		for _, spec := range n.Decl.(*ast.GenDecl).Specs {
			if spec, ok := spec.(*ast.ValueSpec); ok && n.Decl.(*ast.GenDecl).Tok == token.VAR {
				names, values := []ast.Expr{}, d.values(spec.Values, len(spec.Names))
				for _, name := range spec.Names {
					names, values = append(names, name), append(values, &flow{Kind: "zero"})
				}
				defineAll(names, values)
			}
		}
	case *ast.SendStmt:
		if t, ok := d.coreType(n.Chan).(*types.Chan); ok {
			s.Targets = append(s.Targets, channelTarget(t))
		}
		s.Channels = append(s.Channels, d.expression(n.Chan))
		s.Flows = append(s.Flows, d.expression(n.Value))
	case *ast.ExprStmt:
		if call, ok := stripParens(n.X).(*ast.CallExpr); ok {
			s.Flows = []*flow{d.call(call)}
			definitions = d.changeOfMap(call, s.Flows[0])
		} else {
			d.await(stripParens(n.X).(*ast.UnaryExpr))
		}
	case *ast.GoStmt:
		d.call(n.Call)
	case *ast.DeferStmt:
		d.call(n.Call)
	}
	return definitions
}

// values returns a flow for each of the count values that the expressions have.
func (d *detailer) values(list []ast.Expr, count int) (flows []*flow) {
	for _, e := range list {
		flows = append(flows, d.expression(e))
	}
	for len(flows) > 0 && len(flows) < count {
		next := *flows[0]
		next.Index = len(flows)
		flows = append(flows, &next)
	}
	return flows
}

// assign instruments the target of an assignment. With isUpdate, the statement reads it too. It returns the
// flow of the stored value.
func (d *detailer) assign(e ast.Expr, value *flow, isUpdate bool) *flow {
	e = stripParens(e)
	var old *flow
	stored := &flow{Kind: "same", Parts: []*flow{value}}
	if index, ok := e.(*ast.IndexExpr); ok && d.isMap(index.X) {
		old = d.entry(index.X, index.Index, e, stored)
	} else if ident, ok := e.(*ast.Ident); ok && ident.Name == "_" {
		return stored
	} else {
		d.inPlace("Write", e, stored)
		if old = d.place(e); isUpdate {
			old.Operand = d.inPlace("Read", e, nil)
		}
	}
	if isUpdate {
		*stored = flow{Kind: "compute", Name: d.operation(e), Parts: []*flow{old, value}}
	}
	d.current.Targets = append(d.current.Targets, old.Target)
	return stored
}

// coreType returns the underlying type of e. For a type parameter, it is that of the first type in its constraint.
func (d *detailer) coreType(e ast.Expr) types.Type { return firstTerm(d.pkg.Info.TypeOf(e)) }

func firstTerm(t types.Type) types.Type {
	switch t := t.Underlying().(type) {
	case *types.Union:
		return firstTerm(t.Term(0).Type())
	case *types.Interface:
		for i := 0; i < t.NumEmbeddeds(); i++ {
			if term := firstTerm(t.EmbeddedType(i)); !types.IsInterface(term) {
				return term
			}
		}
	}
	return t.Underlying()
}

func (d *detailer) isMap(e ast.Expr) bool {
	_, isMap := d.coreType(e).(*types.Map)
	return isMap
}

// entry instruments the access to a map's entry, which is a write if stored is not nil.
func (d *detailer) entry(m, key, whole ast.Expr, stored *flow) *flow {
	result := &flow{Kind: "entry", Parts: []*flow{d.expression(m), d.expression(key)}}
	result.Target = result.Parts[0].Target
	conversion, info := "", d.pkg.Info.Types[key]
	if basic, isBasic := info.Type.(*types.Basic); info.Value != nil && isBasic {
		conversion = types.Default(basic).String()
	} else if literal := d.underlyingLiteral(key); literal != "" {
		result.Key = d.newOperand(whole, stored)
		d.wrapOutside(m, fmt.Sprintf("_ps.IndexedBy(%d, %t, ", result.Key, stored != nil), ", "+literal+")")
		return result
	} else if info.IsNil() || info.Value != nil {
		return result
	}
	result.Key = d.newOperand(whole, stored)
	d.wrapOutside(m, "_ps.Indexed(", ")")
	d.wrapOutside(key, fmt.Sprintf("_ps.Keyed(%d, %t, %s(", result.Key, stored != nil, conversion), "))")
	return result
}

// underlyingLiteral spells a constant in its underlying type, since the name of its own may be hidden or not imported.
// It is empty unless e is a constant string, integer or boolean.
func (d *detailer) underlyingLiteral(e ast.Expr) string {
	value := d.pkg.Info.Types[e].Value
	if value == nil {
		return ""
	}
	basic, isBasic := d.pkg.Info.TypeOf(e).Underlying().(*types.Basic)
	if !isBasic || basic.Info()&(types.IsString|types.IsInteger|types.IsBoolean) == 0 {
		return ""
	}
	return basic.Name() + "(" + value.ExactString() + ")"
}

// place returns the load of an addressable expression, without recording it. Its parts are the pointer or slice through
// which it is reached, and its index. Its names lead from that pointer or slice to it.
func (d *detailer) place(e ast.Expr) *flow {
	through := func(inner ast.Expr, names ...string) *flow {
		result := &flow{Kind: "load", Parts: []*flow{constantFlow, constantFlow}}
		switch d.coreType(inner).(type) {
		case *types.Struct, *types.Array:
			result = d.place(inner)
		default:
			// Nearly every statement of a method uses its receiver.
			if v := d.variable(inner); v == nil || types.Object(v) != d.receiver {
				result.Parts[0] = d.expression(inner)
				result.Target = result.Parts[0].Target
			}
		}
		result.Names = append(result.Names, names...)
		return result
	}
	switch n := stripParens(e).(type) {
	case *ast.SelectorExpr:
		if selection := d.pkg.Info.Selections[n]; selection != nil {
			result := through(n.X, fieldNames(selection)...)
			result.Target = typeName(selection.Recv()) + "." + n.Sel.Name
			return result
		}
		return d.place(n.Sel)
	case *ast.IndexExpr:
		result := through(n.X, "[]")
		result.Parts[1], result.Key = d.expression(n.Index), d.index(n.Index)
		return result
	case *ast.StarExpr:
		return through(n.X)
	case *ast.Ident:
		return &flow{Kind: "load", Target: variableTarget(d.pkg.Info.ObjectOf(n)), Parts: []*flow{constantFlow, constantFlow}}
	}
	return &flow{Kind: "load", Parts: []*flow{d.expression(e), constantFlow}}
}

// index records an index or a bound, if it is an int.
func (d *detailer) index(e ast.Expr) int {
	if basic, ok := d.pkg.Info.TypeOf(e).(*types.Basic); !ok || basic.Kind() != types.Int {
		return 0
	}
	id := d.newOperand(e, nil)
	d.wrapOutside(e, fmt.Sprintf("_ps.Evaluated[int](%d, ", id), ")")
	return id
}

// fieldNames includes the embedded fields that a selection passes.
func fieldNames(selection *types.Selection) (names []string) {
	t := selection.Recv()
	for _, index := range selection.Index() {
		if pointer, ok := t.Underlying().(*types.Pointer); ok {
			t = pointer.Elem()
		}
		field := t.Underlying().(*types.Struct).Field(index)
		names, t = append(names, field.Name()), field.Type()
	}
	return names
}

func (d *detailer) expressions(list ...ast.Expr) (flows []*flow) {
	for _, e := range list {
		flows = append(flows, d.expression(e))
	}
	return flows
}

// expression instruments an expression that is read.
func (d *detailer) expression(e ast.Expr) *flow {
	info := d.pkg.Info.Types[e]
	if paren, ok := e.(*ast.ParenExpr); ok {
		return d.expression(paren.X)
	} else if info.Value != nil || !info.IsValue() || info.IsNil() {
		return constantFlow
	} else if d.isAddressable(e) {
		result := d.place(e)
		result.Operand = d.inPlace("Read", e, nil)
		return result
	}
	switch n := e.(type) {
	case *ast.FuncLit:
		inner := *d
		inner.function = d.function + ".func"
		inner.body(info.Type.(*types.Signature), n.Type, n.Body)
	case *ast.SelectorExpr:
		if selection := d.pkg.Info.Selections[n]; selection != nil && selection.Kind() == types.FieldVal {
			return &flow{Kind: "field", Names: fieldNames(selection), Parts: d.expressions(n.X), Operand: d.evaluated(e)}
		}
	case *ast.IndexExpr:
		if d.isMap(n.X) {
			result := d.entry(n.X, n.Index, e, nil)
			result.Operand = d.evaluated(e)
			return result
		}
		if _, isGeneric := info.Type.(*types.Signature); !isGeneric {
			return &flow{Kind: "compute", Parts: d.expressions(n.X, n.Index)}
		}
	case *ast.SliceExpr:
		result := &flow{Kind: "slice", Parts: d.expressions(n.X)}
		result.Target = result.Parts[0].Target
		for _, bound := range []ast.Expr{n.Low, n.High} {
			if bound != nil {
				result.Parts = append(result.Parts, d.expression(bound))
				if id := d.index(bound); bound == n.Low {
					result.Key = id
				} else {
					result.End = id
				}
			}
		}
		return result
	case *ast.TypeAssertExpr:
		return &flow{Kind: "same", Parts: d.expressions(n.X)}
	case *ast.CompositeLit:
		return d.literal(n)
	case *ast.UnaryExpr:
		return d.unary(n)
	case *ast.BinaryExpr:
		return d.binary(n)
	case *ast.CallExpr:
		result := d.call(n)
		if result.Kind == "call" || result.Kind == "length" {
			result.Operand = d.evaluated(e)
		}
		return result
	}
	return constantFlow
}

// operation is "+" if the result e of an operator is a string, which then contains both operands.
func (d *detailer) operation(e ast.Expr) string {
	if basic, ok := d.coreType(e).(*types.Basic); ok && basic.Info()&types.IsString != 0 {
		return "+"
	}
	return ""
}

func (d *detailer) binary(n *ast.BinaryExpr) *flow {
	result := &flow{Kind: "compute", Name: d.operation(n), Parts: d.expressions(n.X, n.Y)}
	if _, isPlain := d.pkg.Info.TypeOf(n).(*types.Basic); isPlain && (n.Op == token.LAND || n.Op == token.LOR) {
		result.Kind = map[token.Token]string{token.LAND: "and", token.LOR: "or"}[n.Op]
		for i, e := range []ast.Expr{n.X, n.Y} {
			result.Parts[i] = d.tested(e, result.Parts[i])
		}
	}
	return result
}

// tested records whether e holds, which is a part of a condition and has this flow.
func (d *detailer) tested(e ast.Expr, value *flow) *flow {
	id := d.addOperand("", nil)
	d.wrapOutside(e, fmt.Sprintf("_ps.Branch(%d, ", id), ")")
	return &flow{Kind: "same", Operand: id, Parts: []*flow{value}}
}

func (d *detailer) await(receive *ast.UnaryExpr) {
	if t, ok := d.coreType(receive.X).(*types.Chan); ok {
		d.current.Awaits = append(d.current.Awaits, channelTarget(t))
	}
	// As in <-time.After(d), its arguments can decide how long the wait is.
	if call, ok := stripParens(receive.X).(*ast.CallExpr); ok {
		d.call(call)
		return
	}
	channel := d.expression(receive.X)
	d.current.Channels = append(d.current.Channels, channel)
}

func (d *detailer) unary(n *ast.UnaryExpr) *flow {
	switch literal, isLiteral := stripParens(n.X).(*ast.CompositeLit); {
	case n.Op == token.ARROW:
		d.await(n)
		return &flow{Kind: "receive", Operand: d.evaluated(n)}
	case n.Op == token.AND && isLiteral:
		return d.created(n, d.literal(literal))
	case n.Op == token.AND:
		// Following a pointer to its target is implicit in all flows.
		result := d.place(n.X)
		result.Operand, result.Address = d.newOperand(n.X, nil), true
		d.wrapPointer(n, fmt.Sprintf("_ps.Read(%d, ", result.Operand), ")")
		return result
	}
	return &flow{Kind: "compute", Parts: d.expressions(n.X)}
}

// created instruments an expression that allocates an object with this value.
func (d *detailer) created(e ast.Expr, value *flow) *flow {
	id := d.addOperand("", value)
	d.wrapPointer(e, fmt.Sprintf("_ps.Created(%d, ", id), ")")
	return &flow{Kind: "load", Operand: id, Address: true}
}

func (d *detailer) literal(n *ast.CompositeLit) *flow {
	t := d.pkg.Info.TypeOf(n)
	if pointer, ok := t.Underlying().(*types.Pointer); ok {
		t = pointer.Elem()
	}
	structure, isStruct := t.Underlying().(*types.Struct)
	result := &flow{Kind: "elements"}
	for i, e := range n.Elts {
		if isStruct && d.line(n.Lbrace) != d.line(n.Rbrace) {
			result.Lines = append(result.Lines, d.Src0(e.Pos()))
		}
		pair, isPair := e.(*ast.KeyValueExpr)
		if isPair {
			e = pair.Value
		}
		if result.Parts = append(result.Parts, d.expression(e)); isStruct && isPair {
			result.Names = append(result.Names, pair.Key.(*ast.Ident).Name)
		} else if isStruct {
			result.Names = append(result.Names, structure.Field(i).Name())
		}
	}
	if isStruct {
		result.Kind = "literal"
	}
	return result
}

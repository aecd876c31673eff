// Instruments a Raft that keeps its vote and its log behind a storage interface instead of in fields, as hashicorp/raft
// does. The user's settings name the calls that write to that store, and their arguments are recorded.

package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/types"
)

// storeCall is a setting such as `append_call = "rf.logs.StoreLogs(entries)"`.
type storeCall struct {
	kind      string // the runtime's constant
	method    types.Object
	store     *binding // the receiver, unless that is the Raft
	positions [2]int   // of the recorded arguments, or -1
}

// storeKeys gives the placeholders of each setting. The second one is optional.
var storeKeys = []struct {
	key, kind    string
	placeholders [2]string
}{
	{"vote_call", "_ps.StoresVote", [2]string{"candidate", "term"}},
	{"append_call", "_ps.StoresEntries", [2]string{"entries"}},
	{"truncate_call", "_ps.DeletesEntries", [2]string{"first", "last"}},
}

func (m *stateMapping) bindStoreCalls() {
	for _, setting := range storeKeys {
		text := m.p.Map[setting.key]
		if text == "" || text == "none" {
			continue
		}
		call, first, err := m.parseStoreCall(text, setting.placeholders)
		if err != nil {
			m.reject(setting.key, err.Error())
			continue
		}
		call.kind = setting.kind
		m.storeCalls, m.keys[setting.key] = append(m.storeCalls, call), &binding{expr: text, typ: first}
	}
}

// parseStoreCall also returns the type of the first placeholder.
func (m *stateMapping) parseStoreCall(text string, placeholders [2]string) (*storeCall, types.Type, error) {
	e, _ := parser.ParseExpr(text)
	pattern, _ := e.(*ast.CallExpr)
	var method *ast.SelectorExpr
	if pattern != nil {
		method, _ = pattern.Fun.(*ast.SelectorExpr)
	}
	if method == nil {
		return nil, nil, fmt.Errorf("expected a call such as rf.store.METHOD(%s)", placeholders[0])
	}
	receiver, err := m.evaluate(types.ExprString(method.X))
	if err != nil {
		return nil, nil, err
	}
	call := &storeCall{positions: [2]int{-1, -1}}
	if receiver.path != nil {
		call.store = receiver
	}
	call.method, _, _ = types.LookupFieldOrMethod(receiver.typ, true, m.p.Types, method.Sel.Name)
	if _, isMethod := call.method.(*types.Func); !isMethod {
		return nil, nil, fmt.Errorf("%s has no method %s", bareName(receiver.typ), method.Sel.Name)
	}
	signature := call.method.Type().(*types.Signature)
	if results := signature.Results(); results.Len() > 1 || results.Len() == 1 && bareName(results.At(0).Type()) != "error" {
		return nil, nil, errors.New("expected a method that returns an error or nothing")
	}
	if signature.Params().Len() != len(pattern.Args) {
		return nil, nil, fmt.Errorf("expected %d arguments; write _ for those that do not matter", signature.Params().Len())
	}
	for i, argument := range pattern.Args {
		name, t := types.ExprString(argument), signature.Params().At(i).Type()
		switch {
		case name == "_":
			continue
		case name == placeholders[0]:
			call.positions[0] = i
		case name == placeholders[1]:
			call.positions[1] = i
		default:
			return nil, nil, fmt.Errorf("unknown argument %s; write _ for those that do not matter", name)
		}
		if suits := hasBasic(t, types.IsInteger) || name == "entries" || name == "candidate" && (isID(t) || isBytes(t)); !suits {
			return nil, nil, fmt.Errorf("unsupported type %s of %s", bareName(t), name)
		}
	}
	if call.positions[0] < 0 {
		return nil, nil, fmt.Errorf("expected the argument %s", placeholders[0])
	}
	return call, signature.Params().At(call.positions[0]).Type(), nil
}

// storedEntry returns the type of the entries that `append_call` writes, or nil.
func (m *stateMapping) storedEntry() types.Type {
	call := m.keys["append_call"]
	if call == nil {
		return nil
	}
	if slice, ok := call.typ.Underlying().(*types.Slice); ok {
		return slice.Elem()
	}
	return call.typ
}

func (m *stateMapping) storeCallOf(call *ast.CallExpr) *storeCall {
	method, _ := call.Fun.(*ast.SelectorExpr)
	for _, known := range m.storeCalls {
		if method != nil && m.p.Info.Uses[method.Sel] == known.method && (known.store == nil || m.overlaps(method.X, known.store, false)) {
			return known
		}
	}
	return nil
}

func (m *stateMapping) instrumentStoreCalls(fn *labFunc) {
	eachPath(fn.Body, func(path []ast.Node) {
		call, _ := path[len(path)-1].(*ast.CallExpr)
		if call == nil || m.storeCallOf(call) == nil {
			return
		}
		known, parent := m.storeCallOf(call), path[len(path)-2]
		signature := known.method.Type().(*types.Signature)
		_, isDeferred := parent.(*ast.DeferStmt)
		_, isSpawned := parent.(*ast.GoStmt)
		if isDeferred || isSpawned || len(call.Args) != signature.Params().Len() {
			m.problems = append(m.problems, fmt.Sprintf("the call of %s at %s is not recorded; make it an ordinary call with one argument for each parameter",
				known.method.Name(), fn.file.Src0(call.Pos())))
			return
		}
		stored := fmt.Sprintf("_ps.Stored(%s, %s, ", fn.file.Site(call.Pos()), known.kind)
		if signature.Results().Len() == 1 {
			fn.file.Wrap(call, stored, ")")
		} else {
			fn.file.Wrap(call, "func() { ", "; "+stored+"nil) }()")
		}
		for slot, position := range known.positions {
			if position < 0 {
				continue
			}
			typeArgument := ""
			if argument := m.p.Info.Types[call.Args[position]]; argument.Value != nil || argument.IsNil() {
				typeArgument = "[" + types.TypeString(signature.Params().At(position).Type(), types.RelativeTo(m.p.Types)) + "]"
			}
			fn.file.Wrap(call.Args[position], fmt.Sprintf("_ps.StoreArgument%s(%d, ", typeArgument, slot), ")")
		}
	})
}

// storeForm returns the fields of the runtime's RaftForm that describe the store.
func (m *stateMapping) storeForm() string {
	stored, fields := "0", ""
	if m.keys["vote_call"] != nil {
		stored += "|_ps.PartVote"
	}
	if m.keys["append_call"] != nil {
		stored += "|_ps.PartLog"
		for _, field := range [][2]string{{"entry_term", "EntryTerm"}, {"entry_index", "EntryIndex"}, {"entry_command", "EntryCommand"}} {
			if b := m.keys[field[0]]; b != nil {
				fields += fmt.Sprintf(", %s: %q", field[1], b.leaf().Name())
			}
		}
	}
	return "Stored: " + stored + fields
}

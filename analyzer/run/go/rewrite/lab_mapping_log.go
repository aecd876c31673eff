// Infers which fields hold the log of a lab solution, and where it begins and ends.

package main

import (
	"go/ast"
	"go/token"
	"go/types"
	"strings"
)

func (m *stateMapping) inferLog(fields []*binding) {
	started := m.usedBy(m.method("Start"))
	// A map from which AppendEntries deletes nothing keeps old entries past the end of the log.
	allowMap := m.p.Map["log"] != "" || m.usedBy(m.method("AppendEntries"))[types.Universe.Lookup("delete")]
	suits := func(t types.Type) bool { return isLog(t) && (allowMap || !isMap(pointee(t))) }
	patterns := namesOf("log")
	if m.isNode {
		patterns, suits = patterns[:1], func(t types.Type) bool {
			entry := fieldsOf(m.p.Types, &binding{expr: "entry", typ: elementOf(pointee(t))})
			return (m.p.Map["log"] != "" && entry != nil || bestMatch(entry, isCounter, `term$`) != nil) && (allowMap || !isMap(pointee(t)))
		}
	}
	entryType := m.storedEntry()
	if entryType == nil {
		m.bind("log", append(started.filter(fields), fields...), suits, patterns...)
	}
	if log := m.keys["log"]; log != nil {
		if pointee(log.typ) != log.typ {
			log.expr, log.typ = "(*"+log.expr+")", pointee(log.typ)
		}
		entryType = elementOf(log.typ)
	}
	if entryType != nil {
		entry := fieldsOf(m.p.Types, &binding{expr: "entry", typ: entryType})
		m.bind("entry_term", entry, isCounter, namesOf("entry_term")...)
		if _, configured := m.p.Map["entry_term"]; m.keys["entry_term"] == nil && !configured {
			m.keys["entry_term"] = onlyNumber(entry)
		}
		if m.isNode {
			m.bind("entry_command", entry, func(t types.Type) bool {
				return isID(t) || isBytes(t) || types.IsInterface(t) && (m.p.Map["entry_command"] != "" || !importsJSON(m.p))
			}, `\.(command|cmd|data)$`)
		} else {
			m.bind("entry_command", entry, types.IsInterface, namesOf("entry_command")...)
		}
		m.bind("entry_index", entry, isCounter, namesOf("entry_index")...)
		if m.keys["append_call"] != nil && (m.keys["entry_term"] == nil || m.keys["entry_index"] == nil) {
			m.reject("append_call", "its entries need an `entry_term` and an `entry_index`")
		}
	}
	m.bind("snapshot_index", m.usedInCompaction(outsideApplyMessages(fields)), isCounter, namesOf("snapshot_index")...)
	m.bind("commit", fields, isCounter, namesOf("commit")...)
	if !m.isNode && m.keys["log"] != nil && m.p.Map["snapshot_index"] == "" {
		m.inferOffsetByUse(fields, fieldsOf(m.p.Types, &binding{expr: "entry", typ: entryType}))
	}
}

// usedInCompaction drops the fields that Snapshot does not use, if that compacts the log by itself.
func (m *stateMapping) usedInCompaction(fields []*binding) []*binding {
	log, compacts := m.keys["log"], false
	m.reach(m.method("Snapshot"), map[*labFunc]bool{}, func(node ast.Node) {
		for _, target := range m.targets(node) {
			compacts = compacts || log != nil && m.overlaps(target, log, false)
		}
	})
	if !compacts {
		return fields
	}
	used := m.usedBy(m.method("Snapshot"))
	var kept []*binding
	for _, b := range fields {
		// It may assign a whole struct.
		if used[b.path[0]] {
			kept = append(kept, b)
		}
	}
	return kept
}

// outsideApplyMessages drops the fields of a message that waits for delivery. They say nothing about the log.
func outsideApplyMessages(fields []*binding) (kept []*binding) {
	for _, b := range fields {
		if n := len(b.path); n < 2 || bareName(b.path[n-2].Type()) != "ApplyMsg" {
			kept = append(kept, b)
		}
	}
	return kept
}

// onlyNumber returns the one integer of an entry that is not its index, which can only be its term.
func onlyNumber(entry []*binding) (found *binding) {
	for _, b := range entry {
		if isCounter(b.typ) && bestMatch([]*binding{b}, isCounter, `index|idx|id$`) == nil {
			if found != nil {
				return nil
			}
			found = b
		}
	}
	return found
}

// inferLogEnd finds the field that ends the log, in a solution that overwrites entries and never truncates its slice.
func (m *stateMapping) inferLogEnd(fields []*binding) {
	log, overwrites, truncates := m.keys["log"], false, false
	if log == nil || isMap(log.typ) {
		return
	}
	// Start removes no entries, so what it cuts off the slice must lie past the end of the log.
	inStart := map[ast.Node]bool{}
	m.reach(m.method("Start"), map[*labFunc]bool{}, func(node ast.Node) { inStart[node] = true })
	m.eachSolutionNode(func(node ast.Node) {
		assign, ok := node.(*ast.AssignStmt)
		if !ok || !m.overlaps(assign.Lhs[0], log, false) {
			return
		}
		switch assign.Lhs[0].(type) {
		case *ast.IndexExpr, *ast.StarExpr:
			overwrites = true
		}
		ast.Inspect(assign.Rhs[0], func(node ast.Node) bool {
			slice, ok := node.(*ast.SliceExpr)
			truncates = truncates || ok && slice.High != nil && !inStart[assign]
			return true
		})
	})
	var candidates []*binding
	if overwrites && !truncates {
		candidates = m.usedBy(m.method("Start")).filter(fields)
	}
	m.bind("log_end", candidates, func(t types.Type) bool { return hasBasic(t, types.IsInteger) }, `\.(last|next)(log|entry)?(index|idx)$`)
	if end := m.keys["log_end"]; end != nil && m.p.Map["log_end"] == "" && strings.HasPrefix(strings.ToLower(end.leaf().Name()), "next") {
		m.keys["log_end"] = &binding{end.expr + " - 1", types.Typ[types.Int], end.path}
	}
}

// resetsCommit reports whether Snapshot assigns its first parameter to commitIndex.
func (m *stateMapping) resetsCommit() (found bool) {
	snapshot, commit := m.method("Snapshot"), m.keys["commit"]
	if snapshot == nil || commit == nil || snapshot.sig.Params().Len() == 0 {
		return false
	}
	eachNode(snapshot.Body, func(node ast.Node, _ ast.Stmt) {
		if assign, ok := node.(*ast.AssignStmt); ok && assign.Tok == token.ASSIGN && m.overlaps(assign.Lhs[0], commit, false) {
			value, _ := m.withoutConversions(assign.Rhs[0]).(*ast.Ident)
			found = found || m.p.Info.Uses[value] == snapshot.sig.Params().At(0)
		}
	})
	return found
}

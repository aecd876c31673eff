// Decides which integers stand for named constants, so that reports can show `ErrWrongGroup` in place of 5.
//
// Variables that are assigned to each other or compared form a class; constants_uses.go finds those uses. A class is an
// enumeration if it only ever gets constants. Any package can spoil one, so names are given after all have been read.

package main

import (
	"fmt"
	"go/ast"
	"go/types"
	"slices"
)

// constantNames has "" for a value that has several names, or is also written as a literal.
type constantNames map[int64]string

func (names constantNames) add(value int64, name string) {
	if known, isKnown := names[value]; isKnown && known != name {
		name = ""
	}
	names[value] = name
}

// values returns those that have a name, in order.
func (names constantNames) values() (values []int64) {
	for value, name := range names {
		if name != "" {
			values = append(values, value)
		}
	}
	slices.Sort(values)
	return values
}

// valueClass is a set of variables, as a node of a union-find forest. A container or pointer stands for its integers.
type valueClass struct {
	parent     *valueClass
	names      constantNames
	isAssigned bool // It gets a named constant, and is not only compared with one.
	isNumber   bool // It takes part in arithmetic, or gets a value of unknown origin.
	// Of a named type, its constants that are declared with iota. They hold even if a program steps through them.
	enumerated constantNames
}

func newClass() *valueClass { return &valueClass{names: constantNames{}} }

func (c *valueClass) root() *valueClass {
	if c.parent == nil {
		return c
	}
	c.parent = c.parent.root()
	return c.parent
}

// join and spoil accept nil, which is the class of anything without integers.
func (c *valueClass) join(other *valueClass) {
	if c == nil || other == nil || c.root() == other.root() {
		return
	}
	if c, other = c.root(), other.root(); len(c.names) < len(other.names) {
		c, other = other, c
	}
	for value, name := range other.names {
		c.names.add(value, name)
	}
	other.parent, c.isAssigned, c.isNumber = c, c.isAssigned || other.isAssigned, c.isNumber || other.isNumber
}

func (c *valueClass) spoil() {
	if c != nil {
		c.root().isNumber = true
	}
}

// certainNames is empty unless c is an enumeration. A single constant is more likely a limit or a default.
func (c *valueClass) certainNames() constantNames {
	if c == nil {
		return nil
	}
	names := c.enumerated
	if root := c.root(); len(names) < 2 && root.isAssigned && !root.isNumber {
		names = root.names
	}
	values, certain := names.values(), constantNames{}
	if len(values) < 2 {
		return nil
	}
	for _, value := range values {
		certain[value] = names[value]
	}
	return certain
}

// enumerations has the classes of a whole project.
type enumerations struct {
	classes  map[string]*valueClass // By the place of a declaration, which is the same in each import of its package.
	packages map[string]bool        // Those that have been read.
	// By name, the parameters of methods, and whether an interface can pass them anything.
	parameters map[string][]*valueClass
	isDynamic  map[string]bool
	fields     []messageField
}

// messageField is an integer field that an RPC could carry.
type messageField struct {
	file, owner, name string
	class             *valueClass
}

func newEnumerations() *enumerations {
	return &enumerations{classes: map[string]*valueClass{}, packages: map[string]bool{}, parameters: map[string][]*valueClass{}, isDynamic: map[string]bool{}}
}

// read adds the uses in a package, after those in the packages that it imports.
func (all *enumerations) read(p *Package) *constantUses {
	all.packages[p.Types.Path()] = true
	uses := &constantUses{enumerations: all, Package: p, called: map[ast.Node]bool{}, understood: map[ast.Node]bool{}}
	for _, f := range p.Files {
		uses.walk(f.AST, nil)
	}
	for _, name := range p.Types.Scope().Names() {
		declared, isType := p.Types.Scope().Lookup(name).(*types.TypeName)
		if !isType || declared.IsAlias() || declared.Type().(*types.Named).TypeParams() != nil {
			continue
		}
		// The first file always imports the runtime, but cannot name a type of the tests.
		file := p.Files[0].Path
		for _, f := range p.Files {
			if f.isTest() && f.tokens == p.Fset.File(declared.Pos()) {
				file = f.Path
			}
		}
		fields, _ := declared.Type().Underlying().(*types.Struct)
		for i := 0; fields != nil && i < fields.NumFields(); i++ {
			if field := fields.Field(i); field.Exported() && isWholeNumber(field.Type()) {
				all.fields = append(all.fields, messageField{file, name, field.Name(), uses.ofVariable(field)})
			}
		}
	}
	return uses
}

// nameConstants passes the names of fields' values to the runtime, and those of operands to the table of statements.
func (r *rewriter) nameConstants() {
	for method := range r.enumerations.isDynamic {
		for _, parameter := range r.enumerations.parameters[method] {
			parameter.spoil()
		}
	}
	hasValues := r.recordsRPCValues()
	for _, field := range r.enumerations.fields {
		if r.files[field.file] == nil || !hasValues {
			continue
		}
		names := field.class.certainNames()
		for _, value := range names.values() {
			const code = "func init() { _ps.NameConstant((*%s)(nil), %q, %d, %q) }\n"
			r.files[field.file] = fmt.Appendf(r.files[field.file], code, field.owner, field.name, value, names[value])
		}
	}
	table, numbers := &r.statements, map[*valueClass]int{}
	for _, operand := range table.Operands {
		if _, isKnown := numbers[operand.class]; !isKnown {
			numbers[operand.class] = 0
			if names := operand.class.certainNames(); names != nil {
				table.Enumerations = append(table.Enumerations, names)
				numbers[operand.class] = len(table.Enumerations)
			}
		}
		operand.Enumeration = numbers[operand.class]
	}
}

// The -print pass, which adds the expressions of `peerscope print` to some lines. It runs after the other passes, so an
// expression is not instrumented, and the line keeps its number and its text.

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// question is what the user wants to see.
type question struct {
	Lines       []askedLine
	Expressions []string
}

type askedLine struct {
	File string // Absolute, without symbolic links.
	Line int
}

func (q *question) load(path string) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, q)
}

// printPoint is a position at which a call can be inserted.
type printPoint struct {
	at            token.Pos
	scope         token.Pos  // Where the names of an expression are looked up.
	declared      []ast.Expr // The left side of the `:=` before it. That may reuse a variable, such as err.
	before, after string     // The text around the call.
	condition     ast.Expr   // If it is set, the call goes before that.
}

// printPointsOf returns where the line of a node can print. The points after the first are for variables that the line
// declares. There is none if the node is no statement or function.
func printPointsOf(node ast.Node) []printPoint {
	inBlock := func(opening token.Pos) []printPoint {
		return []printPoint{{at: opening + 1, scope: opening + 1, after: ";"}}
	}
	inCondition := func(condition ast.Expr) []printPoint {
		return []printPoint{{scope: condition.Pos(), condition: condition}}
	}
	ahead := printPoint{at: node.Pos(), scope: node.Pos(), after: ";"}
	switch n := node.(type) {
	case *ast.FuncDecl:
		if n.Body != nil {
			return inBlock(n.Body.Lbrace)
		}
	case *ast.FuncLit:
		return inBlock(n.Body.Lbrace)
	case *ast.IfStmt:
		return inCondition(n.Cond)
	case *ast.ForStmt:
		if n.Cond != nil {
			return inCondition(n.Cond)
		}
		return inBlock(n.Body.Lbrace)
	case *ast.RangeStmt:
		// A loop without rounds is worth seeing. Its own variables exist only in the rounds.
		return append([]printPoint{ahead}, inBlock(n.Body.Lbrace)...)
	case *ast.CaseClause:
		return inBlock(n.Colon)
	case *ast.CommClause:
		return inBlock(n.Colon)
	case *ast.AssignStmt, *ast.DeclStmt:
		// A variable that the statement declares exists only after it.
		behind := printPoint{at: n.End(), scope: n.End(), before: "; "}
		if assignment, ok := n.(*ast.AssignStmt); ok && assignment.Tok == token.DEFINE {
			behind.declared = assignment.Lhs
		}
		return []printPoint{ahead, behind}
	case *ast.BlockStmt, *ast.EmptyStmt, *ast.LabeledStmt:
	case ast.Stmt:
		return []printPoint{ahead}
	}
	return nil
}

// printPoints returns those of the outermost statement or function that begins on a line.
func (f *File) printPoints(line int) (points []printPoint) {
	labels := map[ast.Stmt]token.Pos{}
	inHeader := map[ast.Node]bool{}
	hasConditions := map[ast.Node]bool{}
	ast.Inspect(f.AST, func(node ast.Node) bool {
		if node == nil {
			return false
		}
		if points != nil {
			// The parameters of `go func(peer int) {` exist only inside it.
			if literal, ok := node.(*ast.FuncLit); ok && f.line(literal.Pos()) == line {
				points = append(points, printPointsOf(literal)...)
			}
			return true
		}
		// No statement can be added beside one in the header of another.
		switch n := node.(type) {
		case *ast.LabeledStmt:
			if isLeftByLabel(n) {
				labels[n.Stmt] = n.Pos()
			}
		case *ast.IfStmt:
			inHeader[n.Init] = true
		case *ast.ForStmt:
			inHeader[n.Init], inHeader[n.Post] = true, true
		case *ast.SwitchStmt:
			inHeader[n.Init] = true
			for _, clause := range n.Body.List {
				hasConditions[clause] = n.Tag == nil && clause.(*ast.CaseClause).List != nil
			}
		case *ast.TypeSwitchStmt:
			inHeader[n.Init], inHeader[n.Assign] = true, true
		case *ast.CommClause:
			inHeader[n.Comm] = true
		}
		if f.line(node.Pos()) != line || inHeader[node] {
			return true
		}
		points = printPointsOf(node)
		// Such a case prints whenever it is tested, and not only when it is taken.
		if hasConditions[node] {
			first := node.(*ast.CaseClause).List[0]
			points = []printPoint{{scope: first.Pos(), condition: first}}
		}
		// A label must stay with its loop.
		statement, _ := node.(ast.Stmt)
		if label, isLabeled := labels[statement]; isLabeled && len(points) > 0 && points[0].at == node.Pos() {
			points[0].at = label
		}
		return true
	})
	return points
}

// isLeftByLabel reports whether a break or continue names the label. Any other label is only the target of a goto.
func isLeftByLabel(labeled *ast.LabeledStmt) (isNamed bool) {
	ast.Inspect(labeled.Stmt, func(node ast.Node) bool {
		if jump, ok := node.(*ast.BranchStmt); ok && jump.Tok != token.GOTO && jump.Label != nil {
			isNamed = isNamed || jump.Label.Name == labeled.Label.Name
		}
		return !isNamed
	})
	return isNamed
}

// addPrints edits the asked lines of a package.
func (r *rewriter) addPrints(p *Package) {
	r.eachAskedLine(p, func(f *File, line int) error { return r.addPrint(p, f, line) })
}

// dropPrints notes that a package is compiled without its edits.
func (r *rewriter) dropPrints(p *Package, cause string) {
	r.eachAskedLine(p, func(*File, int) error { return errors.New(cause) })
}

func (r *rewriter) eachAskedLine(p *Package, edit func(f *File, line int) error) {
	if len(r.question.Lines) == 0 {
		return
	}
	for _, f := range p.Files {
		path, _ := filepath.EvalSymlinks(f.Path)
		for _, asked := range r.question.Lines {
			if asked.File == path {
				r.printErrors[asked] = edit(f, asked.Line)
			}
		}
	}
}

func (r *rewriter) addPrint(p *Package, f *File, line int) error {
	src := fmt.Sprintf("%s:%d", f.relative, line)
	points := f.printPoints(line)
	if len(points) == 0 {
		return fmt.Errorf("%s: no statement begins on this line", src)
	}
	point := points[0]
	for _, later := range points[1:] {
		if r.namesVariableOf(p, f, line, later) {
			point = later
			break
		}
	}
	call, err := r.printCall(p, src, point.scope)
	if err != nil {
		return fmt.Errorf("%s: %w", src, err)
	}
	if point.condition != nil {
		(&detailer{File: f}).wrapOutside(point.condition, call+" && bool(", ")")
	} else {
		f.Insert(point.at, point.before+call+point.after)
	}
	return nil
}

// namesVariableOf reports whether an expression at a point uses a variable that this line declares. That may hide another.
func (r *rewriter) namesVariableOf(p *Package, f *File, line int, point printPoint) bool {
	for _, text := range r.question.Expressions {
		expression, err := parser.ParseExprFrom(p.Fset, "", text, 0)
		if err != nil {
			continue
		}
		info := &types.Info{Uses: map[*ast.Ident]types.Object{}}
		types.CheckExpr(p.Fset, p.Types, point.scope, expression, info) // printCall reports the errors.
		for _, object := range info.Uses {
			isNew := p.Fset.File(object.Pos()) == f.tokens && f.line(object.Pos()) == line
			isReused := slices.ContainsFunc(point.declared, func(name ast.Expr) bool { return p.Info.Uses[name.(*ast.Ident)] == object })
			if isNew || isReused {
				return true
			}
		}
	}
	return false
}

// printCall returns a call that prints the expressions, or the type checker's message about one of them.
func (r *rewriter) printCall(p *Package, src string, scope token.Pos) (string, error) {
	call := fmt.Sprintf("_ps.Print(%q", src)
	for _, text := range r.question.Expressions {
		code, err := r.compileExpression(p, text, scope)
		if err != nil {
			return "", fmt.Errorf("`%s`: %w", text, err)
		}
		call += fmt.Sprintf(", _ps.Expression{Text: %q, Value: func() interface{} { return %s }}", text, code)
	}
	return call + ")", nil
}

func (r *rewriter) compileExpression(p *Package, text string, scope token.Pos) ([]byte, error) {
	if strings.Contains(text, "\n") {
		return nil, errors.New("an expression must fit on one line")
	}
	expression, err := parser.ParseExprFrom(p.Fset, "", text, 0)
	if err != nil {
		return nil, err
	}
	if err = types.CheckExpr(p.Fset, p.Types, scope, expression, p.Info); err != nil {
		var problem types.Error
		if errors.As(err, &problem) {
			return nil, errors.New(problem.Msg)
		}
		return nil, err
	}
	result := p.Info.Types[expression]
	if _, isTuple := result.Type.(*types.Tuple); isTuple || !result.IsValue() {
		return nil, errors.New("expected an expression with one value")
	}
	own := &File{Src: []byte(text), tokens: p.Fset.File(expression.Pos())}
	if r.hostedPackages[p] {
		// Each node has its own copy of a package's variables.
		ast.Inspect(expression, func(node ast.Node) bool { return r.hostNode(p, own, node) })
	}
	return own.Edited(expression), nil
}

// checkPrints returns the first reason why a line does not print.
func (r *rewriter) checkPrints() error {
	for _, asked := range r.question.Lines {
		err, wasSeen := r.printErrors[asked]
		if !wasSeen {
			return fmt.Errorf("%s is not among the traced files of this test", asked.File)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Recognizes the packages of the 6.824 / 6.5840 labs and instruments their network, tester and clerks.

package main

import (
	"fmt"
	"go/ast"
	"go/types"
	"path/filepath"
	"strconv"
	"strings"
)

func init() { packageHook = instrumentLab }

// labFunc is a function declaration with a body.
type labFunc struct {
	*ast.FuncDecl
	file *File
	sig  *types.Signature
}

func instrumentLab(p *Package) {
	if p.Types == nil {
		return
	}
	instrumentNetRPC(p)
	if p.Simulated {
		chargeModelSteps(p)
		offerShardScenarios(p)
	} else {
		checkDaemons(p)
	}
	switch {
	case p.Name == "sockrpc" && usesLabRPC(p.Types, 1):
		p.Quiet = true
		instrumentSockets(p)
	case p.Name == "labgob" || p.Name == "porcupine" || strings.Contains(p.Path, "tester1/"):
		p.Quiet = true
	case p.Name == "labrpc":
		p.Quiet = true
		instrumentNetwork(p)
	case !usesLabRPC(p.Types, 2):
		instrumentNode(p)
	default:
		p.Quiet = p.Name == "tester"
		constructor := raftConstructor(p)
		isRaft := constructor != nil
		for _, fn := range labFuncs(p) {
			if fn.isTester() || p.Quiet {
				instrumentTester(p, fn)
				fn.file.neverDelay(fn)
				continue
			}
			if !isRaft || fn.FuncDecl == constructor.FuncDecl {
				instrumentBoot(fn)
			}
			instrumentClerk(fn)
			markCalls(p, fn)
			if p.Simulated {
				measureSaves(p, fn)
			}
		}
		if isRaft {
			instrumentRaft(p, constructor)
			noteStrictTester(p)
			offerScenarios(p, constructor)
		} else if !p.Quiet {
			instrumentService(p)
			offerStoreScenarios(p)
		}
		if p.Simulated && !p.Quiet {
			watchGlobals(p)
		}
	}
}

// chargeModelSteps makes Porcupine's search take simulated time. It can be exponential, and only a timer ends it.
func chargeModelSteps(p *Package) {
	for _, f := range p.Files {
		ast.Inspect(f.AST, func(node ast.Node) bool {
			if field, ok := node.(*ast.KeyValueExpr); ok {
				key, _ := field.Key.(*ast.Ident)
				step, isLiteral := field.Value.(*ast.FuncLit)
				if v := p.Info.Uses[key]; isLiteral && v != nil && v.Name() == "Step" && v.Pkg().Name() == "porcupine" {
					f.Insert(step.Body.Lbrace+1, "_ps.ModelStep();")
				}
			}
			return true
		})
	}
}

func usesLabRPC(p *types.Package, depth int) bool {
	for _, imported := range p.Imports() {
		if imported.Name() == "labrpc" || depth > 1 && usesLabRPC(imported, depth-1) {
			return true
		}
	}
	return false
}

func labFuncs(p *Package) (all []*labFunc) {
	for _, file := range p.Files {
		for _, decl := range file.AST.Decls {
			if fn, ok := decl.(*ast.FuncDecl); ok && fn.Body != nil && p.Info.Defs[fn.Name] != nil {
				all = append(all, &labFunc{fn, file, p.Info.Defs[fn.Name].Type().(*types.Signature)})
			}
		}
	}
	return all
}

func findFunc(p *Package, owner, name string) *labFunc {
	for _, fn := range labFuncs(p) {
		if fn.Name.Name == name && fn.owner() == owner {
			return fn
		}
	}
	return nil
}

// pointee removes one pointer from t, if it has one.
func pointee(t types.Type) types.Type {
	if pointer, ok := unalias(t).(*types.Pointer); ok {
		return pointer.Elem()
	}
	return t
}

// bareName is the name of a type without its package or pointer.
func bareName(t types.Type) string {
	if t == nil {
		return ""
	}
	return types.TypeString(unalias(pointee(t)), func(*types.Package) string { return "" })
}

func (fn *labFunc) owner() string {
	if fn.sig.Recv() == nil {
		return ""
	}
	return bareName(fn.sig.Recv().Type())
}

func (fn *labFunc) isTester() bool {
	name, owner := filepath.Base(fn.file.Path), fn.owner()
	return name == "test.go" || strings.HasSuffix(name, "_test.go") || owner == "config" || owner == "rfsrv" ||
		name == "config.go" && owner != "Raft"
}

// params lists the names of the parameters of a type, or all if typeName is empty.
func (fn *labFunc) params(typeName string) (names []string) {
	for i := 0; i < fn.sig.Params().Len(); i++ {
		v := fn.sig.Params().At(i)
		if v.Name() != "" && v.Name() != "_" && (typeName == "" || bareName(v.Type()) == typeName) {
			names = append(names, v.Name())
		}
	}
	return names
}

// results returns the names of the results, naming them if necessary. Call it once per function.
func (fn *labFunc) results() (names []string) {
	list := fn.Type.Results
	if list == nil {
		return nil
	}
	fresh := func() string {
		names = append(names, fmt.Sprint("_psResult", len(names)))
		return names[len(names)-1]
	}
	for _, field := range list.List {
		if !list.Opening.IsValid() {
			fn.file.Wrap(field.Type, "("+fresh()+" ", ")")
		} else if field.Names == nil {
			fn.file.Insert(field.Pos(), fresh()+" ")
		}
		for _, name := range field.Names {
			if name.Name == "_" {
				fn.file.Replace(name.Pos(), name.End(), fresh())
			} else {
				names = append(names, name.Name)
			}
		}
	}
	return names
}

// prepend adds a statement at the start of the body.
func (fn *labFunc) prepend(format string, args ...interface{}) {
	fn.file.Insert(fn.Body.Lbrace+1, fmt.Sprintf(format, args...)+";")
}

func (fn *labFunc) site() string { return fn.file.Site(fn.Pos()) }

// eachNode visits the nodes under root, each with the innermost statement that another can be inserted before.
func eachNode(root ast.Node, visit func(node ast.Node, in ast.Stmt)) {
	listed, stack := map[ast.Node]bool{}, []ast.Stmt{nil}
	ast.Inspect(root, func(node ast.Node) bool {
		if node == nil {
			stack = stack[:len(stack)-1]
			return true
		}
		var list []ast.Stmt
		switch n := node.(type) {
		case *ast.BlockStmt:
			list = n.List
		case *ast.CaseClause:
			list, listed[n] = n.Body, false
		case *ast.CommClause:
			list, listed[n] = n.Body, false
		case *ast.LabeledStmt:
			listed[n.Stmt] = isSimpleStmt(n.Stmt)
		}
		for _, stmt := range list {
			listed[stmt] = true
		}
		in := stack[len(stack)-1]
		if listed[node] {
			in = node.(ast.Stmt)
		}
		if stack = append(stack, in); in != nil {
			visit(node, in)
		}
		return true
	})
}

func isSimpleStmt(stmt ast.Stmt) bool {
	switch stmt.(type) {
	case *ast.AssignStmt, *ast.IncDecStmt, *ast.ExprStmt, *ast.SendStmt:
		return true
	}
	return false
}

// calledName returns "Type.Method" or "function" if node is a call.
func calledName(p *Package, node ast.Node) string {
	if call, ok := node.(*ast.CallExpr); ok {
		switch fun := call.Fun.(type) {
		case *ast.Ident:
			return fun.Name
		case *ast.SelectorExpr:
			if id, ok := fun.X.(*ast.Ident); ok {
				if name, ok := p.Info.Uses[id].(*types.PkgName); ok {
					return name.Imported().Name() + "." + fun.Sel.Name
				}
			}
			return bareName(p.Info.TypeOf(fun.X)) + "." + fun.Sel.Name
		}
	}
	return ""
}

func hasMember(p *Package, t types.Type, name string) bool {
	member, _, _ := types.LookupFieldOrMethod(t, true, p.Types, name)
	return member != nil
}

func instrumentNetwork(p *Package) {
	p.Files[0].Append("func init() { _ps.MarkLab() }")
	arity := map[string]int{
		".MakeNetwork": 0, ".MakeService": 1, "Network.Connect": 2, "Network.AddServer": 2, "Network.DeleteServer": 1,
		"Network.Reliable": 1, "Network.LongReordering": 1, "Network.Cleanup": 0, "ClientEnd.Forward": 2,
	}
	for _, fn := range labFuncs(p) {
		if n, ok := arity[fn.owner()+"."+fn.Name.Name]; ok && len(fn.params("")) == n {
			fn.prepend("_ps.Net%s(%s)", fn.Name.Name, strings.Join(fn.params(""), ", "))
		}
	}
	call, dispatch := findFunc(p, "ClientEnd", "Call"), findFunc(p, "Service", "dispatch")
	payloads, handler := requestPayloads(p, call), handlerCall(p, dispatch)
	if len(payloads) == 0 || handler == nil {
		p.Gap(p.Files[0].AST.Pos(), "RPCs are not recorded: this labrpc is not recognized; restore the course's labrpc.go")
		p.isUnknownNetwork = true
		return
	}
	call.prepend("defer _ps.CallRPC(%s, %s).Return(&%s)",
		call.sig.Recv().Name(), strings.Join(call.params("")[:3], ", "), call.results()[0])
	for _, payload := range payloads {
		call.file.Wrap(payload, "_ps.TagRequest(", ")")
	}
	eachNode(call.Body, func(node ast.Node, in ast.Stmt) {
		if name := calledName(p, node); strings.HasSuffix(name, ".Decode") || strings.Contains(name, "Unmarshal") {
			call.file.Insert(in.Pos(), "_ps.DecodesReply();")
		}
	})
	dispatch.file.Wrap(handler.Args[0], fmt.Sprintf("_ps.HandleRPC(%s.args, ", strings.Join(dispatch.params(""), ", ")), ")")
	dispatch.file.Insert(handler.End(), ";_ps.ReplyRPC()")
}

// checkDaemons makes a tester look at each program that it starts as a daemon. `go test` does not build that program.
func checkDaemons(p *Package) {
	if findFunc(p, "", "InitDaemon") == nil {
		return
	}
	for _, fn := range labFuncs(p) {
		eachNode(fn.Body, func(node ast.Node, in ast.Stmt) {
			if calledName(p, node) == "Cmd.Start" {
				command := node.(*ast.CallExpr).Fun.(*ast.SelectorExpr).X
				fn.file.Insert(in.Pos(), fmt.Sprintf("_ps.CheckDaemon(%s, %s.Path);", fn.file.Site(node.Pos()), fn.file.Text(command)))
			}
		})
	}
}

// instrumentSockets records the calls between a tester and its daemons.
func instrumentSockets(p *Package) {
	for _, fn := range labFuncs(p) {
		texts, payloads, results := fn.params("string"), fn.params("[]byte"), fn.sig.Results()
		if listed("RPC Call", fn.Name.Name) && len(texts) > 0 && len(payloads) == 1 && results.Len() == 2 && bareName(results.At(1).Type()) == "bool" {
			fn.prepend("defer _ps.CallControl(%s, &%s).Return(&%s)", texts[len(texts)-1], payloads[0], fn.results()[1])
			return
		}
	}
	p.Gap(p.Files[0].AST.Pos(), "the tester's calls to its daemons order no events: this sockrpc is not recognized; restore the course's tester1/sockrpc")
}

// requestPayloads finds the expressions for the encoded arguments in ClientEnd.Call.
func requestPayloads(p *Package, call *labFunc) (found []ast.Node) {
	if call != nil && len(call.params("")) >= 3 && call.sig.Results().Len() == 1 {
		eachNode(call.Body, func(node ast.Node, _ ast.Stmt) {
			value, ok := node.(*ast.CallExpr)
			if ok && bareName(p.Info.TypeOf(value)) == "[]byte" && (len(value.Args) == 0 || call.file.Text(value.Args[0]) == call.params("")[1]) {
				found = append(found, node)
			}
		})
	}
	return found
}

// handlerCall finds the reflective call of the handler in Service.dispatch.
func handlerCall(p *Package, dispatch *labFunc) (found *ast.CallExpr) {
	if dispatch != nil && len(dispatch.params("")) == 2 && hasMember(p, dispatch.sig.Params().At(1).Type(), "args") {
		eachNode(dispatch.Body, func(node ast.Node, in ast.Stmt) {
			if calledName(p, node) == "Value.Call" && in.End() == node.End() {
				found = node.(*ast.CallExpr)
			}
		})
	}
	return found
}

// markCalls gives each RPC the lines of its caller and its handler.
func markCalls(p *Package, fn *labFunc) {
	if fn.Recv != nil && fn.Name.IsExported() && fn.sig.Params().Len() == 2 && fn.sig.Results().Len() == 0 {
		receiver := types.TypeString(fn.sig.Recv().Type(), (*types.Package).Name)
		fn.file.Append(fmt.Sprintf("func init() { _ps.DeclareHandler(%s, %q, %q) }", fn.site(), receiver, fn.Name.Name))
	}
	eachNode(fn.Body, func(node ast.Node, in ast.Stmt) {
		if name := calledName(p, node); name == "ClientEnd.Call" || name == "Clnt.Call" {
			fn.file.Insert(in.Pos(), "_ps.CallFrom("+fn.file.Site(node.Pos())+");")
		}
	})
}

func instrumentTester(p *Package, fn *labFunc) {
	if fn.sig.Recv() == nil {
		return
	}
	group := "0"
	if recv := fn.sig.Recv(); recv.Name() != "" && hasMember(p, recv.Type(), "gid") {
		group = "int(" + recv.Name() + ".gid)"
	}
	takes := func(n int, typeName string) bool { return fn.sig.Params().Len() == n && len(fn.params(typeName)) == n }
	args := strings.Join(fn.params(""), ", ")
	switch name := strings.ToLower(fn.Name.Name); {
	case name == "begin" && takes(1, "string"):
		fn.prepend("_ps.TesterPhase(%s)", args)
	case (name == "connect" || name == "connectone") && takes(1, "int"):
		fn.prepend("_ps.TesterLink(%s, %s, true)", group, args)
	case (name == "disconnect" || name == "disconnectall") && takes(1, "int"):
		fn.prepend("_ps.TesterLink(%s, %s, false)", group, args)
	case name == "fatalf" && fn.sig.Variadic() && fn.sig.Params().Len() == 2 && len(fn.params("string")) == 1 &&
		len(fn.params("[]any"))+len(fn.params("[]interface{}")) == 1:
		fn.prepend("_ps.TesterFatalf(%s...)", args)
	case name == "makegroup" && len(fn.params("Tgid")) == 1:
		fn.prepend("_ps.TesterMakeGroup(int(%s))", fn.params("Tgid")[0])
	case name == "exitgroup" && takes(1, "Tgid"):
		fn.prepend("_ps.TesterRemoveGroup(int(%s))", args)
	case name == "startserver" && takes(1, "int"):
		fn.prepend("_ps.TesterStart(%s, %s)", group, args)
	case name == "partition" && takes(2, "[]int"):
		fn.prepend("_ps.TesterPartition(%s, %s)", group, args)
	case name == "connectall" && fn.owner() != "Clnt":
		fn.prepend("_ps.TesterHeal(%s)", group)
	case listed(testerSteps, fn.Name.Name) && listed("config Test", fn.owner()):
		instrumentStep(fn)
	}
}

// testerSteps are the methods with which a test waits for the cluster, or checks it.
const testerSteps = "one wait checkOneLeader checkNoLeader checkTerms checkNoAgreement"

func instrumentStep(fn *labFunc) {
	result := "nil"
	if results := fn.sig.Results(); results.Len() == 1 && types.Identical(results.At(0).Type(), types.Typ[types.Int]) {
		result = "&" + fn.results()[0]
	}
	args := append([]string{strconv.Quote(fn.Name.Name)}, fn.params("")...)
	fn.prepend("defer _ps.BeginStep(%s).End(%s)", strings.Join(args, ", "), result)
}

// instrumentBoot starts an incarnation in functions such as Make and StartKVServer.
// bootsPeer reports whether the function has the parameters that identify a new peer.
func (fn *labFunc) bootsPeer() bool {
	return fn.Recv == nil && fn.params("[]*ClientEnd") != nil && fn.params("int") != nil && fn.params("Persister") != nil
}

func instrumentBoot(fn *labFunc) {
	if !fn.bootsPeer() {
		return
	}
	ends, me, disk := fn.params("[]*ClientEnd"), fn.params("int"), fn.params("Persister")
	group := append(fn.params("Tgid"), "0")[0]
	fn.prepend("defer _ps.BootPeer(%s, %s, int(%s), %s, %s).Leave()", fn.site(), ends[0], group, me[0], disk[0])
}

func instrumentClerk(fn *labFunc) {
	op, texts := strings.ToLower(fn.Name.Name), fn.params("string")
	isRead, isWrite := op == "get" && len(texts) == 1, (op == "put" || op == "append") && len(texts) == 2
	if fn.owner() != "Clerk" || !fn.Name.IsExported() || !isRead && !isWrite {
		return
	}
	value, status := "nil", "nil"
	for i, name := range fn.results() {
		switch result := bareName(fn.sig.Results().At(i).Type()); {
		case result == "Err":
			status = "&" + name
		case result == "string" && isRead:
			value = "&" + name
		}
	}
	fn.prepend("defer _ps.CallClerk(%s, %q, %s).Return(%s, %s)", fn.site(), op, strings.Join(texts, ", "), value, status)
}

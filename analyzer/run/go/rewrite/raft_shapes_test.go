package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"testing"
)

// declaredType returns the type that a declaration such as `T struct{}` declares.
func declaredType(t *testing.T, declaration string) types.Type {
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, "a.go", "package a; type Entry struct{ Term int }; type "+declaration, 0)
	if err != nil {
		t.Fatal(err)
	}
	pkg, err := new(types.Config).Check("a", files, []*ast.File{file}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return pkg.Scope().Lookup(file.Decls[1].(*ast.GenDecl).Specs[0].(*ast.TypeSpec).Name.Name).Type()
}

func TestRequestsAreRecognizedByTheirFields(t *testing.T) {
	const union = "{ Term, From, Index, LogTerm int; Entries []Entry; OK bool"
	for declaration, want := range map[string]string{
		"A struct{ Term, PrevLogEntry, PrevLogTerm uint64; Entries []*Entry }": "AppendEntries msg_term=Term prev_index=PrevLogEntry prev_term=PrevLogTerm count=Entries",
		"VoteArgs struct{ Term, CandidateId, LastLogIndex, LastLogTerm int }":  "RequestVote msg_term=Term last_index=LastLogIndex last_term=LastLogTerm candidate=CandidateId",
		"Message struct" + union + " }":                                        "Any msg_term=Term prev_index=Index prev_term=LogTerm count=Entries last_index=Index last_term=LogTerm candidate=From",

		"Message struct" + union + "; Type int }":                                   "",
		"PreVoteArgs struct{ Term, CandidateId, LastLogIndex, LastLogTerm int }":    "",
		"Snapshot struct{ Term, LastIncludedIndex, LastIncludedTerm int }":          "",
		"Saved struct{ CurrentTerm, LastIndex, LastTerm int; Log []Entry }":         "",
		"Batch struct{ Prev struct{ Index, Term int }; Entries []Entry }":           "",
		"Envelope struct{ Vote *struct{ Term, LastLogIndex, LastLogTerm int } }":    "",
		"VoteReply struct{ Term, From, LastLogIndex, LastLogTerm int; Grant bool }": "",
	} {
		got := ""
		if s := requestShape(declaredType(t, declaration)); s != nil {
			got = s.String()
		}
		if got != want {
			t.Errorf("%s has the shape %q; expected %q", declaration, got, want)
		}
	}
}

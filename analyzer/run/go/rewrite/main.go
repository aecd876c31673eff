// Command rewrite instruments the enclosing Go module through a build overlay, without changing
// its files. It prints the environment variables that make the go command use the overlay.
// Its arguments are the packages to test, if those are known.
package main

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
)

// options are the user's choices.
type options struct {
	overrides map[string]string
	patterns  []string // The packages to test; all if empty.
	simulated bool
	detailed  bool // Record statements and values.
	question  question

	// The command has a flag such as -race, with which Go compiles every package again.
	hasBuildFlags bool
}

// ballastSize postpones garbage collection until the heap has that size, which a small project never reaches. The
// ballast's pages are never touched. A higher GOGC would multiply the memory for a large project.
const ballastSize = 128 << 20

func main() {
	defer runtime.KeepAlive(make([]byte, ballastSize))
	overrides := map[string]string{}
	simulated := flag.Bool("simulate", false, "build with virtual time and a seeded schedule")
	detailed := flag.Bool("values", false, "simulate, and record statements and values")
	hasBuildFlags := flag.Bool("build-flags", false, "the command has flags that change how packages are compiled")
	out := flag.String("out", "", "write the overlay to this `directory`")
	runtimeSource := flag.String("runtime", "", "read the runtime from this `directory`")
	base := flag.String("base", ".", "record source paths relative to this `directory`")
	printMapping := flag.Bool("print-mapping", false, "print the inferred state mapping on stderr")
	flag.Func("map", "override a part of the state mapping with `KEY=EXPR`", func(option string) error {
		key, expr, ok := strings.Cut(option, "=")
		if !ok {
			return errors.New("expected KEY=EXPR")
		}
		overrides[key] = expr
		return nil
	})
	var asked question
	flag.Func("print", "simulate, and print the expressions in this JSON `file`", asked.load)
	flag.Func("kept", "read the source through this overlay `file`", loadKept)
	journal := flag.String("restore", "", "only take back the executables in this journal `directory`, and those below -base")
	flag.Parse()
	if *journal != "" {
		if err := restoreOutputs(*journal, *base); err != nil {
			fmt.Fprintln(os.Stderr, "peerscope: cannot take back an instrumented executable:", err)
			os.Exit(1)
		}
		return
	}
	if *out == "" || *runtimeSource == "" {
		flag.Usage()
		os.Exit(2)
	}
	chosen := options{overrides: overrides, patterns: flag.Args(), detailed: *detailed, question: asked, hasBuildFlags: *hasBuildFlags}
	chosen.simulated = *simulated || *detailed || len(asked.Lines) > 0
	env, mapping, err := prepare(".", *base, *out, *runtimeSource, chosen)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
	if *printMapping {
		if mapping == "" {
			mapping = "no Raft state was found in this module"
		}
		fmt.Fprintln(os.Stderr, mapping)
	}
	fmt.Println(strings.Join(env, "\n"))
}

// prepare brings the overlay in out up to date.
func prepare(dir, base, out, runtimeSource string, chosen options) (env []string, mapping string, err error) {
	if dir, err = filepath.Abs(dir); err != nil {
		return nil, "", err
	}
	p, err := findProject(dir)
	if err != nil {
		return nil, "", err
	}
	p.options = chosen
	if p.base, err = filepath.Abs(base); err != nil {
		return nil, "", err
	}
	if p.out, err = filepath.Abs(out); err != nil {
		return nil, "", err
	}
	if err = p.installRuntime(runtimeSource); err != nil {
		return nil, "", err
	}
	if err = p.installGoWrapper(); err != nil {
		return nil, "", err
	}
	stampPath, fingerprint := filepath.Join(p.out, "stamp"), p.fingerprint()
	stamp, _ := os.ReadFile(stampPath)
	var last overlayStamp
	if json.Unmarshal(stamp, &last) == nil && last.Project == fingerprint && last.Dependencies == hashSources(last.Replaced) {
		last.printGaps()
		return p.environment(), last.Mapping, nil
	}
	os.Remove(stampPath)
	if err = p.supplyNodes(); err != nil {
		return nil, "", err
	}
	l, err := newLoader(p)
	if err != nil {
		return nil, "", err
	}
	dependencies, err := l.chooseDependencies()
	if err != nil {
		return nil, "", err
	}
	next := overlayStamp{Project: fingerprint, Replaced: p.replaced, Dependencies: hashSources(p.replaced)}
	r := rewriteAll(l)
	if err = errors.Join(r.checkWaits(), r.checkRaftType(), r.checkPrints(), r.addPointsTo(dependencies)); err != nil {
		return nil, "", err
	}
	if err = p.writeOverlay(r.files); err != nil {
		return nil, "", err
	}
	if err = r.writeManifest(); err != nil {
		return nil, "", err
	}
	if p.detailed {
		if err = r.statements.write(p.out); err != nil {
			return nil, "", err
		}
	}
	next.Mapping = strings.Join(r.mapping, "\n")
	next.Gaps = r.gaps
	next.printGaps()
	stamp, _ = json.Marshal(next)
	return p.environment(), next.Mapping, writeIfChanged(stampPath, stamp)
}

// overlayStamp says what an overlay was made from.
type overlayStamp struct {
	Project, Dependencies string   // Hashes.
	Replaced              []string // The directories of those dependencies.
	Mapping               string
	Gaps                  []string // They belong to the overlay, so they also apply when it is reused.
}

func (stamp overlayStamp) printGaps() {
	for _, gap := range stamp.Gaps {
		fmt.Fprintln(os.Stderr, "not checked:", gap)
	}
}

// fingerprint hashes everything that the overlay depends on, except for dependencies outside the project.
func (p *project) fingerprint() string {
	workspace, _ := readSource(p.env.GOWORK)
	sources := hashSources(concat(p.trees, []string{p.runtimeDir()}))
	chosen := p.options
	chosen.hasBuildFlags = false // Commands with and without -race share an overlay.
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendln(workspace, p.root, p.base, p.trees, p.vendored, p.env, chosen, executableStamp(), sources)))
}

func executableStamp() string {
	self, _ := os.Executable()
	if info, err := os.Stat(self); err == nil {
		return fmt.Sprint(self, info.Size(), info.ModTime().UnixNano())
	}
	return self
}

// hiddenDirectory matches a path through a directory that the pattern ./... leaves out.
var hiddenDirectory = regexp.MustCompile(`/([._]|testdata/)`)

func hashSources(roots []string) string {
	sum := sha256.New()
	eachSource(roots, func(path string, content []byte) {
		fmt.Fprintln(sum, path, len(content))
		sum.Write(content)
	})
	return fmt.Sprintf("%x", sum.Sum(nil))
}

func eachSource(roots []string, visit func(path string, content []byte)) {
	// The trailing slash follows a root that is a symbolic link.
	for _, root := range roots {
		root += "/"
		filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
			switch {
			case err != nil, path == root:
			case entry.IsDir() && hiddenDirectory.MatchString("/"+entry.Name()+"/"):
				return filepath.SkipDir
			case listed(".go .mod .sum .work .h", filepath.Ext(path)):
				content, _ := readSource(path)
				visit(path, content)
			}
			return nil
		})
	}
}

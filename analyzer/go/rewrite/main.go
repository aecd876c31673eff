// Command rewrite instruments the enclosing Go module through a build overlay, without changing
// its files. It prints the environment variables that make the go command use the overlay.
package main

import (
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// options are the user's choices.
type options struct {
	overrides map[string]string
	simulated bool
	detailed  bool // Record statements and values.
}

func main() {
	overrides := map[string]string{}
	simulated := flag.Bool("simulate", false, "build with virtual time and a seeded schedule")
	detailed := flag.Bool("values", false, "simulate, and record statements and values")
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
	flag.Parse()
	if *out == "" || *runtimeSource == "" || flag.NArg() > 0 {
		flag.Usage()
		os.Exit(2)
	}
	env, mapping, err := prepare(".", *base, *out, *runtimeSource, options{overrides: overrides, simulated: *simulated || *detailed, detailed: *detailed})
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
	if mapping, current := strings.CutPrefix(string(stamp), fingerprint); current {
		return p.environment(), mapping, nil
	}
	os.Remove(stampPath)
	l, err := newLoader(p)
	if err != nil {
		return nil, "", err
	}
	r := rewriteAll(l)
	if err = errors.Join(r.checkWaits(), r.checkRaftType()); err != nil {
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
	mapping = strings.Join(r.mapping, "\n")
	return p.environment(), mapping, writeIfChanged(stampPath, []byte(fingerprint+mapping))
}

// fingerprint hashes everything that the overlay depends on.
func (p *project) fingerprint() string {
	sum := sha256.New()
	fmt.Fprintln(sum, p.root, p.base, p.trees, p.vendored, p.env, p.options)
	self, _ := os.Executable()
	if info, err := os.Stat(self); err == nil {
		fmt.Fprintln(sum, self, info.Size(), info.ModTime().UnixNano())
	}
	// The trailing slash follows a root that is a symbolic link.
	for _, root := range concat(p.trees, []string{p.runtimeDir()}) {
		root += "/"
		filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
			switch {
			case err != nil, path == root:
			case entry.IsDir() && (strings.ContainsAny(entry.Name()[:1], "._") || entry.Name() == "testdata"):
				return filepath.SkipDir
			case listed(".go .mod .sum .work .h", filepath.Ext(path)):
				content, _ := os.ReadFile(path)
				fmt.Fprintln(sum, path, len(content))
				sum.Write(content)
			}
			return nil
		})
	}
	return fmt.Sprintf("%x\n", sum.Sum(nil))
}

// Locates the user's module, workspace or GOPATH tree, and writes the overlay that adds the rewritten files and the
// tracing runtime to its build. The user's own files, go.mod included, are never changed.

package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
)

const (
	runtimePath         = "peerscope.local/rt"
	simulatedGopathName = "_simulated"
)

var (
	moduleDirective = regexp.MustCompile(`(?m)^\s*module[\s("]+([^\s"]+)`)
	buildLine       = regexp.MustCompile(`^//go:build (.*)`)
	simulationTag   = regexp.MustCompile(`^(//go:build !?)simulation`)
	functionStart   = regexp.MustCompile(`(?m)^func .*\{`)
	relativeImport  = regexp.MustCompile(`(?m)^\s*(?:import\s+)?(?:[\w.]+\s+)?"((?:\.\./)+)[^"]*"\s*$`)
)

type project struct {
	dir       string // The working directory.
	base      string // Recorded paths are relative to it.
	root, out string
	trees     []string // The directories of the main modules, or the root in GOPATH mode.
	isGopath  bool
	vendored  bool
	hasLab    bool              // It has the course's labrpc.
	hasNodes  bool              // A test runs scenarios on nodes.
	replaced  []string          // The directories of the dependencies that can be edited, and are in none of the trees.
	links     map[string]string // The links to the modules that the settings name, by module path.
	editedGo  map[string]string // The overlay of the standard library, once it is written.
	options
	env struct{ GOMOD, GOWORK, GOFLAGS, GOPATH, GOROOT, GOMODCACHE, GOVERSION, GOOS, GOARCH, GOEXPERIMENT, CGO_ENABLED string }
}

func findProject(dir string) (*project, error) {
	p := &project{dir: dir}
	out, err := goCommand(dir, "env", "-json", "GOMOD", "GOWORK", "GOFLAGS", "GOPATH", "GOROOT", "GOMODCACHE", "GOVERSION", "GOOS", "GOARCH", "GOEXPERIMENT", "CGO_ENABLED")
	if err == nil {
		err = json.Unmarshal(out, &p.env)
	}
	switch {
	case err != nil:
		return nil, err
	case !listed("linux darwin", p.env.GOOS) || !listed("amd64 arm64", p.env.GOARCH):
		return nil, fmt.Errorf("cannot trace Go on %s/%s: expected Linux or macOS on amd64 or arm64", p.env.GOOS, p.env.GOARCH)
	case strings.Contains(p.env.GOFLAGS, "-overlay"):
		return nil, fmt.Errorf("GOFLAGS already has an -overlay, and Go accepts only one; remove it")
	case p.env.GOMOD != "" && p.env.GOWORK != "" && p.env.GOWORK != "off":
		return p, p.findWorkspace()
	case p.env.GOMOD == "" || p.env.GOMOD == os.DevNull:
		p.root, p.isGopath = treeRoot(dir, p.env.GOPATH), true
		err = os.Setenv("GO111MODULE", "off")
	default:
		p.root = filepath.Dir(p.env.GOMOD)
		info, err := os.Stat(filepath.Join(p.root, "vendor"))
		p.vendored = err == nil && info.IsDir()
	}
	p.trees = []string{p.root}
	return p, err
}

// findWorkspace lists the modules of a go.work. The root is the directory that holds them all.
func (p *project) findWorkspace() error {
	p.root = filepath.Dir(p.env.GOWORK)
	if list, _ := os.ReadFile(filepath.Join(p.root, "vendor", "modules.txt")); bytes.HasPrefix(list, []byte("## workspace")) &&
		!strings.Contains(p.env.GOFLAGS, "-mod=readonly") {
		return fmt.Errorf("cannot trace a workspace with a vendor directory; set GOFLAGS=-mod=readonly or GOWORK=off")
	}
	out, err := goCommand(p.dir, "list", "-m", "-f", "{{.Dir}}")
	p.trees = strings.Split(strings.TrimSpace(string(out)), "\n")
	for _, tree := range p.trees {
		for p.root != "/" && !strings.HasPrefix(tree+"/", p.root+"/") {
			p.root = filepath.Dir(p.root)
		}
	}
	return err
}

// treeRoot returns the directory that holds dir and the packages it imports, if there is no module.
func treeRoot(dir, gopath string) string {
	for _, entry := range filepath.SplitList(gopath) {
		if src := filepath.Join(entry, "src"); filepath.Dir(dir) == src {
			return src
		}
	}
	root := dir
	entries, _ := os.ReadDir(dir)
	for _, entry := range entries {
		if filepath.Ext(entry.Name()) != ".go" {
			continue
		}
		src, _ := readSource(filepath.Join(dir, entry.Name()))
		for _, match := range relativeImport.FindAllSubmatch(src, -1) {
			if parent := filepath.Join(dir, string(match[1])); len(parent) < len(root) {
				root = parent
			}
		}
	}
	return root
}

// gopath holds the runtime. All projects share it, because the directory is part of the key in Go's build cache.
func (p *project) gopath() string {
	self, _ := os.Executable()
	if p.simulated {
		return filepath.Join(filepath.Dir(self), simulatedGopathName)
	}
	return filepath.Join(filepath.Dir(self), "_gopath")
}

func (p *project) runtimeDir() string  { return filepath.Join(p.gopath(), "src", runtimePath) }
func (p *project) overlayPath() string { return filepath.Join(p.out, "overlay.json") }

// installRuntime copies the runtime and hides its functions from the race detector. The copy is a
// real directory, because vet and the assembler cannot run in one that exists only in an overlay.
func (p *project) installRuntime(source string) error {
	files := map[string][]byte{"go.mod": []byte("module " + runtimePath + "\n\ngo 1.20\n")}
	entries, err := os.ReadDir(source)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		if name := entry.Name(); !entry.IsDir() && !strings.HasSuffix(name, "_test.go") {
			src, err := os.ReadFile(filepath.Join(source, name))
			if err != nil {
				return err
			}
			if p.simulated {
				src = simulationTag.ReplaceAll(src, []byte("${1}go1.22"))
			}
			if files[name] = src; filepath.Base(name) != "visible.go" {
				files[name] = functionStart.ReplaceAll(src, []byte("//go:norace\n//go:nocheckptr\n$0"))
			}
		}
	}
	installed, _ := os.ReadDir(p.runtimeDir())
	for _, entry := range installed {
		if files[entry.Name()] == nil && !strings.HasPrefix(entry.Name(), ".") {
			os.Remove(filepath.Join(p.runtimeDir(), entry.Name()))
		}
	}
	for name, content := range files {
		if err := writeIfChanged(filepath.Join(p.runtimeDir(), name), content); err != nil {
			return err
		}
	}
	return nil
}

// vendorRuntime makes the runtime a package of the user's module: a new requirement would have to be
// in vendor/modules.txt, which Go reads without the overlay. The package needs a real directory that
// has no Go files, and vendor itself is one.
func (p *project) vendorRuntime(files map[string][]byte, module string) error {
	for path, content := range files {
		files[path] = bytes.ReplaceAll(content, []byte(strconv.Quote(runtimePath)), []byte(strconv.Quote(module+"/vendor")))
	}
	entries, err := os.ReadDir(p.runtimeDir())
	for _, entry := range entries {
		if name := entry.Name(); listed(".go .s", filepath.Ext(name)) {
			src, err := os.ReadFile(filepath.Join(p.runtimeDir(), name))
			if err != nil {
				return err
			}
			// The constraint sets the language version, whatever the module's is.
			if buildLine.Match(src) {
				src = buildLine.ReplaceAll(src, []byte("//go:build go1.21 && ($1)"))
			} else {
				src = append([]byte("//go:build go1.21\n\n"), src...)
			}
			files[filepath.Join(p.root, "vendor", name)] = src
		}
	}
	return err
}

func (p *project) writeOverlay(files map[string][]byte) error {
	for _, tree := range p.trees {
		if p.isGopath {
			break
		}
		path := filepath.Join(tree, "go.mod")
		goMod, err := readSource(path)
		if len(p.links) > 0 {
			goMod, err = p.linkModules(path, files)
		}
		if module := moduleDirective.FindSubmatch(goMod); module != nil && p.vendored {
			err = p.vendorRuntime(files, string(module[1]))
		} else {
			files[path] = []byte(fmt.Sprintf("%s\nrequire %s v0.0.0\n\nreplace %[2]s => %q\n", goMod, runtimePath, p.runtimeDir()))
		}
		if err != nil {
			return err
		}
	}
	replace := map[string]string{}
	maps.Copy(replace, kept.Replace)
	for path, content := range files {
		if content != nil {
			replace[path] = filepath.Join(p.out, "_src", strings.TrimPrefix(path, p.root))
			if err := writeIfChanged(replace[path], content); err != nil {
				return err
			}
		}
	}
	if err := p.patchGo(replace); err != nil {
		return err
	}
	overlay, _ := json.Marshal(map[string]interface{}{"Replace": replace})
	return writeIfChanged(p.overlayPath(), overlay)
}

// environment returns the variables that make the go command use the overlay.
func (p *project) environment() []string {
	flag := "-overlay=" + p.overlayPath()
	if strings.ContainsAny(flag, " \t") {
		flag = `"` + flag + `"`
	}
	if p.simulated && minorVersion(p.env.GOVERSION) < 26 {
		flag += " -vet=off" // Older versions of vet cannot open the files that an overlay adds.
	}
	env, path := []string{"GOFLAGS=" + strings.TrimSpace(p.env.GOFLAGS+" "+flag)}, os.Getenv("PATH")
	if goroot := p.goroot(); goroot != p.env.GOROOT {
		env, path = append(env, "GOROOT="+goroot, "GOTOOLCHAIN=local"), filepath.Join(goroot, "bin")+":"+path
	}
	env = append(env, "PATH="+p.goWrapperDir()+":"+path)
	if p.simulated {
		// A simulated executable does not start without one. Each run replaces it.
		env = append(env, "PEERSCOPE_SEED=0")
	}
	if p.isGopath {
		env = append(env, "GO111MODULE=off", "GOPATH="+strings.TrimPrefix(p.env.GOPATH+":"+p.gopath(), ":"))
	}
	return env
}

// writeIfChanged replaces a file atomically, because another run may be building from it.
func writeIfChanged(path string, content []byte) error {
	if old, err := os.ReadFile(path); err == nil && bytes.Equal(old, content) {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	temporary := filepath.Join(filepath.Dir(path), fmt.Sprintf(".%d.tmp", os.Getpid()))
	if err := os.WriteFile(temporary, content, 0o600); err != nil {
		return err
	}
	return os.Rename(temporary, path)
}

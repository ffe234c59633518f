// Package tree_test checks the tree itself: import layers, package docs, bans
// in pure packages, hidden statements, leftovers.
package tree_test

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
)

const module = "github.com/hawserio/hawser"

// root is where each test runs, so that it names files as the pages do. A TestMain must not go there instead, because Go's cache of test results
// would then watch the wrong files.
const root = "../.."

// layers is the import direction: a package may import packages of rows above
// its own only. THINK before adding a row: a cycle of meaning shows here first.
var layers = [][]string{
	{"kafka", "link/state/obstacle", "auth/awskeys", "internal/aclhost", "internal/backoff", "internal/brief", "internal/browser", "internal/cause", "internal/descriptors", "internal/invariant", "internal/localkey", "internal/parallel", "internal/phrase", "internal/plant", "internal/shellword", "internal/textfile", "internal/wakeup"},
	{"kafka/batch", "kafka/wire", "rest/api", "config", "internal/manual"},
	{"link/schemas/merge", "link/state/position", "link/state/mirror", "link/state/purpose", "link/remote/protocol", "group/rebalance", "share/ranges", "commitlog/retain", "quota", "cluster/placement"},
	{"link/state/topicplan", "link/state/configplan", "link/state/offsetplan", "link/state/fetchplan"},
	{"link/state/agreement", "link/state/pushplan", "link/state/roleplan"},
	{"link/state/aclplan", "link/state/gapplan", "link/state/promoteplan"},
	{"link/state/moveplan", "link/state/apps", "link/state/delivery", "link/state/compare", "link/recovery/cut", "store/object/layout"},
	{"link/state/access", "link/state/loss", "event", "trend", "rest/client", "auth/krb5conf", "auth/stores", "auth/userfiles", "schema"},
	{"store"},
	{"meta", "manifest"},
	{"store/disk", "store/object", "manifest/live", "cluster"},
	{"commitlog", "migrate", "store/object/metalog", "cluster/claim", "cluster/archive"},
	{"partition", "auth", "cluster/moves", "cluster/recovery"},
	{"coordinator", "cluster/peers", "cluster/nearby"},
	{"group"},
	{"txn", "share"},
	{"link/remote/fetcher"},
	{"link/remote/source", "link/mirroring/rpo", "link/state/stored"},
	{"link/state/wayback", "link/state/reversal", "link/state/board"},
	{"link/local", "link/remote/errcode", "link/state/switching", "link/state/footprint", "link/remote/settings"},
	{"link/local/closed", "link/local/leaders", "link/remote/failure", "link/remote/undo", "link/state/explain", "link/local/logins"},
	{"link/recovery/window", "link/local/quarantine", "link/check/readiness", "link/recovery/stranded"},
	{"link/recovery/aside", "link/recovery/rewind"},
	{"link/recovery/rescue", "link/recovery/waiting", "link/recovery/standing"},
	{"link/recovery/guard", "link/local/outage"},
	{"link/pushing/writer", "link/pushing/fence", "link/pushing/carry"},
	{"link/schemas", "link/clients/forward", "link/pushing/push", "link/repair/replay", "link/switchover/failover", "link/mirroring/recopy", "link/remote/reverseconn", "link/switchover/rolechange", "link/check/verify"},
	{"link/switchover/preview", "link/switchover/reverse", "link/recovery/rehearsal", "link/mirroring/connection", "link/mirroring/progress", "link/mirroring/task"},
	{"link/mirroring/create", "link/clients"},
	{"link/clients/agent", "link/switchover/protect", "link/switchover/back", "link/repair/overlap"},
	{"link"},
	{"handler", "rest", "console", "cli"},
	{"broker/clone", "broker/restored", "broker/routing", "broker/topics", "broker/damage"},
	{"broker/backend", "broker/metrics"},
	{"broker"},
	{"demo", "docs", "cli/release"},
	{"cmd/hawser"},
	{"scripts/results", "scripts/tiers", "scripts/man", "scripts/pictures"},
}

// linkFolders is the order of the folders of link, from the bottom up. ARCHITECTURE.md shows it.
var linkFolders = []string{"state", "remote", "local", "recovery", "check", "schemas", "mirroring", "clients", "pushing", "repair", "switchover"}

// testOnly packages may import anything and are imported by tests only.
var testOnly = []string{"auth/authtest", "schema/schematest", "store/storetest", "meta/metatest", "rest/resttest", "test/stubtest", "internal/distance", "internal/distance/wan", "internal/bubble", "internal/eventually", "internal/outage", "internal/ports", "internal/servers", "internal/tier", "manifest/livetest", "test/sim", "test/sim/brokers", "test/sim/life", "test/e2e", "test/e2e/history", "test/standby", "test/aged", "test/market", "test/permits", "test/twins", "test/tree", "test/compacted", "test/bench"}

// extra narrows a row: what these packages may import of ours, beside their layer's rule.
var extra = map[string][]string{
	"cli": {"rest/client", "rest/api", "link/state/purpose", "kafka", "config", "auth/stores", "auth/userfiles", "manifest", "manifest/live", "internal/backoff", "internal/brief", "internal/cause", "internal/localkey", "internal/manual", "internal/parallel", "internal/phrase", "internal/shellword", "internal/textfile", "schema"},
}

// pure packages decide; time, randomness and the world come in as arguments.
var pure = []string{"link/state/gapplan", "link/state/wayback", "link/state/reversal", "link/state/access", "link/state/board", "link/state/explain", "link/state/purpose", "link/state/obstacle", "link/schemas/merge", "kafka/batch", "rest/api", "link/state/mirror", "link/remote/protocol", "link/state/topicplan", "link/state/configplan", "link/state/offsetplan", "link/state/fetchplan", "link/state/agreement", "link/state/pushplan", "link/state/roleplan", "link/state/aclplan", "link/state/promoteplan", "link/state/moveplan", "link/state/switching", "link/state/footprint", "link/state/apps", "link/state/delivery", "link/state/position", "link/state/loss", "link/state/compare", "link/recovery/cut", "group/rebalance", "share/ranges", "commitlog/retain", "quota", "store/object/layout", "manifest", "cluster/placement"}

var impure = []string{"os", "net", "net/http", "sync", "context", "log", "log/slog", "math/rand", "math/rand/v2", "os/exec", "syscall"}

// only says who may import a third party's package.
var only = map[string][]string{
	"go.etcd.io/":                          {"meta", "meta/metatest"},
	"github.com/twmb/franz-go/pkg/kgo":     {"link/remote/source", "cluster/peers", "cli", "demo"},
	"github.com/twmb/franz-go/pkg/kadm":    {"link/remote/source", "cli", "demo"},
	"github.com/go-jose/go-jose/v4":        {"auth", "auth/authtest", "link/remote/source"},
	"github.com/Azure/":                    {"store/object"},
	"github.com/minio/":                    {"store/object"},
	"github.com/spf13/cobra":               {"cli", "cmd/hawser", "scripts/man"},
	"github.com/prometheus/client_golang/": {"event", "broker/metrics", "rest"},
}

// others are modules of their own. They may import what they like; the rules for files and functions are theirs too.
var others = []string{"terraform", "operator"}

// other reports whether a file belongs to one of them.
func (s source) other() bool {
	top, _, _ := strings.Cut(s.pkg, "/")
	return slices.Contains(others, top)
}

// foreign are libraries of the other modules, which nobody who installs the broker is to download or link.
var foreign = []string{"github.com/hashicorp/terraform-plugin", "sigs.k8s.io/controller-runtime", "k8s.io/client-go", "k8s.io/api"}

type source struct {
	path string // from the root
	pkg  string // directory from the root, "" for the root
	test bool
	file *ast.File
	text []byte
}

var fileSet = token.NewFileSet()

func sources(t *testing.T) []source {
	t.Helper()
	found, err := parsed()
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// parsed is every Go file of the tree, read once for all tests.
var parsed = sync.OnceValues(func() (found []source, err error) {
	err = filepath.WalkDir(".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() {
			if name := entry.Name(); path != "." && (strings.HasPrefix(name, ".") || name == "testdata") {
				return fs.SkipDir
			}
			return nil
		}
		if !strings.HasSuffix(path, ".go") {
			return nil
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		file, err := parser.ParseFile(fileSet, path, text, parser.ParseComments)
		if err != nil {
			return err
		}
		dir := filepath.ToSlash(filepath.Dir(path))
		if dir == "." {
			dir = ""
		}
		found = append(found, source{path, dir, strings.HasSuffix(path, "_test.go"), file, text})
		return nil
	})
	return found, err
})

func layerOf(pkg string) int {
	for i, row := range layers {
		if slices.Contains(row, pkg) {
			return i
		}
	}
	return -1
}

func importsOf(s source) []string {
	var paths []string
	for _, spec := range s.file.Imports {
		paths = append(paths, strings.Trim(spec.Path.Value, `"`))
	}
	return paths
}

func TestLayers(t *testing.T) {
	t.Chdir(root)
	for _, s := range sources(t) {
		if s.other() || s.test || s.pkg == "" || slices.Contains(testOnly, s.pkg) {
			continue
		}
		own := layerOf(s.pkg)
		if own < 0 {
			t.Errorf("%s: package %s has no row in layers", s.path, s.pkg)
			continue
		}
		for _, path := range importsOf(s) {
			ours, found := strings.CutPrefix(path, module+"/")
			if !found {
				continue
			}
			switch {
			case slices.Contains(testOnly, ours):
				t.Errorf("%s imports %s, which is for tests", s.path, ours)
			case layerOf(ours) >= own:
				t.Errorf("%s: %s may not import %s (a row below its own, or the same)", s.path, s.pkg, ours)
			case extra[s.pkg] != nil && !slices.Contains(extra[s.pkg], ours):
				t.Errorf("%s: %s imports only %v of ours, not %s", s.path, s.pkg, extra[s.pkg], ours)
			}
		}
	}
}

// linkFolderOf returns the folder of link that has a package, or "" if the package is not below link.
func linkFolderOf(pkg string) string {
	below, found := strings.CutPrefix(pkg, "link/")
	if !found {
		return ""
	}
	folder, _, _ := strings.Cut(below, "/")
	return folder
}

func TestNoFolderOfLinkImportsOneAboveIt(t *testing.T) {
	t.Chdir(root)
	for _, s := range sources(t) {
		own := linkFolderOf(s.pkg)
		if s.test || own == "" {
			continue
		}
		if !slices.Contains(linkFolders, own) {
			t.Errorf("%s: linkFolders lacks %s", s.path, own)
		}
		for _, path := range importsOf(s) {
			imported := linkFolderOf(strings.TrimPrefix(path, module+"/"))
			if slices.Index(linkFolders, imported) > slices.Index(linkFolders, own) {
				t.Errorf("%s: link/%s may not import link/%s, which is above it", s.path, own, imported)
			}
		}
	}
}

func TestArchitectureShowsTheFoldersOfLinkInOrder(t *testing.T) {
	t.Chdir(root)
	page, err := os.ReadFile("ARCHITECTURE.md")
	if err != nil {
		t.Fatal(err)
	}
	var shown []string
	for _, row := range regexp.MustCompile("(?m)^\\| `link/([a-z]+)` \\|").FindAllSubmatch(page, -1) {
		shown = append(shown, string(row[1]))
	}
	if !slices.Equal(shown, linkFolders) {
		t.Errorf("ARCHITECTURE.md lists %v, want %v", shown, linkFolders)
	}
}

// TestEveryListedPackageExists finds packages that were removed or renamed, but are still in the table of layers.
func TestEveryListedPackageExists(t *testing.T) {
	t.Chdir(root)
	found := map[string]bool{}
	for _, s := range sources(t) {
		if s.pkg != "" && !s.other() {
			found[s.pkg] = true
		}
	}
	listed := append(slices.Concat(layers...), testOnly...)
	for _, pkg := range listed {
		if !found[pkg] {
			t.Errorf("layers or testOnly has %s, which is not there", pkg)
		}
	}
}

func TestPurePackages(t *testing.T) {
	t.Chdir(root)
	for _, s := range sources(t) {
		if s.test || !slices.Contains(pure, s.pkg) {
			continue
		}
		for _, path := range importsOf(s) {
			if slices.Contains(impure, path) {
				t.Errorf("%s: %s is pure and may not import %s", s.path, s.pkg, path)
			}
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			if call, ok := n.(*ast.SelectorExpr); ok {
				if base, ok := call.X.(*ast.Ident); ok && base.Name == "time" && (call.Sel.Name == "Now" || call.Sel.Name == "Since" || call.Sel.Name == "Sleep") {
					t.Errorf("%s: %s is pure and may not call time.%s", fileSet.Position(n.Pos()), s.pkg, call.Sel.Name)
				}
			}
			return true
		})
	}
}

func TestThirdPartyPlaces(t *testing.T) {
	t.Chdir(root)
	for _, s := range sources(t) {
		if s.other() || s.test || slices.Contains(testOnly, s.pkg) {
			continue
		}
		for _, path := range importsOf(s) {
			for prefix, places := range only {
				if strings.HasPrefix(path, prefix) && !slices.Contains(places, s.pkg) {
					t.Errorf("%s: %s is for %v", s.path, path, places)
				}
			}
		}
	}
}

func TestPackageDocs(t *testing.T) {
	t.Chdir(root)
	docs := map[string][]string{}
	for _, s := range sources(t) {
		if s.test {
			continue
		}
		docs[s.pkg] = append(docs[s.pkg], "")
		if s.file.Doc != nil {
			docs[s.pkg] = append(docs[s.pkg], s.path)
		}
	}
	for pkg, paths := range docs {
		paths = slices.DeleteFunc(paths, func(p string) bool { return p == "" })
		if len(paths) != 1 {
			t.Errorf("package %s wants exactly one package comment, has %d: %v", pkg, len(paths), paths)
		}
	}
}

// TestEveryEventIsSaid finds events that no line of the product emits: what they tell of would be seen by nobody.
func TestEveryEventIsSaid(t *testing.T) {
	t.Chdir(root)
	events, said := map[string]bool{}, map[string]bool{}
	for _, s := range sources(t) {
		if s.test {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.FuncDecl:
				if s.pkg == "event" && n.Name.Name == "Line" && n.Recv != nil {
					events[n.Recv.List[0].Type.(*ast.Ident).Name] = true
				}
			case *ast.CompositeLit:
				if sel, ok := n.Type.(*ast.SelectorExpr); ok && fmt.Sprint(sel.X) == "event" {
					said[sel.Sel.Name] = true
				}
			}
			return true
		})
	}
	for name := range events {
		if !said[name] {
			t.Errorf("nobody says event.%s", name)
		}
	}
	if len(events) < 10 {
		t.Errorf("only %d events were found", len(events))
	}
}

// TestHeadersHideNoStatement keeps side effects out of the headers of if and switch, where readers miss them.
func TestHeadersHideNoStatement(t *testing.T) {
	t.Chdir(root)
	for _, s := range sources(t) {
		ast.Inspect(s.file, func(n ast.Node) bool {
			var first ast.Stmt
			switch n := n.(type) {
			case *ast.IfStmt:
				first = n.Init
			case *ast.SwitchStmt:
				first = n.Init
			}
			if first != nil && !belongsInHeader(first) {
				t.Errorf("%s: give this statement a line of its own", fileSet.Position(first.Pos()))
			}
			return true
		})
	}
}

// belongsInHeader accepts a declaration, and an assignment whose err or ok is checked.
func belongsInHeader(s ast.Stmt) bool {
	assign, ok := s.(*ast.AssignStmt)
	if !ok {
		return false
	}
	last, named := assign.Lhs[len(assign.Lhs)-1].(*ast.Ident)
	return assign.Tok == token.DEFINE || named && (last.Name == "err" || last.Name == "ok")
}

var leftover = regexp.MustCompile(`\b(TODO|FIXME|XXX)\b|to be built`)

func TestNoLeftovers(t *testing.T) {
	t.Chdir(root)
	for _, s := range sources(t) {
		if s.path == "test/tree/tidy_test.go" {
			continue
		}
		for i, line := range strings.Split(string(s.text), "\n") {
			if leftover.MatchString(line) {
				t.Errorf("%s:%d: leftover: %s", s.path, i+1, strings.TrimSpace(line))
			}
		}
	}
}

var skip = regexp.MustCompile(`t\.Skip(Now)?\(\)`)

func TestSkipsHaveReasons(t *testing.T) {
	t.Chdir(root)
	for _, s := range sources(t) {
		if s.path == "test/tree/tidy_test.go" {
			continue
		}
		for i, line := range strings.Split(string(s.text), "\n") {
			if skip.MatchString(line) {
				t.Errorf("%s:%d: a skip without a reason", s.path, i+1)
			}
			if strings.Contains(line, "nolint") && !strings.Contains(line, "//nolint:") {
				t.Errorf("%s:%d: nolint without a linter and a reason", s.path, i+1)
			}
		}
	}
}

// TestModuleFile keeps go install working (no replace) and each direct
// dependency explained.
func TestModuleFile(t *testing.T) {
	t.Chdir(root)
	mod, err := os.ReadFile("go.mod")
	if err != nil {
		t.Fatal(err)
	}
	reasons, err := os.ReadFile("DEPENDENCIES.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range regexp.MustCompile("(?m)^\\| `([^`]+)`").FindAllStringSubmatch(string(reasons), -1) {
		if !strings.Contains(string(mod), "\t"+row[1]+" v") {
			t.Errorf("DEPENDENCIES.md has a reason for %s, which go.mod does not require", row[1])
		}
	}
	for _, path := range foreign {
		if strings.Contains(string(mod), path) {
			t.Errorf("go.mod requires %s, which is only for the modules %v", path, others)
		}
	}
	for _, line := range strings.Split(string(mod), "\n") {
		line = strings.TrimSpace(line)
		if strings.HasPrefix(line, "replace") || strings.HasPrefix(line, "exclude") {
			t.Errorf("go.mod: %q keeps go install from working", line)
		}
		if strings.Contains(line, "// indirect") || !strings.Contains(line, ".") || !strings.Contains(line, " v") {
			continue
		}
		path := strings.Fields(strings.TrimPrefix(line, "require "))[0]
		if !strings.Contains(string(reasons), "`"+path+"`") {
			t.Errorf("DEPENDENCIES.md has no reason for %s", path)
		}
	}
}

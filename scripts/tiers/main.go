// Command tiers lists the tests that make nightly or make bench must run: those that call package tier, directly or through
// helpers of their package. It prints a directory and a test in each line.
package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// marks are the calls that make a test of a run differ from the same test in make test-long.
var marks = map[string][]string{
	"nightly": {"tier.Nightly", "tier.IsNightly", "tier.Size", "tier.Seed", "tier.Seeds", "tier.Rounds", "tier.Rand"},
	"bench":   {"tier.Bench", "tier.IsBench", "tier.TooSlow"},
}

func main() {
	if len(os.Args) != 2 || marks[os.Args[1]] == nil {
		fmt.Fprintln(os.Stderr, "usage: tiers nightly|bench")
		os.Exit(2)
	}
	tests, err := marked(os.DirFS("."), marks[os.Args[1]])
	if err != nil {
		fmt.Fprintln(os.Stderr, "tiers:", err)
		os.Exit(1)
	}
	for _, test := range tests {
		fmt.Println(test)
	}
}

// users has, for each name, the functions and variables of a package's tests that use it. A name of a method or field begins with a dot.
// Types are not known, so methods of one name count as one.
type users map[string][]string

func marked(tree fs.FS, calls []string) (tests []string, err error) {
	packages := map[string]users{}
	err = fs.WalkDir(tree, ".", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && path != "." && (entry.Name() == "testdata" || entry.Name()[0] == '.'):
			return fs.SkipDir
		case !strings.HasSuffix(path, "_test.go"):
			return nil
		}
		dir := filepath.Dir(path)
		if packages[dir] == nil {
			packages[dir] = users{}
		}
		return packages[dir].read(tree, path)
	})
	for _, dir := range slices.Sorted(maps.Keys(packages)) {
		for _, name := range packages[dir].reach(calls) {
			if strings.HasPrefix(name, "Test") && name != "TestMain" {
				tests = append(tests, dir+" "+name)
			}
		}
	}
	return tests, err
}

func (u users) read(tree fs.FS, path string) error {
	text, err := fs.ReadFile(tree, path)
	if err != nil {
		return err
	}
	file, err := parser.ParseFile(token.NewFileSet(), path, text, parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			if n.Recv != nil {
				u.note("."+n.Name.Name, n)
			} else {
				u.note(n.Name.Name, n)
			}
			return false
		case *ast.ValueSpec:
			for _, name := range n.Names {
				u.note(name.Name, n)
			}
			return false
		}
		return true
	})
	return nil
}

// note adds a user to all names in its code.
func (u users) note(user string, code ast.Node) {
	ast.Inspect(code, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.Ident:
			u[n.Name] = append(u[n.Name], user)
		case *ast.SelectorExpr:
			name := "." + n.Sel.Name
			if from, is := n.X.(*ast.Ident); is && from.Name == "tier" {
				name = "tier" + name
			}
			u[name] = append(u[name], user)
			u.note(user, n.X)
			return false
		}
		return true
	})
}

// reach returns the users of the names, their users, and so on.
func (u users) reach(names []string) []string {
	found := map[string]bool{}
	for next := slices.Clone(names); len(next) > 0; next = next[1:] {
		for _, user := range u[next[0]] {
			if !found[user] {
				found[user] = true
				next = append(next, user)
			}
		}
	}
	return slices.Sorted(maps.Keys(found))
}

package controller_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// commands returns the commands of kubectl and helm in the code blocks of the docs.
func commands(t *testing.T) (found []string) {
	t.Helper()
	page, err := os.ReadFile("../../docs/kubernetes.md")
	must(t, err)
	for _, line := range regexp.MustCompile(`(?m)^ *((kubectl|helm) .*)$`).FindAllStringSubmatch(string(page), -1) {
		found = append(found, line[1])
	}
	return found
}

// documented runs the command of the docs that begins with these words, in the namespace of the test.
func (k *kubernetes) documented(t *testing.T, begin string, more ...string) string {
	t.Helper()
	all := commands(t)
	i := slices.IndexFunc(all, func(command string) bool { return strings.HasPrefix(command, begin) })
	if i < 0 {
		t.Fatalf("the docs have no command %q", begin)
	}
	cmd := exec.Command("sh", "-c", strings.ReplaceAll(all[i], namespace, k.namespace)+" "+strings.Join(more, " "))
	cmd.Dir = "../.."
	cmd.Env = append(os.Environ(), "KUBECONFIG="+k.kubeconfig, "KUBECACHEDIR="+k.kubeconfig+".cache", "PATH="+k.bin+":"+os.Getenv("PATH"))
	cmd.Env = append(cmd.Env, k.env...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v: %s", all[i], err, out)
	}
	return string(out)
}

// install runs the operator in a namespace that allows only restricted pods.
func (k *kubernetes) install(t *testing.T) {
	t.Helper()
	k.documented(t, "helm install", "--set poll=1s")
	k.kubectl(t, "", "label", "namespace", k.namespace, "pod-security.kubernetes.io/enforce=restricted")
}

func TestEveryCommandOfTheDocsIsRun(t *testing.T) {
	files, err := filepath.Glob("*_test.go")
	must(t, err)
	var run [][]string
	for _, file := range files {
		text, err := os.ReadFile(file)
		must(t, err)
		run = append(run, regexp.MustCompile("documented\\(t, (?:\"([^\"]+)\"|`([^`]+)`)").FindAllStringSubmatch(string(text), -1)...)
	}
	// The suite on a real kubelet runs the commands that need one, such as kubectl exec.
	suite, err := os.ReadFile("../../test/kubelet/suite")
	must(t, err)
	for _, call := range regexp.MustCompile(`documented \$?'((?:[^'\\]|\\')+)'`).FindAllStringSubmatch(string(suite), -1) {
		run = append(run, []string{call[0], strings.ReplaceAll(call[1], `\'`, "'"), ""})
	}
	for _, command := range commands(t) {
		if !slices.ContainsFunc(run, func(call []string) bool { return strings.HasPrefix(command, call[1]+call[2]) }) {
			t.Errorf("no test runs %s", command)
		}
	}
}

package provider_test

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/manifest/livetest"
)

// built is the directory with the provider's binary, for OpenTofu to start.
var built = sync.OnceValues(func() (string, error) {
	dir, err := os.MkdirTemp("", "hawser-provider")
	if err != nil {
		return "", err
	}
	out, err := exec.Command("go", "build", "-o", dir, "../cmd/terraform-provider-hawser").CombinedOutput()
	if err != nil {
		return "", &exec.Error{Name: string(out), Err: err}
	}
	return dir, nil
})

func TestMain(m *testing.M) {
	code := m.Run()
	if dir, err := built(); err == nil && os.Getenv("HAWSER_TOFU") != "" {
		_ = os.RemoveAll(dir)
	}
	os.Exit(code)
}

// workspace is a directory in which OpenTofu runs.
type workspace struct {
	t   *testing.T
	dir string
	env []string
}

// newWorkspace is for the beginning of a test, which then runs beside the others.
func newWorkspace(t *testing.T) *workspace {
	t.Helper()
	if os.Getenv("HAWSER_TOFU") == "" {
		tier.CannotRun(t, "HAWSER_TOFU does not name an OpenTofu binary; scripts/tools installs one")
	}
	t.Parallel()
	provider, err := built()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	rc := filepath.Join(dir, "tofu.rc")
	text := "provider_installation {\n  dev_overrides { \"hawserio/hawser\" = \"" + provider + "\" }\n  direct {}\n}\n"
	if err := os.WriteFile(rc, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return &workspace{t, dir, append(os.Environ(), "TF_CLI_CONFIG_FILE="+rc, "CHECKPOINT_DISABLE=1", "TF_IN_AUTOMATION=1")}
}

const required = "terraform {\n  required_providers {\n    hawser = { source = \"hawserio/hawser\" }\n  }\n}\n"

// write replaces the configuration.
func (w *workspace) write(text string) {
	w.t.Helper()
	if !strings.Contains(text, "required_providers") {
		text = required + text
	}
	if err := os.WriteFile(filepath.Join(w.dir, "main.tf"), []byte(text), 0o600); err != nil {
		w.t.Fatal(err)
	}
}

// clean forgets everything that was applied.
func (w *workspace) clean() {
	w.t.Helper()
	if err := os.Remove(filepath.Join(w.dir, "terraform.tfstate")); err != nil {
		w.t.Fatal(err)
	}
}

// tofu runs a command and answers its exit code and output, in one line.
func (w *workspace) tofu(args ...string) (int, string) {
	w.t.Helper()
	cmd := exec.Command(os.Getenv("HAWSER_TOFU"), append(args, "-no-color")...)
	cmd.Dir, cmd.Env = w.dir, w.env
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	err := cmd.Run()
	if _, ended := err.(*exec.ExitError); err != nil && !ended {
		w.t.Fatal(err)
	}
	text := strings.NewReplacer("│", "", "╷", "", "╵", "").Replace(out.String())
	return cmd.ProcessState.ExitCode(), strings.Join(strings.Fields(text), " ")
}

// must runs a command that has to succeed.
func (w *workspace) must(args ...string) string {
	w.t.Helper()
	code, out := w.tofu(args...)
	if code != 0 {
		w.t.Fatalf("tofu %s: code %d: %s", strings.Join(args, " "), code, out)
	}
	return out
}

// apply applies a configuration. The plan after it has to be empty.
func (w *workspace) apply(text string) string {
	w.t.Helper()
	w.write(text)
	out := w.must("apply", "-auto-approve")
	w.same()
	return out
}

func (w *workspace) same() {
	w.t.Helper()
	if code, out := w.tofu("plan", "-detailed-exitcode"); code != 0 {
		w.t.Fatalf("the second plan is not empty: code %d: %s", code, out)
	}
}

// state is everything that OpenTofu keeps on disk.
func (w *workspace) state() string {
	w.t.Helper()
	text, err := os.ReadFile(filepath.Join(w.dir, "terraform.tfstate"))
	if err != nil {
		w.t.Fatal(err)
	}
	return string(text)
}

// outputs are the values of the configuration's outputs.
func (w *workspace) outputs() map[string]any {
	w.t.Helper()
	cmd := exec.Command(os.Getenv("HAWSER_TOFU"), "output", "-json")
	cmd.Dir, cmd.Env = w.dir, w.env
	raw, err := cmd.Output()
	if err != nil {
		w.t.Fatal(err)
	}
	var all map[string]struct{ Value any }
	if err := json.Unmarshal(raw, &all); err != nil {
		w.t.Fatal(err)
	}
	values := map[string]any{}
	for name, one := range all {
		values[name] = one.Value
	}
	return values
}

func provider(alias string, b *livetest.Broker) string {
	text := "provider \"hawser\" {\n  url = \"" + b.URL + "\"\n  token = \"" + b.Token() + "\"\n"
	if alias != "" {
		text += "  alias = \"" + alias + "\"\n"
	}
	return text + "}\n"
}

//go:build e2e

package e2e

import (
	"bytes"
	"crypto/sha256"
	"debug/elf"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
)

// released is the version of the test's release, as it is in the names of files.
const released = "9.8.7+6.gabcdef0"

// TestDist_ReleaseMirrors builds a release. Its package, its image and its provider each mirror a topic of a stock Kafka.
func TestDist_ReleaseMirrors(t *testing.T) {
	tier.Nightly(t, "it builds all programs again")
	if _, err := exec.LookPath("dpkg-deb"); err != nil {
		tier.CannotRun(t, "this machine has no dpkg-deb")
	}
	t.Parallel()
	out := filepath.Join(t.TempDir(), "dist")
	build := exec.CommandContext(t.Context(), "../../scripts/dist")
	build.Env = append(os.Environ(), "DIST="+out, "DIST_PLATFORMS=linux/"+runtime.GOARCH, "VERSION=v9.8.7-6-gabcdef0", "DIST_REGISTRY=registry.example")
	if text, err := build.CombinedOutput(); err != nil {
		t.Fatalf("scripts/dist: %v\n%s", err, text)
	}
	checkSums(t, out)
	k := SharedKafka(t)
	file := func(name, end string) string { return filepath.Join(out, name+"_"+released+end) }
	platform := "_linux_" + runtime.GOARCH

	root := t.TempDir()
	output(t, "dpkg-deb", "-x", file("hawser", "_"+runtime.GOARCH+".deb"), root)
	hasAll(t, output(t, "dpkg-deb", "-f", file("hawser", "_"+runtime.GOARCH+".deb"), "Version"), released)
	checkPackage(t, root)
	newcomer(t, k, filepath.Join(root, "usr/bin/hawser"))
	hasAll(t, output(t, "tar", "-tf", file("hawser", platform+".tar.gz")), "hawser\n", "hawser.service", "man1/hawser.1.gz")

	newcomer(t, k, unpackImage(t, file("hawser", platform+".oci.tar")))
	hasAll(t, output(t, unpackImage(t, file("hawser-operator", platform+".oci.tar")), "-h"), "-leader-elect")
	hasAll(t, output(t, "tar", "-xOf", filepath.Join(out, "hawser-operator-"+released+".tgz")), "version: "+released, "hawsers.hawser.io",
		"image: registry.example/hawser-operator:9.8.7_6.gabcdef0")
	for name, module := range map[string]string{"hawser": "franz-go", "hawser-operator": "controller-runtime", "terraform-provider-hawser": "terraform-plugin-framework"} {
		hasAll(t, output(t, "cat", file(name, platform+".spdx.json")), module)
	}
	providerMirrors(t, k, filepath.Join(out, "providers"))
}

func output(t *testing.T, program string, args ...string) string {
	t.Helper()
	out, err := exec.CommandContext(testContext(t), program, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %v: %v\n%s", program, args, err, out)
	}
	return string(out)
}

func hasAll(t *testing.T, text string, wanted ...string) {
	t.Helper()
	for _, want := range wanted {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing in:\n%.2000s", want, text)
		}
	}
}

// unpackImage unpacks an image as a container runtime does, and returns the file of its entry point.
func unpackImage(t *testing.T, archive string) string {
	t.Helper()
	layout, bundle := t.TempDir(), filepath.Join(t.TempDir(), "bundle")
	output(t, "tar", "-xf", archive, "-C", layout)
	root := os.Geteuid() == 0
	output(t, "umoci", "unpack", "--rootless="+strconv.FormatBool(!root), "--image", layout+":9.8.7_6.gabcdef0", bundle)
	var config struct {
		Process struct {
			User struct{ UID int }
			Args []string
		}
	}
	fatal(t, json.Unmarshal([]byte(output(t, "cat", filepath.Join(bundle, "config.json"))), &config))
	if root { // otherwise, all files belong to this user
		hasAll(t, output(t, "stat", "-c", "%u", filepath.Join(bundle, "rootfs/var/lib/hawser")), "65532")
		hasAll(t, strconv.Itoa(config.Process.User.UID), "65532")
	}
	hasAll(t, output(t, "cat", filepath.Join(bundle, "rootfs/etc/ssl/certs/ca-certificates.crt")), "BEGIN CERTIFICATE")
	return filepath.Join(bundle, "rootfs", config.Process.Args[0])
}

// providerMirrors installs the provider as the docs say, and creates a mirror topic with it.
func providerMirrors(t *testing.T, k *Kafka, providers string) {
	t.Helper()
	if os.Getenv("HAWSER_TOFU") == "" {
		tier.CannotRun(t, "HAWSER_TOFU does not name an OpenTofu binary; scripts/tools installs one")
	}
	h, source, home := StartHawser(t), byHand(t, k.Bootstrap()), t.TempDir()
	topic := "provider-" + strings.ToLower(randomClusterID())
	CreateTopic(t, source, topic, 1, 1, nil)
	write(t, source, topic, 0, 3, "v")
	fatal(t, os.CopyFS(filepath.Join(home, ".terraform.d/plugins"), os.DirFS(providers)))
	fatal(t, os.WriteFile(filepath.Join(home, "main.tf"), fmt.Appendf(nil, `terraform {
  required_providers {
    hawser = { source = "hawserio/hawser" }
  }
}
provider "hawser" { url = %q }
resource "hawser_link" "prod" {
  name    = "from-prod"
  configs = { "bootstrap.servers" = %q }
}
resource "hawser_mirror_topic" "one" {
  topic = %q
  link  = hawser_link.prod.name
}
`, h.HTTP, k.Bootstrap(), topic), 0o600))
	for _, command := range [][]string{{"init"}, {"apply", "-auto-approve"}} {
		output(t, "env", append([]string{"-i", "HOME=" + home, os.Getenv("HAWSER_TOFU"), "-chdir=" + home}, command...)...)
	}
	WaitCaughtUp(t, source, Client(t, h.Kafka), topic, 1, time.Minute)
}

func checkSums(t *testing.T, out string) {
	t.Helper()
	raw, err := os.ReadFile(filepath.Join(out, "SHA256SUMS"))
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(strings.TrimSpace(string(raw)), "\n")
	if len(lines) != 12 {
		t.Errorf("SHA256SUMS has\n%s", raw)
	}
	for _, line := range lines {
		sum, name, _ := strings.Cut(line, "  ")
		file, err := os.ReadFile(filepath.Join(out, name))
		if err != nil || fmt.Sprintf("%x", sha256.Sum256(file)) != sum {
			t.Errorf("%s: %v, or another sum", line, err)
		}
	}
}

func checkPackage(t *testing.T, root string) {
	t.Helper()
	binary := filepath.Join(root, "usr/bin/hawser")
	program, err := elf.Open(binary)
	if err != nil {
		t.Fatal(err)
	}
	defer program.Close()
	if libraries, err := program.ImportedLibraries(); err != nil || len(libraries) > 0 || program.Section(".interp") != nil {
		t.Errorf("the binary is not static: %v, %v", libraries, err)
	}
	version, err := exec.CommandContext(testContext(t), binary, "version").CombinedOutput()
	if err != nil || !strings.Contains(string(version), "v9.8.7-6-gabcdef0") {
		t.Errorf("hawser version: %v, %s", err, version)
	}
	for _, name := range []string{"kafka-mirrors", "kafka-cluster-links"} {
		if to, err := os.Readlink(filepath.Join(root, "usr/bin", name)); err != nil || to != "/usr/bin/hawser" {
			t.Errorf("%s leads to %q, %v", name, to, err)
		}
	}
	for _, file := range []string{"etc/hawser/hawser.properties", "etc/default/hawser", "usr/share/bash-completion/completions/hawser",
		"usr/share/man/man1/hawser.1.gz", "usr/share/man/man1/hawser-mirror-failover.1.gz", "usr/share/man/man1/kafka-mirrors.1.gz", "usr/share/doc/hawser/copyright",
		"usr/share/doc/hawser/docs/failover.md", "usr/share/doc/hawser/docs/failback.md"} {
		if info, err := os.Stat(filepath.Join(root, file)); err != nil || info.Size() == 0 {
			t.Errorf("%s: %v", file, err)
		}
	}
	for _, name := range []string{"etc/hawser", "etc/hawser/hawser.properties", "etc/default/hawser"} { // they can hold passwords
		if info, err := os.Stat(filepath.Join(root, name)); err != nil || info.Mode().Perm()&0o007 != 0 {
			t.Errorf("other users have access to %s: %v, %v", name, info.Mode(), err)
		}
	}
	unit, err := os.ReadFile(filepath.Join(root, "usr/lib/systemd/system/hawser.service"))
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{"StateDirectoryMode=0750", "ConfigurationDirectoryMode=0750", "UMask=0027"} {
		if !strings.Contains(string(unit), "\n"+line+"\n") {
			t.Errorf("the unit has no %s, so systemd lets other users read the directory", line)
		}
	}
	// The unit's command line is one that the program takes, on the package's own files.
	found := regexp.MustCompile(`(?m)^ExecStart=/usr/bin/hawser (.*) \$HAWSER_OPTS$`).FindSubmatch(unit)
	if found == nil {
		t.Fatalf("the unit starts something else:\n%s", unit)
	}
	args := strings.Fields(strings.NewReplacer("/var/lib/hawser", t.TempDir(), "/etc/hawser", filepath.Join(root, "etc/hawser")).Replace(string(found[1])))
	args = append(args, "--kafka", "127.0.0.1:0", "--http", "127.0.0.1:0")
	log := filepath.Join(t.TempDir(), "log")
	p, err := startProcess(exec.Command(binary, args...), log)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = p.end(syscall.SIGTERM, 20*time.Second) }()
	eventually.Within(t, time.Minute, "the unit's command line serves", func() (bool, string) {
		text, _ := os.ReadFile(log)
		return readyLine.Match(text), string(text)
	})
}

// newcomer runs the README's three commands and reads the first mirrored record.
func newcomer(t *testing.T, k *Kafka, program string) {
	t.Helper()
	source := Client(t, k.Bootstrap())
	topic := "newcomer-" + strings.ToLower(randomClusterID())
	CreateTopic(t, source, topic, 1, 1, nil)
	if err := source.ProduceSync(testContext(t), texts(topic, "hello", 0, 1)...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	ports, err := freePorts(2)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	begun := time.Now()
	serve := exec.Command(program, "serve", "--data", filepath.Join(dir, "data"), "--kafka", fmt.Sprintf("127.0.0.1:%d", ports[0]), "--http", fmt.Sprintf("127.0.0.1:%d", ports[1]))
	log := filepath.Join(dir, "log")
	p, err := startProcess(serve, log)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = p.end(syscall.SIGTERM, 20*time.Second) }()
	eventually.Within(t, time.Minute, "the broker serves", func() (bool, string) {
		text, _ := os.ReadFile(log)
		return readyLine.Match(text), string(text)
	})
	run := func(args ...string) string {
		t.Helper()
		cmd := exec.CommandContext(testContext(t), program, append(args, "--url", fmt.Sprintf("http://127.0.0.1:%d", ports[1]))...)
		var out, stderr bytes.Buffer
		cmd.Stdout, cmd.Stderr = &out, &stderr
		if err := cmd.Run(); err != nil {
			t.Fatalf("hawser %s: %v\n%s%s", strings.Join(args, " "), err, out.String(), stderr.String())
		}
		return out.String()
	}
	run("link", "create", "my-link", "--source-bootstrap-server", k.Bootstrap(), "--sync-groups", "*")
	run("mirror", "create", topic, "--link", "my-link", "--wait")
	took := time.Since(begun)
	if got := run("consume", topic, "--exit-at-end"); got != "hello-0\n" {
		t.Errorf("the mirror has %q", got)
	}
	t.Logf("from the released binary to the first mirrored record: %v, three commands", took.Round(time.Millisecond))
	if took > 10*time.Second {
		tier.TooSlow(t, "it took %v, more than 10 s", took)
	}
}

func TestDist_LaterPackagesHaveHigherVersions(t *testing.T) {
	t.Parallel()
	before := "0.0.1~git20270101000000.aee2241"
	for i, described := range []string{"fffffff", "1234567", "0abcdef-dirty", "v0.1.0-rc.1", "v0.1.0", "v0.1.0-9-gfffffff", "v0.1.0-10-g0000000-dirty"} {
		cmd := exec.CommandContext(testContext(t), "../../scripts/version", described)
		cmd.Env = append(os.Environ(), "SOURCE_DATE_EPOCH="+strconv.Itoa(1_800_000_000+i))
		version, err := cmd.Output()
		fatal(t, err)
		version = bytes.Replace(version, []byte("-"), []byte("~"), 1) // as the package has it
		if err := exec.CommandContext(testContext(t), "dpkg", "--compare-versions", before, "lt", string(version)).Run(); err != nil {
			t.Errorf("%s does not come after %s: %v", version, before, err)
		}
		before = string(version)
	}
}

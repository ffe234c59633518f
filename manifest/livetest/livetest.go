// Package livetest runs hawser brokers as processes, for tests of the Terraform provider and of the Kubernetes operator: both are
// modules of their own, and use the binary as their users do.
package livetest

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/ports"
	"github.com/hawserio/hawser/internal/servers"
	"github.com/hawserio/hawser/rest/client"
)

// Build returns $HAWSER_BINARY, or builds hawser from this tree once.
var Build = sync.OnceValues(func() (string, error) {
	if name := os.Getenv("HAWSER_BINARY"); name != "" {
		return name, nil
	}
	dir, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "github.com/hawserio/hawser").Output()
	if err != nil {
		return "", fmt.Errorf("find the source of hawser: %w", err)
	}
	root := strings.TrimSpace(string(dir))
	name := filepath.Join(root, "bin", "hawser")
	build := exec.Command("go", "build", "-o", name, "./cmd/hawser")
	build.Dir = root
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build hawser: %w: %s", err, out)
	}
	return name, nil
})

// Binary is the hawser binary under test.
func Binary(tb testing.TB) string {
	tb.Helper()
	name, err := Build()
	if err != nil {
		tb.Fatal(err)
	}
	return name
}

// Broker is a cluster of one broker at addresses that survive a restart.
type Broker struct {
	tb    testing.TB
	Dir   string
	URL   string // of REST
	Kafka string
	args  []string
	home  string

	mu      sync.Mutex // guards the following fields
	process *servers.Process
	log     bytes.Buffer
}

// Start runs a broker until the test ends. args are more flags of `hawser serve`.
func Start(tb testing.TB, args ...string) *Broker {
	tb.Helper()
	b := &Broker{tb: tb, Dir: tb.TempDir(), home: tb.TempDir(), URL: "http://" + ports.Address(tb), Kafka: ports.Address(tb), args: args}
	tb.Cleanup(func() { b.end(syscall.SIGTERM) })
	b.Restart()
	return b
}

// Restart starts a broker that was killed again, on its data.
func (b *Broker) Restart() {
	b.tb.Helper()
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.tb.Context().Err() != nil {
		return // the test has ended, so nothing would stop the process
	}
	args := append([]string{"serve", "--data", b.Dir, "--kafka", b.Kafka, "--http", b.URL[len("http://"):]}, b.args...)
	cmd := exec.Command(Binary(b.tb), args...)
	cmd.Env = b.env()
	cmd.Stdout, cmd.Stderr = &b.log, &b.log
	if err := cmd.Start(); err != nil {
		b.tb.Fatal(err)
	}
	b.process = servers.Watch(cmd, nil)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	Until(ctx, b.tb, "the broker at "+b.URL+" is ready", func() bool {
		answer, err := http.Get(b.URL + "/health/ready")
		if err != nil {
			return false
		}
		answer.Body.Close()
		return answer.StatusCode == http.StatusOK
	})
}

// Kill ends a broker without a chance to clean up, as a disaster does.
func (b *Broker) Kill() { b.end(syscall.SIGKILL) }

func (b *Broker) end(signal os.Signal) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.process == nil {
		return
	}
	_ = b.process.Stop(signal, 30*time.Second)
	b.process = nil
	if b.tb.Failed() {
		b.tb.Logf("the broker at %s wrote:\n%s", b.URL, b.log.String())
	}
}

// env gives the broker and its commands a home of their own, in which the commands find the broker's key.
func (b *Broker) env() []string { return append(os.Environ(), "XDG_STATE_HOME="+b.home) }

// Token returns what the broker has written into its data directory.
func (b *Broker) Token() string {
	b.tb.Helper()
	text, err := os.ReadFile(filepath.Join(b.Dir, "token"))
	if err != nil {
		b.tb.Fatal(err)
	}
	return strings.TrimSpace(string(text))
}

// Client speaks to the broker.
func (b *Broker) Client() *client.Client {
	b.tb.Helper()
	c, err := client.New(b.URL, client.Options{Token: b.Token()})
	if err != nil {
		b.tb.Fatal(err)
	}
	return c
}

// Hawser runs a command against the broker, and answers its output.
func (b *Broker) Hawser(args ...string) string {
	b.tb.Helper()
	cmd := exec.Command(Binary(b.tb), append(args, "--url", b.URL)...)
	cmd.Env = b.env()
	out, err := cmd.CombinedOutput()
	if err != nil {
		b.tb.Fatalf("hawser %v: %v: %s", args, err, out)
	}
	return string(out)
}

// Produce writes one record to a topic.
func (b *Broker) Produce(topic, record string) {
	b.tb.Helper()
	cmd := exec.Command(Binary(b.tb), "produce", topic, "--url", b.URL)
	cmd.Stdin = bytes.NewBufferString(record + "\n")
	if out, err := cmd.CombinedOutput(); err != nil {
		b.tb.Fatalf("produce to %s: %v: %s", topic, err, out)
	}
}

// Until looks again and again whether something is so, and fails the test if ctx ends before.
func Until(ctx context.Context, tb testing.TB, what string, so func() bool) {
	tb.Helper()
	for !so() {
		select {
		case <-ctx.Done():
			tb.Fatalf("not in time: %s", what)
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// Stop ends a broker as a service manager does.
func (b *Broker) Stop() { b.end(syscall.SIGTERM) }

// SetArgs changes the flags for the next Restart.
func (b *Broker) SetArgs(args ...string) { b.args = args }

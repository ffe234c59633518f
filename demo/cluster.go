package demo

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"sync"
	"syscall"
	"time"

	"github.com/hawserio/hawser/rest/client"
)

// cluster is one broker process.
type cluster struct {
	name  string
	dir   string
	kafka string // host:port
	http  string // host:port
	rest  *client.Client
	token string
	cmd   *exec.Cmd
	done  chan struct{} // closed when the process has ended
	lost  bool          // stopped by the demo
	log   *tail
}

var readyLine = regexp.MustCompile(`hawser ready kafka=(\S+) http=(\S+) cluster=(\S+)`)

// hawserName is the name of the process between two Kafkas.
const hawserName = "hawser"

const anyPort = "127.0.0.1:0"

// startTime limits the start of a broker. It allows for slow machines.
const startTime = 20 * time.Second

func startCluster(ctx context.Context, program, name, dir, kafka string, flags ...string) (*cluster, error) {
	c := &cluster{name: name, dir: filepath.Join(dir, name), token: rand.Text(), done: make(chan struct{}), log: &tail{ready: make(chan struct{})}}
	c.cmd = exec.Command(program, "serve", "--data", c.dir, "--kafka", kafka, "--http", anyPort,
		"--set", "hawser.cluster.name="+name, "--set", "group.initial.rebalance.delay.ms=0", "--set", "num.partitions=3")
	c.cmd.Args = append(c.cmd.Args, flags...)
	c.cmd.Env = append(os.Environ(), "HAWSER_TOKEN="+c.token)
	if name != hawserName { // the demo kills the others, which would leave their keys for the command line in the user's home
		state, _ := filepath.Abs(dir) // without it, they use the home
		c.cmd.Env = append(c.cmd.Env, "XDG_STATE_HOME="+state)
	}
	c.cmd.Stderr = c.log
	c.cmd.SysProcAttr = childAttributes()
	if err := c.cmd.Start(); err != nil {
		return nil, fmt.Errorf("start cluster %s: %w", name, err)
	}
	go func() {
		_ = c.cmd.Wait() // the log shows how it ended
		close(c.done)
	}()
	wait, cancel := context.WithTimeout(ctx, startTime)
	defer cancel()
	select {
	case <-c.log.ready:
	case <-c.done:
		return nil, fmt.Errorf("cluster %s stopped immediately: %s", name, c.log.text())
	case <-wait.Done():
		c.stop()
		return nil, fmt.Errorf("cluster %s was not ready within %v: %s", name, startTime, c.log.text())
	}
	found := readyLine.FindStringSubmatch(c.log.text())
	c.kafka, c.http = found[1], found[2]
	var err error
	c.rest, err = client.New("http://"+c.http, client.Options{ClusterID: found[3], Token: c.token})
	return c, err
}

// alive returns an error if the process has ended.
func (c *cluster) alive() error {
	select {
	case <-c.done:
		return fmt.Errorf("cluster %s has stopped: its process has ended", c.name)
	default:
		return nil
	}
}

// kill ends the process immediately, like a power failure.
func (c *cluster) kill() error {
	if err := c.alive(); err != nil {
		return err
	}
	if err := c.cmd.Process.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	<-c.done
	return nil
}

// stop asks the process to end, and kills it if it does not.
func (c *cluster) stop() {
	if c.alive() != nil {
		return
	}
	_ = c.cmd.Process.Signal(syscall.SIGTERM)
	select {
	case <-c.done:
	case <-time.After(10 * time.Second):
		_ = c.cmd.Process.Kill()
		<-c.done
	}
}

// tail keeps the end of a process's log, and reports when the broker is ready.
type tail struct {
	mu    sync.Mutex // guards kept and seen
	kept  []byte
	seen  bool
	ready chan struct{}
}

const tailMax = 64 << 10

var _ io.Writer = (*tail)(nil)

// Write implements io.Writer.
func (t *tail) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.kept = append(t.kept, p...)
	if !t.seen && readyLine.Match(t.kept) && bytes.HasSuffix(t.kept, []byte("\n")) {
		t.seen = true
		close(t.ready)
	}
	if t.seen && len(t.kept) > tailMax {
		t.kept = bytes.Clone(t.kept[len(t.kept)-tailMax/2:])
	}
	return len(p), nil
}

func (t *tail) text() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return string(bytes.TrimSpace(t.kept))
}

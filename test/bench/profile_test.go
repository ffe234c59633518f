//go:build bench

package bench

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
)

// profileFor is how long, in seconds, the processor is looked at.
const profileFor = 4

const profilesOn = "hawser.http.profiles.enable=true"

// profileAfter takes a profile after a while if HAWSER_BENCH_PROFILES is set. The result waits for it.
func (h *hawser) profileAfter(t *testing.T, delay time.Duration, name string) (wait func()) {
	var taking sync.WaitGroup
	if dir := os.Getenv("HAWSER_BENCH_PROFILES"); dir != "" {
		taking.Go(func() {
			backoff.Sleep(t.Context(), delay)
			h.profile(t, filepath.Join(dir, name))
		})
	}
	return taking.Wait
}

// TestProfile says where hawser's CPU time goes while it mirrors and while it serves producers, as profiles and as
// pictures of them (which need graphviz) in the folder HAWSER_BENCH_PROFILES. Without that it is skipped.
func TestProfile(t *testing.T) {
	dir := os.Getenv("HAWSER_BENCH_PROFILES")
	if dir == "" {
		t.Skip("HAWSER_BENCH_PROFILES names no folder for profiles")
	}
	t.Run("mirror", func(t *testing.T) {
		source := startKafka(t, "source")
		fill(t, source, int64(envInt(t, "HAWSER_BENCH_MB", 6144))<<20)
		h := startHawser(t, source.bootstrap, profilesOn)
		defer h.remove()
		h.mirror(t, bulkTopic)
		h.profile(t, filepath.Join(dir, "mirror"))
	})
	t.Run("produce", func(t *testing.T) {
		h := startHawser(t, "", profilesOn)
		defer h.remove()
		done := make(chan struct{})
		go func() {
			defer close(done)
			h.profile(t, filepath.Join(dir, "produce"))
		}()
		for i := 0; ; i++ {
			select {
			case <-done:
				return
			default:
				serve(t, broker{"hawser", h.client, h.kafka, h.pid(), nil}, shape{1 << 10, 100}, 64<<10, fmt.Sprint("profiled-", i))
			}
		}
	})
}

// profile writes where the CPU time went in the next seconds to file.pprof, and the picture to file.svg.
func (h *hawser) profile(t *testing.T, file string) {
	t.Helper()
	at, err := url.Parse(h.cluster)
	if err != nil {
		t.Error(err)
		return
	}
	rs, err := http.Get(fmt.Sprintf("http://%s/debug/pprof/profile?seconds=%d", at.Host, envInt(t, "HAWSER_BENCH_PROFILE_SECONDS", profileFor)))
	if err != nil {
		t.Error(err)
		return
	}
	defer rs.Body.Close()
	raw, err := io.ReadAll(io.LimitReader(rs.Body, 64<<20))
	if err != nil || rs.StatusCode != http.StatusOK {
		t.Errorf("profile: %s %v %.200s", rs.Status, err, raw)
		return
	}
	if err := os.WriteFile(file+".pprof", raw, 0o644); err != nil {
		t.Error(err)
		return
	}
	if _, err := exec.LookPath("dot"); err != nil {
		t.Log("no picture of the profile, because graphviz is not installed")
		return
	}
	// Not pprof's own picture, which has a script of somebody else's in it.
	for _, step := range [][]string{
		{"go", "tool", "pprof", "-dot", "-nodecount=45", "-output", file + ".dot", file + ".pprof"},
		{"dot", "-Tsvg", "-o", file + ".svg", file + ".dot"},
	} {
		draw := exec.CommandContext(t.Context(), step[0], step[1:]...)
		draw.WaitDelay = time.Second
		if out, err := draw.CombinedOutput(); err != nil {
			t.Errorf("draw the profile: %v\n%s", err, out)
			return
		}
	}
}

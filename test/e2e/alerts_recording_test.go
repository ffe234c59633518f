//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"regexp"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
)

// scrapeInterval is the usual one of Prometheus.
const scrapeInterval = 15 * time.Second

// metricsRecording scrapes the brokers of a hawser as Prometheus does, so that the shipped alert rules can be evaluated over a real story.
type metricsRecording struct {
	t     *testing.T
	urls  []string
	every time.Duration
	stop  func()

	mu      sync.Mutex // guards scrapes
	scrapes []map[string]float64
}

func recordMetrics(t *testing.T, h *Hawser, every time.Duration) *metricsRecording {
	r := &metricsRecording{t: t, every: every}
	for _, b := range h.brokers() {
		r.urls = append(r.urls, b.HTTP+"/metrics")
	}
	ctx, cancel := context.WithCancel(t.Context())
	var scraping sync.WaitGroup
	scraping.Go(func() {
		for backoff.Sleep(ctx, every) {
			r.scrape()
		}
	})
	r.stop = func() {
		cancel()
		scraping.Wait()
	}
	t.Cleanup(r.stop)
	return r
}

// scrape adds a scrape, and returns all so far.
func (r *metricsRecording) scrape() []map[string]float64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.scrapes = append(r.scrapes, scrapeAll(r.urls))
	return r.scrapes
}

// alerts lists those that have fired so far, or that fire if the present state lasts. Each has a line, as testdata/alerts prints it.
func (r *metricsRecording) alerts() string { return firingAlerts(r.t, r.scrape(), r.every) }

// firingAlerts lists the shipped alerts that fire over scrapes, if the last state lasts.
func firingAlerts(t *testing.T, scrapes []map[string]float64, every time.Duration) string {
	text, err := json.Marshal(scrapes)
	fatal(t, err)
	cmd := exec.CommandContext(t.Context(), "go", "run", ".", "../../../../deploy/prometheus/alerts.yml", saved(t, t.TempDir(), "scrapes", string(text)),
		every.String())
	cmd.Dir = "testdata/alerts"
	cmd.Stderr = t.Output() // on a new machine, Go lists its downloads there
	out, err := cmd.Output()
	t.Logf("over %d scrapes, these alerts fire:\n%s", len(scrapes), out)
	fatal(t, err)
	return string(out)
}

var scrapedSample = regexp.MustCompile(`(?m)^((?:hawser|process)_\w+)(?:\{(.*)\})? (-?\d\S*)$`)

func scrapeAll(urls []string) map[string]float64 {
	values := map[string]float64{}
	client := http.Client{Timeout: 10 * time.Second}
	for n, url := range urls {
		up := fmt.Sprintf(`up{target="%d"}`, n)
		values[up] = 0
		rs, err := client.Get(url)
		if err != nil {
			continue
		}
		text, _ := io.ReadAll(rs.Body)
		rs.Body.Close()
		values[up] = 1
		for _, found := range scrapedSample.FindAllStringSubmatch(string(text), -1) {
			values[fmt.Sprintf(`%s{target="%d",%s}`, found[1], n, found[2])], _ = strconv.ParseFloat(found[3], 64)
		}
	}
	return values
}

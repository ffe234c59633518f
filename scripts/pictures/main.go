// Command pictures makes docs/img: the console with a standby between two Kafkas, and the plot of lag and RPO while a source dies.
// It runs bin/hawser and Debian's Chromium. With a URL it only takes a picture of that page.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/browser"
)

func main() {
	dir := flag.String("dir", "docs/img", "where the pictures go")
	withPlot := flag.Bool("plot", true, "also draw the plot, which takes two minutes")
	url := flag.String("url", "", "take a picture of this page only")
	out := flag.String("out", "page.png", "its file")
	script := flag.String("script", "", "what to run in the page before")
	wait := flag.Duration("wait", 5*time.Second, "how long to let the page live before")
	dark := flag.Bool("dark", false, "as to a reader who wants dark pages")
	width, height := flag.Int("width", 1240, "in pixels"), flag.Int("height", 1000, "in pixels")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	var err error
	if *url != "" {
		err = shoot(ctx, *url, *out, sight{*script, *wait, *width, *height, *dark})
	} else {
		err = photographStandby(ctx, filepath.Join(*dir, "console.png"))
	}
	if err == nil && *url == "" && *withPlot {
		err = plotLoss(ctx, *dir)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "make pictures:", err)
		os.Exit(1)
	}
}

// sight is how a page is looked at.
type sight struct {
	script        string
	wait          time.Duration
	width, height int
	dark          bool
}

func shoot(ctx context.Context, url, file string, s sight) error {
	p, err := browser.Open(ctx, url, s.width, s.height)
	if err != nil {
		return err
	}
	defer p.Close()
	if s.dark {
		if err := p.Prefer("dark"); err != nil {
			return err
		}
	}
	if !backoff.Sleep(ctx, s.wait) {
		return ctx.Err()
	}
	if s.script != "" {
		if err := p.Run(s.script); err != nil {
			return err
		}
		if !backoff.Sleep(ctx, time.Second) {
			return ctx.Err()
		}
	}
	return p.Picture(file, s.width, s.height)
}

const (
	sourceKafka, sourceHTTP = "127.0.0.1:21092", "127.0.0.1:21090"
	mirrorKafka, mirrorHTTP = "127.0.0.1:22092", "127.0.0.1:22090"
	plotted                 = 95 * time.Second
	killAfter               = 65 * time.Second
	program                 = "bin/hawser"
)

// plotLoss runs two clusters, and kills the source.
func plotLoss(ctx context.Context, dir string) error {
	data, err := os.MkdirTemp("", "hawser-pictures-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(data) }()
	source, err := serve(ctx, data, "prod-eu-1", sourceKafka, sourceHTTP)
	if err != nil {
		return err
	}
	defer end(source)
	mirror, err := serve(ctx, data, "dr-eu-2", mirrorKafka, mirrorHTTP)
	if err != nil {
		return err
	}
	defer end(mirror)
	if err := prepare(ctx); err != nil {
		return err
	}
	traffic, quiet := context.WithCancel(ctx)
	var writing sync.WaitGroup
	writing.Go(func() { write(traffic) })
	defer writing.Wait()
	defer quiet()
	samples, err := watch(ctx, killAfter, 0)
	if err != nil {
		return err
	}
	quiet()
	if err := source.Process.Kill(); err != nil {
		return err
	}
	killed := samples[len(samples)-1].at
	after, err := watch(ctx, plotted-killAfter, killed)
	if err != nil {
		return err
	}
	return writePlot(filepath.Join(dir, "lag.svg"), append(samples, after...), killed)
}

func serve(ctx context.Context, data, id, kafka, http string) (*exec.Cmd, error) {
	cmd := exec.CommandContext(ctx, program, "serve", "--data", filepath.Join(data, id), "--kafka", kafka, "--http", http, "--cluster-id", id,
		"--set", "hawser.cluster.name="+id)
	cmd.Env = append(os.Environ(), "XDG_STATE_HOME="+data) // so it leaves no key in the home
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start a broker ('make build' makes it): %w", err)
	}
	for range 100 {
		if _, err := get("http://" + http + "/health/ready"); err == nil {
			return cmd, nil
		}
		if !backoff.Sleep(ctx, 100*time.Millisecond) {
			break
		}
	}
	end(cmd)
	return nil, fmt.Errorf("the broker at %s does not become ready", http)
}

func end(cmd *exec.Cmd) {
	_ = cmd.Process.Kill()
	_ = cmd.Wait()
}

// hawser runs a command line against the REST API.
func hawser(ctx context.Context, http string, in io.Reader, args ...string) error {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = append(os.Environ(), "HAWSER_REST_URL=http://"+http)
	cmd.Stdin = in
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("hawser %s: %w: %s", strings.Join(args, " "), err, out)
	}
	return nil
}

var topics = []string{"orders", "payments", "clicks", "users", "audit"}

func prepare(ctx context.Context) error {
	var errs []error
	for _, topic := range topics {
		errs = append(errs, hawser(ctx, sourceHTTP, nil, "topic", "create", topic, "--partitions", "4"))
	}
	errs = append(errs, hawser(ctx, mirrorHTTP, nil, "link", "create", "prod", "--source-bootstrap-server", sourceKafka, "--protect",
		"--config", "link.max.bytes.per.second=700000,metadata.max.age.ms=1000"), awaitRPO(ctx))
	return errors.Join(errs...)
}

// awaitRPO waits until every partition of the mirror topics has caught up once, so that each RPO is known.
func awaitRPO(ctx context.Context) error {
	for range 300 {
		list, err := get("http://" + mirrorHTTP + "/kafka/v3/clusters/dr-eu-2/links/-/mirrors")
		if err != nil {
			return err
		}
		if strings.Count(list, `"rpo_ms"`) == 4*len(topics) {
			return nil
		}
		if !backoff.Sleep(ctx, 100*time.Millisecond) {
			return ctx.Err()
		}
	}
	return errors.New("the mirror topics do not catch up")
}

// write fills the source until ctx ends: now and then faster than the link may fetch.
func write(ctx context.Context) {
	for n := 0; ctx.Err() == nil; n++ {
		orders := 300
		if n%25 < 6 {
			orders = 25000
		}
		for topic, records := range map[string]int{"orders": orders, "clicks": 40, "payments": 10} {
			var b strings.Builder
			for i := range records {
				fmt.Fprintf(&b, `%d {"order":"4711","amount":129.90,"currency":"EUR","customer":"c-88213"}`+"\n", i)
			}
			_ = hawser(ctx, sourceHTTP, strings.NewReader(b.String()), "produce", topic, "--bootstrap-server", sourceKafka) // the source is killed in the end
		}
		backoff.Sleep(ctx, 800*time.Millisecond)
	}
}

var (
	lagLine = regexp.MustCompile(`(?m)^hawser_mirror_lag_records\{.*topic="orders"\} (\S+)`)
	rpoLine = regexp.MustCompile(`(?m)^hawser_mirror_rpo_seconds\{.*topic="orders"\} (\S+)`)
)

// watch samples the mirror of orders for a while; from is the time of its first sample.
func watch(ctx context.Context, d time.Duration, from float64) ([]sample, error) {
	var samples []sample
	for start := time.Now(); time.Since(start) < d; {
		page, err := get("http://" + mirrorHTTP + "/metrics")
		if err != nil {
			return nil, err
		}
		s := sample{at: from + time.Since(start).Seconds()}
		known := lagLine.FindAllStringSubmatch(page, -1)
		if len(known) == 0 {
			s.lag = math.NaN() // the source is silent
		}
		for _, found := range known {
			v, _ := strconv.ParseFloat(found[1], 64)
			s.lag += v
		}
		for _, found := range rpoLine.FindAllStringSubmatch(page, -1) {
			if v, _ := strconv.ParseFloat(found[1], 64); v < 1e6 { // infinite before the first contact
				s.rpo = max(s.rpo, v)
			}
		}
		samples = append(samples, s)
		if !backoff.Sleep(ctx, 250*time.Millisecond) {
			return nil, ctx.Err()
		}
	}
	return samples, nil
}

func get(url string) (string, error) {
	client := http.Client{Timeout: 5 * time.Second}
	rs, err := client.Get(url)
	if err != nil {
		return "", err
	}
	defer rs.Body.Close()
	raw, err := io.ReadAll(io.LimitReader(rs.Body, 64<<20))
	if err == nil && rs.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", url, rs.Status)
	}
	return string(raw), err
}

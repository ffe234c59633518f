package trend_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/trend"
)

var noon = time.Date(2026, 6, 1, 12, 0, 0, 0, time.UTC)

func open(t *testing.T) (*trend.Ring, string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "trends.ring")
	r, err := trend.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Close() })
	return r, path
}

func lag(name string, lag int64) trend.Entry {
	e := trend.Entry{Object: trend.Object{Kind: trend.Mirror, Link: "east", Name: name}, Values: trend.None}
	e.Lag = lag
	return e
}

func add(t *testing.T, r *trend.Ring, at time.Time, entries ...trend.Entry) {
	t.Helper()
	if err := r.Add(trend.Sample{At: at, Entries: entries}); err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, r *trend.Ring, now time.Time) []trend.Sample {
	t.Helper()
	samples, err := r.Read(now)
	if err != nil {
		t.Fatal(err)
	}
	return samples
}

// TestRing_KeepsADayInAFixedSize writes three days.
func TestRing_KeepsADayInAFixedSize(t *testing.T) {
	r, path := open(t)
	minutes := 3 * int(trend.Keep/trend.Every)
	for i := range minutes {
		add(t, r, noon.Add(time.Duration(i)*time.Minute), lag("orders", int64(i)))
	}
	last := noon.Add(time.Duration(minutes-1) * time.Minute)
	samples := read(t, r, last)
	if len(samples) != 1440 || !samples[1439].At.Equal(last) || samples[0].Entries[0].Lag != int64(minutes-1440) {
		t.Fatalf("%d samples, from %v", len(samples), samples[0])
	}
	if info, err := os.Stat(path); err != nil || info.Size() != 1440*4096 {
		t.Errorf("the file has %d bytes, %v", info.Size(), err)
	}
	if later := read(t, r, last.Add(23*time.Hour)); len(later) != 60 {
		t.Errorf("23 hours later there are %d samples", len(later))
	}
}

// TestRing_LeavesOutALongName uses a group ID, which can have 32767 bytes.
func TestRing_LeavesOutALongName(t *testing.T) {
	r, _ := open(t)
	add(t, r, noon, lag(strings.Repeat("g", 601), 1), lag(strings.Repeat("g", 600), 2))
	if samples := read(t, r, noon); len(samples) != 1 || len(samples[0].Entries) != 1 || samples[0].Entries[0].Lag != 2 {
		t.Errorf("got %+v", samples)
	}
}

// TestRing_SurvivesDamage opens a file with a damaged slot and an incomplete last one.
func TestRing_SurvivesDamage(t *testing.T) {
	r, path := open(t)
	for i := range 3 {
		add(t, r, noon.Add(time.Duration(i)*time.Minute), lag("orders", 7))
	}
	raw, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	slot := len(raw) - 3*4096
	raw[slot+20] ^= 1
	if err := os.WriteFile(path, raw[:len(raw)-4090], 0o600); err != nil {
		t.Fatal(err)
	}
	samples := read(t, r, noon.Add(time.Hour))
	if len(samples) != 1 || !samples[0].At.Equal(noon.Add(time.Minute)) || samples[0].Entries[0].Name != "orders" {
		t.Errorf("the samples are %v", samples)
	}
}

// TestRing_LeavesOutWhatDoesNotFit writes names of the maximum length.
func TestRing_LeavesOutWhatDoesNotFit(t *testing.T) {
	r, _ := open(t)
	var many []trend.Entry
	for i := range 70 {
		many = append(many, lag(fmt.Sprintf("%02d%s", i, strings.Repeat("x", 247)), 1))
	}
	add(t, r, noon, many...)
	samples := read(t, r, noon)
	if len(samples) != 1 || len(samples[0].Entries) != 15 || !strings.HasPrefix(samples[0].Entries[0].Name, "00") {
		t.Errorf("the samples are %v", samples)
	}
}

func TestDraw_ShowsUnknownAsAGap(t *testing.T) {
	rates := trend.Entry{Object: trend.Object{Kind: trend.Broker}, Values: trend.None}
	samples := []trend.Sample{}
	for i, lags := range []int64{4, 9, trend.Unknown, 0} {
		rates.Produced = int64(i) * 100
		samples = append(samples, trend.Sample{At: noon.Add(time.Duration(i) * time.Minute), Entries: []trend.Entry{lag("orders", lags), rates}})
	}
	now := noon.Add(4*time.Minute + time.Second)
	g := trend.Draw(samples, now, 5*time.Minute)
	if !g.Start.Equal(noon) || g.Interval != time.Minute || len(g.Series) != 2 {
		t.Fatalf("%v", g)
	}
	var got []int64
	for _, point := range g.Series[0].Points {
		got = append(got, point.Lag)
	}
	if fmt.Sprint(got) != "[4 9 -1 0 -1]" {
		t.Errorf("the lags are %v", got)
	}
	day := trend.Draw(samples, now, trend.Keep)
	if len(day.Series[0].Points) != 288 || day.Interval != 5*time.Minute {
		t.Fatalf("a day has %d points of %v", len(day.Series[0].Points), day.Interval)
	}
	if last := day.Series[0].Points[287]; last.Lag != 9 || last.RPO != trend.Unknown {
		t.Errorf("the last point is %v", last)
	}
	if last := day.Series[1].Points[287]; last.Produced != 150 {
		t.Errorf("the mean rate is %d", last.Produced)
	}
}

// TestWorst_KeepsAnObjectForAWhile has 10,000 topics. One of them had a problem.
func TestWorst_KeepsAnObjectForAWhile(t *testing.T) {
	w := trend.Worst{Most: 3}
	all := make([]trend.Entry, 10_000)
	for i := range all {
		all[i] = lag(fmt.Sprintf("topic-%05d", i), 0)
	}
	chosen := func() string {
		var names []string
		for _, e := range w.Choose(all) {
			names = append(names, e.Name)
		}
		return strings.Join(names, " ")
	}
	all[5000].RPO, all[6000].Lag = 60_000, 500
	if got := chosen(); got != "topic-05000 topic-06000 topic-00000" {
		t.Errorf("the worst are %s", got)
	}
	all[5000].RPO = 0
	all[7000].Lag = 100
	for range 60 {
		w.Choose(all)
	}
	if got := chosen(); got != "topic-05000 topic-06000 topic-07000" {
		t.Errorf("after an hour the worst are %s", got)
	}
}

func TestMix_TakesFromEachList(t *testing.T) {
	got := ""
	for _, e := range trend.Mix([]trend.Entry{lag("a1", 0), lag("a2", 0), lag("a3", 0)}, nil, []trend.Entry{lag("b1", 0)}) {
		got += e.Name
	}
	if got != "a1b1a2a3" {
		t.Error(got)
	}
}

package gapplan

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestShort(t *testing.T) {
	for name, c := range map[string]struct {
		Partition
		want int64
	}{
		"an idle partition":            {Partition{}, 100},
		"a slow one":                   {Partition{Lag: 7, PeakRate: 2}, 107},
		"a busy one":                   {Partition{PeakRate: 17_000}, 680_000},
		"a measured lag":               {Partition{Lag: 8802, Behind: time.Hour, PeakRate: 50}, 10_802},
		"an estimated lag":             {Partition{Lag: Unknown, Behind: time.Minute, PeakRate: 50}, 5000},
		"a lag from a minute ago":      {Partition{Lag: 7, Unheard: time.Minute, PeakRate: 50}, 5007},
		"a lag from a moment ago":      {Partition{Lag: 7, Unheard: time.Second, PeakRate: 50}, 2007},
		"nothing is known":             {Partition{Lag: Unknown}, 100},
		"a source with an absurd end":  {Partition{Lag: 1<<63 - 1}, 100_000_000},
		"a source with an absurd rate": {Partition{PeakRate: 1e30}, 100_000_000},
	} {
		if got := Short(c.Partition); got != c.want {
			t.Errorf("%s gets %d offsets, and not %d", name, got, c.want)
		}
	}
}

func topic(name string, retentionBytes int64, lags ...int64) Topic {
	t := Topic{Name: name, RetentionBytes: retentionBytes}
	for _, lag := range lags {
		t.Partitions = append(t.Partitions, Partition{Lag: lag})
	}
	return t
}

func typed(size int64) Rule { return Rule{Size: &size, IsTyped: true} }

func TestPlan(t *testing.T) {
	table := topic("t", 10, 5)
	table.Exemption = Changelog
	wide := topic("t", -1, make([]int64, 20)...)
	huge := topic("t", -1, append(slices.Repeat([]int64{90_000_000}, 20), 0)...)
	for name, c := range map[string]struct {
		rule  Rule
		topic Topic
		want  Gap
	}{
		"each partition has its own":    {Rule{}, topic("t", -1, 900, 0), Gap{Sizes: []int64{1000, 100}}},
		"a config wins":                 {Rule{Size: new(int64(50))}, topic("t", -1, 900, 0), Gap{Sizes: []int64{50, 50}, IsBelowLag: true}},
		"also if it is 0":               {Rule{Size: new(int64)}, topic("t", -1, 0), Gap{Sizes: []int64{0}}},
		"an exempt topic has no limit":  {typed(1000), table, Gap{Exemption: Changelog, Sizes: []int64{0}, IsBelowLag: true}},
		"a computed gap takes a tenth":  {Rule{}, topic("t", 780_000, 5000, 0), Gap{Sizes: []int64{1000, 100}, IsShortened: true, IsBelowLag: true}},
		"so does a configured one":      {Rule{Size: new(int64(100_000))}, topic("t", 780_000, 0), Gap{Sizes: []int64{1000}, IsShortened: true}},
		"a topic that keeps nothing":    {Rule{}, topic("t", 0, 0), Gap{Sizes: []int64{0}, IsShortened: true}},
		"a typed gap may take more":     {typed(9999), topic("t", 780_000, 0), Gap{Sizes: []int64{9999}, Crowds: true}},
		"a configured total is cut":     {Rule{Size: new(int64(100_000_000))}, wide, Gap{Sizes: slices.Repeat([]int64{50_000_000}, 20), IsShortened: true}},
		"the total spares a small one":  {Rule{}, huge, Gap{Sizes: append(slices.Repeat([]int64{49_999_995}, 20), 100), IsShortened: true, IsBelowLag: true}},
		"an unknown lag is not above 0": {Rule{Size: new(int64)}, topic("t", -1, Unknown), Gap{Sizes: []int64{0}}},
	} {
		c.want.Topic = "t"
		if got, err := Plan(c.rule, []Topic{c.topic}); err != nil || !reflect.DeepEqual(got, Gaps{c.want}) {
			t.Errorf("%s: got %+v and %v, want %+v", name, got, err, c.want)
		}
	}
}

func TestARefusalNamesTheLargestGapThatFits(t *testing.T) {
	twelve := topic("wide", -1, make([]int64, 12)...)
	for _, c := range []struct {
		size, fits int64
		topics     []Topic
		says       string
	}{
		{100_000, 64_102, []Topic{topic("roomy", 6_000_000, 0), topic("orders", 5_000_000, 0)}, "topic 'orders', whose retention.bytes is 5000000. The largest gap that fits is 64102."},
		{100_000_000, 83_333_333, []Topic{twelve}, "1200000000 transaction markers on the target, and the maximum is 1000000000. The largest gap that fits is 83333333."},
		{100_000_000, 9999, []Topic{twelve, topic("small", 780_000, 0)}, "topic 'small'"},
	} {
		if _, err := Plan(typed(c.size), c.topics); err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("a gap of %d: got %v, want %q", c.size, err, c.says)
		}
		if gaps, err := Plan(typed(c.fits), c.topics); err != nil || gaps.Largest() != c.fits {
			t.Errorf("a gap of %d becomes %d: %v", c.fits, gaps.Largest(), err)
		}
		if _, err := Plan(typed(c.fits+1), c.topics); err == nil {
			t.Errorf("a gap of %d fits too", c.fits+1)
		}
	}
}

package cli

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"time"
)

const (
	barWidth = 20
	// rateWindow is the period for the displayed rate. With a shorter one, the rate jumps. With a longer one, the remaining time is
	// wrong.
	rateWindow = 5 * time.Second
)

// bar shows the progress of a mirror topic.
type bar struct {
	out      io.Writer
	terminal bool
	drawn    bool
	last     string
	looks    []look // during the last rateWindow, the oldest first
}

// look is how much was fetched at one time.
type look struct {
	at      time.Time
	fetched int64
}

func newBar(out io.Writer) *bar { return &bar{out: out, terminal: isTerminal(out)} }

// rate returns the records per second, or 0 if it is not known yet.
func (b *bar) rate(fetched int64, now time.Time) float64 {
	b.looks = append(b.looks, look{now, fetched})
	for len(b.looks) > 2 && now.Sub(b.looks[1].at) >= rateWindow {
		b.looks = b.looks[1:]
	}
	first := b.looks[0]
	took := now.Sub(first.at).Seconds()
	if took <= 0 || fetched <= first.fetched {
		return 0
	}
	return float64(fetched-first.fetched) / took
}

func (b *bar) show(p progress, now time.Time) {
	rate := b.rate(p.fetched, now)
	line := fmt.Sprintf("%s: %s", p.topic, p.status)
	total := p.fetched + p.lag
	switch {
	case b.terminal && total > 0:
		line = fmt.Sprintf("%s %s, lag %d", filled(p.fetched, total), line, p.lag)
	case total > 0:
		line += fmt.Sprintf(", lag %d (%d %%)", p.lag, p.fetched*100/total)
	}
	b.draw(line + pace(rate, p.lag))
}

// showCount shows a line that counts records. Only a terminal gets the bar and the remaining time.
func (b *bar) showCount(line string, done, all int64) {
	if b.terminal {
		line = filled(done, all) + " " + line + pace(b.rate(done, time.Now()), all-done)
	}
	b.draw(line)
}

func filled(done, all int64) string {
	done = min(max(done, 0), all)
	n := int(done * barWidth / all)
	return fmt.Sprintf("[%s%s] %d %%", strings.Repeat("#", n), strings.Repeat("-", barWidth-n), done*100/all)
}

func (b *bar) draw(line string) {
	line = clean(line)
	if b.terminal { // a line that wraps could not be replaced
		width, _ := terminalSize(b.out)
		line = fit(line, width)
	}
	switch {
	case b.terminal:
		fmt.Fprintf(b.out, "\r\x1b[K%s", line)
		b.drawn = true
	case line != b.last:
		fmt.Fprintln(b.out, line)
	}
	b.last = line
}

// pace returns a rate and the remaining time. It is empty if they are unknown.
func pace(rate float64, left int64) string {
	if rate <= 0 || left == 0 {
		return ""
	}
	wait := time.Duration(float64(left) / rate * float64(time.Second)).Round(time.Second)
	return fmt.Sprintf(", %.0f records/s, %s left", rate, max(wait, time.Second))
}

// end finishes the line of the bar. It can be called repeatedly.
func (b *bar) end() {
	if b.drawn {
		fmt.Fprintln(b.out)
		b.drawn = false
	}
}

// topicsBar shows on a terminal how far the work on several topics is. Each topic has the same weight, because their sizes are unknown at first.
type topicsBar struct {
	*bar
	mu     sync.Mutex // guards the bar and shares
	shares []int64    // how much of each topic is done, from 0 to wholeShare
}

const wholeShare = 1000

func newTopicsBar(out io.Writer, topics int) *topicsBar {
	return &topicsBar{bar: newBar(out), shares: make([]int64, topics)}
}

func (b *topicsBar) advance(topic int, done, all int64) {
	if !b.terminal {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.shares[topic] = int64(float64(done) / float64(all) * wholeShare)
	var sum, finished int64
	for _, share := range b.shares {
		sum, finished = sum+share, finished+share/wholeShare
	}
	b.draw(fmt.Sprintf("%s %d of %d topics", filled(sum, wholeShare*int64(len(b.shares))), finished, len(b.shares)))
}

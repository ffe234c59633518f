package cli

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

const (
	// topMost is how many mirror topics are shown if the output is not a terminal.
	topMost = 40
	// topAround is the number of lines around the mirror topics: two above, two for the titles, two below.
	topAround = 6
	// rpoStepMs is the difference in RPO that moves a mirror topic above another one.
	rpoStepMs = 10_000
)

func (a *app) mirrorTop() *cobra.Command {
	var link string
	var every time.Duration
	var rounds int
	cmd := &cobra.Command{
		Use: "top", Short: "Show mirror topics live, with the most lag first", Args: noArgs,
		Long: "Show mirror topics live, with RPO, fetch rate and estimated time to catch up. Topics with the most lag are first.\n" +
			"Press Ctrl-C to exit. If the output is not a terminal, the screens are printed one after another.",
	}
	cmd.Flags().StringVar(&link, "link", "", "show only mirror topics of this `link`")
	cmd.Flags().DurationVar(&every, "interval", 2*time.Second, "time between updates")
	cmd.Flags().IntVar(&rounds, "iterations", 0, "exit after this many updates (default: no limit)")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if every < 100*time.Millisecond {
			return errors.New("--interval is too short. Use 100ms or more")
		}
		if a.format != "human" {
			return errors.New("'hawser mirror top' supports only human output. In scripts, use 'hawser mirror list -o json'")
		}
		c, err := a.client(cmd.Context())
		if err != nil {
			return err
		}
		top := &topView{app: a, client: c, link: cmp.Or(link, client.AnyLink), meters: map[string]*bar{}}
		return top.run(cmd.Context(), every, rounds)
	}
	return cmd
}

// topView is one run of `mirror top`.
type topView struct {
	app    *app
	client *client.Client
	link   string
	meters map[string]*bar // by link and topic, only for their rates
}

func (t *topView) run(ctx context.Context, every time.Duration, rounds int) error {
	for n := 1; ; n++ {
		mirrors, err := t.client.Mirrors(ctx, t.link, "")
		if errors.Is(err, context.Canceled) && n > 1 {
			return nil
		}
		if err != nil {
			return err
		}
		if err := t.draw(mirrors, time.Now()); err != nil {
			return err
		}
		if n == rounds {
			return nil
		}
		if !backoff.Sleep(ctx, every) {
			return nil // Ctrl-C is the normal way to stop it
		}
	}
}

type topRow struct {
	// Long names come last, so that a narrow terminal cuts them and not the numbers.
	Lag    lagSum `human:"Lag"`
	RPO    string `human:"RPO"`
	Rate   string `human:"Records/s"`
	Left   string `human:"Time Left"`
	Status string `human:"Status"`
	Topic  string `human:"Mirror Topic"`
	Link   string `human:"Link"`
	Error  string `human:"Error"`

	caughtUp int64 // Unix ms, or 0 for never
}

// secondsUp is the last time without lag, in seconds, so that topics without lag keep their order.
func (r topRow) secondsUp() int64 {
	if r.RPO == "" {
		return math.MaxInt64
	}
	return r.caughtUp / rpoStepMs
}

// draw prints one screen. A terminal shows it in place of the last one, with the lines cut to its width.
func (t *topView) draw(mirrors []api.Mirror, now time.Time) error {
	var screen bytes.Buffer
	onto := *t.app
	onto.out = &screen
	terminal := isTerminal(t.app.out)
	width, height := terminalSize(t.app.out)
	most := topMost
	if terminal {
		most = max(1, height-topAround)
	}
	if err := t.screen(&onto, mirrors, now, most); err != nil {
		return err
	}
	text := screen.String()
	if terminal {
		lines := strings.Split(strings.TrimSuffix(text, "\n"), "\n")
		for i, line := range lines {
			lines[i] = fit(line, width) + "\x1b[K"
		}
		text = "\x1b[H" + strings.Join(lines, "\n") + "\n\x1b[J"
	}
	_, err := io.WriteString(t.app.out, text)
	return err
}

func (t *topView) screen(onto *app, mirrors []api.Mirror, now time.Time, most int) error {
	rows, counts, total := t.rows(mirrors, now)
	if err := onto.say("%s  %d mirror topics (%s), lag %s records\n", now.Format(time.TimeOnly), len(mirrors), counts, total); err != nil {
		return err
	}
	more := len(rows) - most
	if more > 0 {
		rows = rows[:most]
	}
	if err := printRows(onto, rows); err != nil || more <= 0 {
		return err
	}
	return onto.say("… and %d more", more)
}

// rows returns the mirror topics with the largest lag first, the number in each status, and the total lag.
func (t *topView) rows(mirrors []api.Mirror, now time.Time) (rows []topRow, counts string, total lagSum) {
	for _, m := range mirrors {
		p := progressOf(m)
		key := m.LinkName + "/" + m.MirrorTopicName
		if t.meters[key] == nil {
			t.meters[key] = &bar{}
		}
		row := topRow{Topic: m.MirrorTopicName, Link: m.LinkName, Status: m.MirrorStatus, Lag: p.behind, Error: shownError(m.MirrorTopicError)}
		row.RPO = rpoText(m.MirrorStatus, rpoOf(m.MirrorLags))
		if at := caughtUp(m); at != nil {
			row.caughtUp = *at
		}
		if rate := t.meters[key].rate(p.fetched, now); rate > 0 {
			row.Rate = fmt.Sprintf("%.0f", rate)
			if p.lag > 0 {
				row.Left = time.Duration(float64(p.lag) / rate * float64(time.Second)).Round(time.Second).String()
			}
		}
		if m.MirrorStatus == "STOPPED" { // its lag at that time is not a current lag
			row.RPO, row.Lag = "", lagSum{}
		}
		total = total.add(row.Lag)
		rows = append(rows, row)
	}
	slices.SortFunc(rows, func(a, b topRow) int {
		return cmp.Or(cmp.Compare(b.Lag.records, a.Lag.records), cmp.Compare(a.secondsUp(), b.secondsUp()), cmp.Compare(a.Topic, b.Topic),
			cmp.Compare(a.Link, b.Link))
	})
	return rows, countStates(mirrors), total
}

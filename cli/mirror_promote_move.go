package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

// The table of a promotion has the lag and the states of hawser's own copy, which say nothing to someone who moves topics to another Kafka.
// So at a terminal, such a promotion prints one line for each topic. Scripts still get the table.

// quietPolls is how long a topic may take before its reason is printed. A usual promotion waits 5 s for a quiet source.
const quietPolls = 20

// movesToTarget reports whether the topics of a link become writable on another Kafka. If that is unknown, the table is right too.
func movesToTarget(ctx context.Context, c *client.Client, link string) bool {
	mirrors, err := c.Mirrors(ctx, link, "")
	return err == nil && slices.ContainsFunc(mirrors, func(m api.Mirror) bool { return m.Target != nil || m.TargetLink != "" })
}

// tellPromotion prints the warnings of a promotion in a move, and then what has become of each topic.
func (a *app) tellPromotion(ctx context.Context, c *client.Client, link string, v verb, done []api.AlteredMirror, wait bool) error {
	var notes causes
	for _, topic := range done {
		noteResult(&notes, v, topic, false)
	}
	if err := notes.say(a); err != nil {
		return err
	}
	for _, topic := range done {
		var err error
		if failed(topic) {
			err = a.say("Topic %q was refused: %s", topic.MirrorTopicName, failure(topic))
		} else {
			err = a.tellMove(ctx, c, link, topic.MirrorTopicName, wait)
		}
		if err != nil {
			return err
		}
	}
	return failedTopics(done)
}

func (a *app) tellMove(ctx context.Context, c *client.Client, link, topic string, wait bool) error {
	told := ""
	for polls := 0; ; polls++ {
		m, err := c.Mirror(ctx, link, topic)
		switch {
		case err != nil:
			return fmt.Errorf("the promotion of %q was accepted, but its result could not be read: %w", topic, err)
		case m.MirrorStatus == "STOPPED":
			writeRepeats(a.err, []api.Mirror{m})
			return cmp.Or(offlineError(m), a.say("%s", stoppedLine(m)))
		case !wait:
			return a.say("Topic %q moves as soon as its producers have stopped. To see when, run 'hawser link status %s'.", topic, link)
		}
		if line := stopLine(m); polls >= quietPolls && line != told {
			fmt.Fprintln(a.err, clean(line))
			told = line
		}
		if !backoff.Sleep(ctx, pollEvery) {
			return fmt.Errorf("stopped waiting, but %q still moves as soon as its producers have stopped: %w", topic, context.Cause(ctx))
		}
	}
}

// stoppedLine says where a STOPPED topic accepts writes.
func stoppedLine(m api.Mirror) string {
	if m.TargetLink != "" {
		return fmt.Sprintf("Topic \"%s\" has moved. Start its producers on the target.", m.MirrorTopicName)
	}
	return fmt.Sprintf("Mirror topic \"%s\" is STOPPED now.", m.MirrorTopicName)
}

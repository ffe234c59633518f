package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

// changes reports whether a command continues after it was accepted, so that a script may want to wait for the end.
func (v verb) changes() bool { return v.name != "pause" && v.name != "resume" }

func (v verb) restores() bool { return v.name == "truncate-and-restore" }

func (v verb) reverses() bool { return strings.HasPrefix(v.name, "reverse-") }

func (v verb) waitHelp() string {
	if v.restores() {
		return "wait until the topics are mirrors of the other cluster again, and show what blocks them"
	}
	return "wait until the mirror topics are STOPPED, and show what blocks them"
}

// confirmTruncation asks a person for the number of records that a restore removes from topics that may be live. It returns nil if there are no
// such topics.
func (a *app) confirmTruncation(ctx context.Context, c *client.Client, link string, topics *api.AlterMirrorsRequest) (*int64, error) {
	planned, err := c.AlterMirrors(ctx, link, client.MirrorCommand{Verb: "truncate-and-restore"}, *topics, client.ValidateOnly)
	// The broker refuses a pattern's topics that may belong to another link, and would accept them by their names.
	if !slices.ContainsFunc(planned, refused) {
		keepToPlan(topics, planned)
	}
	planned = slices.DeleteFunc(planned, func(topic api.AlteredMirror) bool { return !topic.NeedsConfirmation || topic.MessagesTruncated == nil })
	if err != nil || len(planned) == 0 {
		return nil, err
	}
	var total int64
	for i, topic := range planned {
		total += *topic.MessagesTruncated
		if n := len(topic.Warnings); n > 0 && i < linesMost {
			fmt.Fprintln(a.err, "Warning:", clean(topic.Warnings[n-1].ErrorMessage))
		}
	}
	question := fmt.Sprintf("To remove %s from %s on this cluster, type that number of records: ", numbered(total, "record"), numbered(len(planned), "topic"))
	if !a.ask(ctx, question, strconv.FormatInt(total, 10)) {
		return nil, errors.New("nothing was changed")
	}
	return &total, nil
}

// waitDone waits until a command is complete. If a reversal or a restore ends in its original state, it has failed.
func (a *app) waitDone(ctx context.Context, c *client.Client, link string, v verb, topics []string) error {
	if !v.restores() && !v.reverses() {
		return a.waitStopped(ctx, c, link, topics)
	}
	for _, topic := range topics {
		for last := ""; ; {
			m, err := c.Mirror(ctx, link, topic)
			if err != nil {
				return err
			}
			if line := stopLine(m); line != last {
				fmt.Fprintln(a.err, clean(line))
				last = line
			}
			if done, err := v.ended(m); err != nil {
				return err
			} else if done {
				break
			}
			if !backoff.Sleep(ctx, pollEvery) {
				return fmt.Errorf("stopped waiting, but %s of %q continues: %w", v.use, topic, context.Cause(ctx))
			}
		}
	}
	return nil
}

// ended reports whether a reversal or a restore is complete. It returns an error if it was canceled.
func (v verb) ended(m api.Mirror) (bool, error) {
	if strings.HasPrefix(m.MirrorStatus, "PENDING_") {
		return false, nil
	}
	// A reversal makes a mirror a regular topic. A restore does the opposite.
	if stopped := m.MirrorStatus == "STOPPED"; stopped == v.reverses() && m.MirrorStatus != "FAILED" {
		return true, nil
	}
	why := ""
	if m.MirrorTopicErrorMessage != "" {
		why = ": " + strings.TrimSuffix(m.MirrorTopicErrorMessage, ".")
	}
	return false, fmt.Errorf("%s of %q failed. The topic is %s%s. For details, run 'hawser mirror describe %s'", v.use,
		m.MirrorTopicName, m.MirrorStatus, why, m.MirrorTopicName)
}

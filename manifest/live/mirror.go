package live

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/manifest"
	"github.com/hawserio/hawser/rest/client"
)

// lookAgain is the time between two looks at a mirror topic that is on its way.
const lookAgain = 250 * time.Millisecond

// PlanMirror reads a mirror topic and plans its next steps. While its whole link is failed over, no step makes it mirror again.
func PlanMirror(ctx context.Context, c *client.Client, want manifest.Mirror) ([]manifest.Step, error) {
	steps, impossible := planMirror(ctx, c, want)
	if want.Status == manifest.Stopped || len(steps) == 0 && impossible == nil {
		return steps, impossible
	}
	if failedOver, err := FailedOver(ctx, c, want.Link); failedOver || err != nil {
		return nil, err
	}
	return steps, impossible
}

func planMirror(ctx context.Context, c *client.Client, want manifest.Mirror) ([]manifest.Step, error) {
	have, err := Mirror(ctx, c, want.Link, want.Topic)
	if err != nil {
		return nil, err
	}
	if have != nil && have.Status != stopped {
		return manifest.PlanMirror(want, have, true)
	}
	topic, err := Topic(ctx, c, want.Topic)
	if err != nil {
		return nil, err
	}
	if have != nil && topic == nil && want.Status != manifest.Stopped {
		have = nil // it was stopped, and its topic deleted
	}
	if topic != nil { // it may be a mirror topic of another link
		mirrors, err := c.Mirrors(ctx, client.AnyLink, "")
		if err != nil {
			return nil, err
		}
		for _, m := range mirrors {
			if m.MirrorTopicName == want.Topic && m.MirrorStatus != stopped {
				state := mirrorState(m)
				have = &state
			}
		}
	}
	return manifest.PlanMirror(want, have, topic != nil)
}

// Settle takes the steps to a mirror topic until it is as it should be. If ctx ends before, the error says what it waits for.
func Settle(ctx context.Context, c *client.Client, want manifest.Mirror) error {
	waiting := "the cluster was not reached"
	for {
		steps, err := PlanMirror(ctx, c, want)
		if ctx.Err() == nil {
			if err != nil || len(steps) == 0 {
				return err
			}
			waiting = steps[0].Note
			for _, step := range steps {
				if err := Run(ctx, c, step, client.Do); err != nil {
					return fmt.Errorf("%s: %w", step, err)
				}
			}
		}
		if !backoff.Sleep(ctx, lookAgain) {
			return fmt.Errorf("mirror topic %q is not %s yet: %s. The cluster continues with this. To see the state, run the command again", want.Topic,
				cmp.Or(want.Status, manifest.Active), obstacles(c, want, waiting))
		}
	}
}

// askTime bounds the question why a mirror topic is not ready.
const askTime = 5 * time.Second

// obstacles is what keeps a mirror topic from changing its state, in the cluster's words.
func obstacles(c *client.Client, want manifest.Mirror, otherwise string) string {
	ctx, cancel := context.WithTimeout(context.Background(), askTime)
	defer cancel()
	m, err := c.Mirror(ctx, want.Link, want.Topic)
	if err != nil || m.MirrorStateTransitionErrors == nil || len(*m.MirrorStateTransitionErrors) == 0 {
		return otherwise
	}
	var texts []string
	for _, one := range *m.MirrorStateTransitionErrors {
		texts = append(texts, strings.TrimSuffix(one.ErrorMessage, "."))
	}
	return strings.Join(texts, "; ")
}

// MirrorsOf reads the mirror topics of a link, stopped ones too. Its error is a client.NotFound where there is no such link.
func MirrorsOf(ctx context.Context, c *client.Client, link string) (map[string]manifest.MirrorState, error) {
	mirrors, err := c.Mirrors(ctx, link, "")
	states := map[string]manifest.MirrorState{}
	for _, m := range mirrors {
		states[m.MirrorTopicName] = mirrorState(m)
	}
	return states, err
}

// stopTime limits the wait for failovers before their link is deleted.
const stopTime = 30 * time.Second

// awaitStops waits while mirror topics of a link are stopping, because a failover continues after its command has returned. If they do
// not stop, the cluster refuses to delete the link and names them.
func awaitStops(ctx context.Context, c *client.Client, link string) {
	ctx, cancel := context.WithTimeout(ctx, stopTime)
	defer cancel()
	for {
		if stopping, err := c.Mirrors(ctx, link, "PENDING_STOPPED"); err != nil || len(stopping) == 0 {
			return
		}
		if !backoff.Sleep(ctx, lookAgain) {
			return
		}
	}
}

// DeleteLink deletes a link. Each of its mirror topics that is not stopped fails over first, and stays as a regular topic.
func DeleteLink(ctx context.Context, c *client.Client, name string) error {
	for {
		states, err := MirrorsOf(ctx, c, name)
		if err != nil {
			return unlessAbsent(ctx, c, err)
		}
		steps := manifest.PlanLinkDeletion(name, states)
		for _, step := range steps {
			if err = Run(ctx, c, step, client.Do); err != nil && len(steps) == 1 {
				return err
			}
			if err != nil {
				break // mostly a mirror topic that is not stopped yet: look again
			}
		}
		if err == nil {
			return nil
		}
		if !backoff.Sleep(ctx, lookAgain) {
			return errors.Join(fmt.Errorf("link %q is not deleted yet", name), err)
		}
	}
}

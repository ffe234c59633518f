package live

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/manifest"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

// failBack returns a topic to its source, and waits for the end. A plan cannot tell a failback that has failed from none, and would begin another.
func failBack(ctx context.Context, c *client.Client, m manifest.Mirror, mode client.Mode) error {
	body := api.PushRequest{TopicNames: []string{m.Topic}, NoLock: m.NoLock}
	if m.TranslateOffsets {
		body.Method = api.TranslateOffsets
	}
	done, err := c.AlterPushes(ctx, m.Link, client.Failback, body, mode)
	if err != nil {
		return err
	}
	for _, one := range done {
		if one.ErrorCode != 0 {
			return errors.New(one.ErrorMessage)
		}
	}
	if mode == client.ValidateOnly {
		return nil
	}
	return awaitFailback(ctx, c, m)
}

func awaitFailback(ctx context.Context, c *client.Client, m manifest.Mirror) error {
	for last := "not known"; ; {
		pushes, err := c.Pushes(ctx, m.Link)
		at := slices.IndexFunc(pushes, func(p api.Push) bool { return p.TopicName == m.Topic })
		switch {
		case ctx.Err() != nil:
			return fmt.Errorf("the failback continues. Its state is %s. To see it, run 'hawser push list'", last)
		case err != nil:
			return err
		case at < 0 || pushes[at].State == api.PushCanceled:
			return errors.New("the failback was canceled")
		case pushes[at].Error != nil:
			return errors.New(pushes[at].Error.ErrorMessage)
		case pushes[at].State == api.PushComplete:
			return nil
		}
		last = pushes[at].State
		if pushes[at].WaitingFor != nil {
			last += " (" + pushes[at].WaitingFor.ErrorMessage + ")"
		}
		backoff.Sleep(ctx, lookAgain)
	}
}

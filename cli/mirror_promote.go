package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

// confirmPromotion asks a person whether to go on, if groups would miss records.
func (a *app) confirmPromotion(ctx context.Context, c *client.Client, link string, topics *api.AlterMirrorsRequest) error {
	planned, err := c.AlterMirrors(ctx, link, client.MirrorCommand{Verb: "promote"}, *topics, mode(true))
	if err != nil {
		return err
	}
	keepToPlan(topics, planned)
	var lines []string
	for _, topic := range planned {
		for _, w := range topic.Warnings {
			if taken(topic) && (w.ErrorCode == "READERS_LEFT_BEHIND" || w.ErrorCode == "UNREAD_NOT_MIRRORED") {
				lines = append(lines, clean(topic.MirrorTopicName+": "+w.ErrorMessage))
			}
		}
	}
	if len(lines) == 0 {
		return nil
	}
	fmt.Fprintln(a.err, strings.Join(lines[:min(len(lines), linesMost)], "\n")+brief.More(len(lines), linesMost))
	if !a.ask(ctx, "To promote anyway, type yes: ", "yes") {
		return errors.New("nothing was changed")
	}
	return nil
}

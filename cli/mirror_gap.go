package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

// The target of a move gets a marker for each offset of a gap, and nobody can shorten the gap afterwards. So a mistyped one would keep the topics
// closed for hours, in the middle of an outage.

// gapPatience is the longest time for markers that needs no confirmation.
const gapPatience = time.Minute

// writesGap reports whether a failover may write markers. Only then is it worth the time of a dry run.
func writesGap(cmd *cobra.Command, c *client.Client, link string, typed int64) bool {
	configs, err := c.LinkConfigs(cmd.Context(), link)
	if err != nil { // a user may fail topics over without the permission to read those
		return typed > 0
	}
	values, isSet := map[string]string{}, map[string]bool{}
	for _, one := range configs {
		values[one.Name], isSet[one.Name] = kafka.OrEmpty(one.Value), !one.IsDefault
	}
	hasGap := typed > 0
	if configured := values["failover.offset.gap"]; !cmd.Flags().Changed("offset-gap") {
		hasGap = configured != "0" || !isSet["failover.offset.gap"]
	}
	return hasGap && values[config.TargetLink] != ""
}

// confirmGap asks if the gaps of a dry run take long.
func (a *app) confirmGap(ctx context.Context, planned []api.AlteredMirror) error {
	var gap int64
	var wait time.Duration
	for _, topic := range planned {
		gap = max(gap, topic.OffsetGap)
		wait += time.Duration(topic.GapMs) * time.Millisecond
	}
	question := fmt.Sprintf("A gap of %d offsets keeps the topics closed for about %v, and cannot be shortened later.\nTo fail over anyway, type yes: ",
		gap, wait.Round(time.Second))
	if wait > gapPatience && !a.ask(ctx, question, "yes") {
		return errors.New("nothing was changed")
	}
	return nil
}

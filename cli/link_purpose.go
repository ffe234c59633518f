package cli

import (
	"context"
	"fmt"
	"maps"
	"strconv"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/purpose"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

// createdFor shows the configs of a new link with those that its purpose has added. A dry run assumes that the source allows all of them.
func (a *app) createdFor(ctx context.Context, c *client.Client, link string, given map[string]string, dryRun bool) error {
	set := maps.Clone(given)
	if dryRun {
		maps.Copy(set, purpose.Of(given[config.LinkPurpose], false).Defaults(given, config.Protectable{ACLs: true, Quotas: true}))
		return a.say("%sCreated cluster link \"%s\"%s", dryRunMark(true), link, shownConfigs(configData(set)))
	}
	stored, _ := c.LinkConfigs(ctx, link) // the link exists, also if the user may not read them
	for _, one := range stored {
		if !one.IsDefault {
			set[one.Name] = kafka.OrEmpty(one.Value)
		}
	}
	rest := shownConfigs(configData(set))
	if set[config.TargetLink] != "" {
		rest = aboutNewMove(link, set)
	}
	return a.say("Created cluster link \"%s\"%s\nNext: %s", link, rest, shellword.Command("hawser link status", link))
}

// aboutNewMove is short, because the plan has just said what the configs do.
func aboutNewMove(link string, set map[string]string) string {
	out := fmt.Sprintf(". It copies to the target over link %q.\n", set[config.TargetLink])
	if limit, err := strconv.ParseInt(set[config.BacklogLimit], 10, 64); err == nil && limit > 0 {
		out += "Its first copy reads up to " + sizeText(limit) + "/s. "
	}
	return out + "To see all configs, run '" + shellword.Command("hawser link configuration list", link) + "'."
}

// standbyLater takes the purpose standby out of a request, because --protect sets the same configs, and says what they do. Until then, the new
// link mirrors nothing, so it can be deleted if that fails.
func standbyLater(body *api.CreateLinkRequest, given map[string]string) bool {
	if given[config.LinkPurpose] != api.PurposeStandby {
		return false
	}
	rest := maps.Clone(given)
	delete(rest, config.LinkPurpose)
	body.Configs = configData(rest)
	return true
}

package link

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/preview"
	"github.com/hawserio/hawser/meta"
)

// A link whose target stands by must not select topics that the standby has of its own. Its creation refuses them, and its check names later ones.

func (ls *Links) refuseOwnTopics(ctx context.Context, img *meta.Image, link *meta.Link) error {
	ctx, cancel := context.WithTimeout(ctx, movePlanMax)
	defer cancel()
	const doing = "read the topics of the standby"
	target := img.Links[img.LinkIDs[stored.TargetName(link)]]
	from, set, err := ls.dial(link)
	if err != nil {
		return unreachable(doing, err)
	}
	defer from.Close()
	to, _, err := ls.dial(target)
	if err != nil {
		return unreachable(doing, err)
	}
	defer to.Close()
	own, err := preview.Move{Image: img, From: preview.Side{Link: link, Settings: set, Client: from}, To: preview.Side{Link: target, Client: to}}.OwnTopics(ctx)
	if err != nil {
		return unreachable(doing, err)
	}
	if len(own.Topics) == 0 {
		return nil
	}
	return &Error{Kind: BadRequest, Hint: waysAround(own), Text: fmt.Sprintf("The link was not created, because the standby has topics of its own "+
		"that the link would select: %s. A switch would take them for topics of the live Kafka.", some(own.Topics))}
}

func waysAround(own preview.OwnTopics) string {
	without := func(flag string, names []string) string {
		return flag + " " + shellword.Quote("*,!"+strings.Join(names[:min(len(names), namesShown)], ",!"))
	}
	flags := without("--auto-mirror", own.Topics)
	if len(own.Groups) > 0 {
		flags += " " + without("--sync-groups", own.Groups)
	}
	ways := []string{"If the standby needs them, leave them and their groups out of the link, as in:", "  " + flags}
	if max(len(own.Topics), len(own.Groups)) > namesShown {
		ways = append(ways, "Those are only the first names. A name that ends with * excludes all that begin with it.")
	}
	ways = append(ways, "Otherwise, delete them on the standby, and repeat the command.")
	if slices.Contains(own.Topics, config.SchemasTopic) {
		ways = append(ways, "If the standby has a schema registry of its own, keep its topic "+config.SchemasTopic+", and let hawser sync the schemas "+
			"into that registry (schema.sync.enable): see docs/schemas.md.")
	}
	return strings.Join(ways, "\n")
}

// checkedStandby is nil for the target of a move.
func (r *runner) checkedStandby(img *meta.Image) *readiness.Standby {
	link, target := img.Links[r.id], stored.TargetOf(img, r.id)
	if !stored.IsPair(link) {
		return nil
	}
	admin, _ := settings.Principal(link, settings.Admin(link))
	pushing := r.targetRunner(img)
	return &readiness.Standby{IsSwitching: stored.StepOf(img, r.id).Open(), OwnUsers: append(settings.OwnUsers(link, target), admin),
		AsAdmin: r.whole.AsAdmin, HasAgent: pushing != nil && pushing.remote.HasAgent(),
		OwnTopics: func(ctx context.Context, standby readiness.Source) ([]string, error) {
			live, err := r.remote.Source()
			if err != nil {
				return nil, err
			}
			both := preview.Move{Image: r.ls.env.Metadata.Image(), From: preview.Side{Link: link, Settings: r.remote.Settings(), Client: live},
				To: preview.Side{Link: target, Client: standby}}
			only, _, err := both.OnlyOnStandby(ctx) // the status names a topic of both Kafkas that cannot be copied
			return only, err
		}}
}

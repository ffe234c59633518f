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
	"github.com/hawserio/hawser/link/switchover/fence"
	"github.com/hawserio/hawser/link/switchover/preview"
	"github.com/hawserio/hawser/meta"
)

// A link whose target stands by must not select topics that the standby has of its own. Its creation refuses them, and its check names later ones.
// The copies of an earlier hawser are not among them, because the new link takes those over.

// withBothKafkas connects to the two Kafkas of a link that need not be stored.
func (ls *Links) withBothKafkas(ctx context.Context, img *meta.Image, link, target *meta.Link, do func(context.Context, preview.Move) error) error {
	ctx, cancel := context.WithTimeout(ctx, movePlanMax)
	defer cancel()
	from, set, err := ls.dial(link)
	if err != nil {
		return err
	}
	defer from.Close()
	to, _, err := ls.dial(target)
	if err != nil {
		return err
	}
	defer to.Close()
	return do(ctx, preview.Move{Image: img, From: preview.Side{Link: link, Settings: set, Client: from}, To: preview.Side{Link: target, Client: to}})
}

// succeed lets the two new links of a pair take over from an earlier hawser, if the Kafkas have its undo (rule B6). It changes their records,
// and returns the image with the new target.
func (ls *Links) succeed(ctx context.Context, img *meta.Image, all []*newLink) (*meta.Image, error) {
	made := all[0]
	target := new(*img.Links[img.LinkIDs[stored.TargetName(made.rec)]])
	var refusal error
	err := ls.withBothKafkas(ctx, img, made.rec, target, func(ctx context.Context, both preview.Move) error {
		earlier, err := both.Predecessor(ctx)
		if earlier == nil {
			return err
		}
		if earlier.Orphan != nil {
			refusal = standsByForAnother(made.rec.Name, earlier.Orphan)
			return nil
		}
		if len(all) == 1 {
			refusal = badRequest("The link was not created, because the Kafkas have the undo of an earlier link with this name. To take over from it, "+
				"delete the link '%s', and give its connection to this command with --target-bootstrap-server.", target.Name)
			return nil
		}
		if earlier.TargetIsLive {
			*made.rec, *target = *settings.WithConnectionOf(made.rec, target), *settings.WithConnectionOf(target, made.rec)
			made.rec.Swapped = true
			both.From.Client, both.To.Client = both.To.Client, both.From.Client
		}
		live := settings.SourceOf(made.rec).Label()
		release := releaseCommand(made.rec.Name, made.rec)
		if earlier.Fence != "" {
			refusal = &Error{Kind: BadRequest, Text: fmt.Sprintf("The link was not created, because an earlier hawser has fenced %s for a switch that "+
				"it has not finished. That Kafka is still the live one.", live), Hint: "Open it, and then repeat this command:\n  " + release}
			return nil
		}
		if len(earlier.Locked) > 0 {
			made.warnings = append(made.warnings, fmt.Sprintf("The last switch has left these topics locked on %s: %s. To open them, run '%s'.", live,
				some(earlier.Locked), release))
		}
		target.Owners = earlier.Owners
		made.rec.Pair, err = both.Succeed(ctx, earlier, ls.broker.NewID(), fence.UndoName(ls.broker.NewID()))
		return err
	})
	if err != nil {
		return nil, unreachable("read what an earlier hawser may have left", err)
	}
	if refusal != nil || len(all) == 1 {
		return img, refusal
	}
	all[1].rec = target
	return img.With([]meta.Change{meta.PutLink(target)})
}

func releaseCommand(name string, of *meta.Link) string {
	return shellword.Command("hawser link release", name, "--source-bootstrap-server", of.Configs[settings.KeyBootstrap])
}

func standsByForAnother(name string, standby *meta.Link) error {
	return &Error{Kind: BadRequest, Text: fmt.Sprintf("The link was not created, because %s is the standby of a third Kafka, over an earlier link '%s'.",
		settings.SourceOf(standby).Label(), name), Hint: "If that link is still in use, choose another name. If its live Kafka was lost or rebuilt, " +
		"the standby has the last copy. Make it live, and then repeat this command:\n  " + releaseCommand(name, standby)}
}

func (ls *Links) refuseOwnTopics(ctx context.Context, img *meta.Image, link *meta.Link) error {
	var own preview.OwnTopics
	err := ls.withBothKafkas(ctx, img, link, img.Links[img.LinkIDs[stored.TargetName(link)]], func(ctx context.Context, both preview.Move) (err error) {
		own, err = both.OwnTopics(ctx)
		return err
	})
	if err != nil {
		return unreachable("read the topics of the standby", err)
	}
	if len(own.Topics) == 0 {
		return nil
	}
	return &Error{Kind: BadRequest, Hint: waysAround(own, link.Pair != nil), Text: fmt.Sprintf("The link was not created, because the standby has "+
		"topics of its own that the link would select: %s. A switch would take them for topics of the live Kafka.", some(own.Topics))}
}

func waysAround(own preview.OwnTopics, takesOver bool) string {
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
	if takesOver {
		ways = append(ways, "If the standby was live until an emergency, it can have the only copy of its newest topics. To keep such a topic, create it "+
			"on the live Kafka, and repeat the command. A repair then delivers its records.")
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
	pushing := r.targetRunner(img)
	return &readiness.Standby{IsSwitching: stored.StepOf(img, r.id).Open(), IsSwapped: link.Swapped, OwnUsers: settings.PairUsers(link, target),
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

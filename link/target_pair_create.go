package link

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/pushing/fence"
	"github.com/hawserio/hawser/link/remote/failure"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/preview"
	"github.com/hawserio/hawser/meta"
)

// A link whose target stands by must not select topics that the standby has of its own. Its creation and a change of its filters refuse them,
// and its check names later ones. The copies of an earlier hawser are not among them, because the new link takes those over.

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

// succeed lets a new pair take over from an earlier hawser, if the Kafkas have its undo (rule B6). It changes the record of the link, and returns
// the record that its target must get. That is nil if there is nothing to take over.
func (ls *Links) succeed(ctx context.Context, img *meta.Image, made *newLink) (successor *meta.Link, _ error) {
	target := new(*img.Links[img.LinkIDs[stored.TargetName(made.rec)]])
	var refusal error
	err := ls.withBothKafkas(ctx, img, made.rec, target, func(ctx context.Context, both preview.Move) error {
		both.From.IsSilent, both.To.IsSilent = made.isSilent(made.rec), made.isSilent(target)
		earlier, err := both.Predecessor(ctx)
		if earlier == nil {
			return err
		}
		switch {
		case earlier.Orphan != nil:
			refusal = standsByForAnother(made.rec.Name, earlier.Orphan)
		case earlier.Untrusted != nil:
			refusal = undoIsUntrusted(*earlier.Untrusted, made.rec, target)
		case len(earlier.Rivals) > 0:
			refusal = undosAreRivals(earlier.Rivals, made.rec, target)
		case made.silent != nil && earlier.TargetIsLive != both.To.IsSilent: // the Kafka that answers is live
			refusal = made.silent.err
		default:
			refusal = checkUnused(img, target)
		}
		if refusal != nil {
			return refusal
		}
		if earlier.TargetIsLive {
			*made.rec, *target = *settings.WithConnectionOf(made.rec, target), *settings.WithConnectionOf(target, made.rec)
			made.rec.Swapped = true
			both.From.Client, both.To.Client = both.To.Client, both.From.Client
			both.From.IsSilent, both.To.IsSilent = both.To.IsSilent, both.From.IsSilent
		}
		live := settings.SourceOf(made.rec).Label()
		release := releaseCommand(earlier.Name, made.rec)
		if earlier.Fence != "" {
			refusal = &Error{Kind: BadRequest, Text: fmt.Sprintf("The link was not created, because an earlier hawser has fenced %s for a switch that "+
				"it has not finished. That Kafka is still the live one.", live), Hint: "Open it, and then repeat this command:\n  " + release}
			return refusal
		}
		if len(earlier.Left) > 0 {
			refusal = leftAreLive(earlier.Left, live)
			return refusal
		}
		if len(earlier.Locked) > 0 {
			made.Warnings = append(made.Warnings, fmt.Sprintf("The last switch has left these topics locked on %s: %s. To open them, run '%s'.", live,
				some(earlier.Locked), release))
		}
		target.Owners, successor = earlier.Owners, target
		if earlier.Owners != nil && len(earlier.Owners.ACLs) > 0 && earlier.StandbyWasLive() {
			target.Owners.StandbyWasLive = ls.broker.Metadata.RequireUpgraded(ctx) == nil
		}
		made.rec.Pair, err = both.Succeed(ctx, earlier, ls.broker.NewID(), fence.UndoName(ls.broker.NewID()))
		return err
	})
	if refusal != nil {
		return nil, refusal
	}
	if err != nil {
		return nil, failure.OfSource("read what an earlier hawser may have left", err)
	}
	return successor, nil
}

// preparePair returns the links to store for a new pair, and an image that has its target.
//
// A YAML file, Terraform and the operator create the link to the target first. A takeover can give that link the connection to the other Kafka, but
// a stored link never gets another cluster. So a new link with the same name takes its place.
func (ls *Links) preparePair(ctx context.Context, img *meta.Image, spec CreateSpec, all []*newLink) (*meta.Image, []*newLink, error) {
	made := all[0]
	target, err := ls.succeed(ctx, img, made)
	if err != nil {
		return nil, nil, err
	}
	if target != nil {
		if len(all) == 1 {
			all = append(all, &newLink{replaces: img.Links[target.ID]})
			target = &meta.Link{ID: ls.broker.NewID(), Name: target.Name, RemoteClusterID: target.RemoteClusterID, Configs: target.Configs,
				Secrets: target.Secrets, CreatedMs: made.rec.CreatedMs, PausedMs: target.PausedMs, Owners: target.Owners}
		}
		all[1].rec = target
		if img, err = img.With([]meta.Change{meta.PutLink(target)}); err != nil {
			return nil, nil, failure.OfBroker("check the target", err)
		}
	}
	switch {
	case made.silent != nil && target == nil:
		return nil, nil, made.silent.err
	case made.silent != nil: // the check names the standby's own topics later
		return img, all, nil
	}
	own, err := ls.ownTopics(ctx, img, made.rec, nil)
	if err != nil {
		return nil, nil, failure.OfSource("read the topics of the standby", err)
	}
	if made.rec.Pair == nil && len(own.OfBoth) > 0 && len(own.OfBoth) == len(own.Topics) {
		return img, all, ls.replaceForeign(ctx, img, spec, made, own)
	}
	if made.rec.Pair == nil { // the next try shows the plan for those
		own.Topics = slices.DeleteFunc(own.Topics, func(name string) bool { return slices.Contains(own.OfBoth, name) })
	}
	return img, all, refuseOwnTopics("created", own, made.rec.Pair != nil)
}

// replaceForeign lets a new pair replace the topics that another replicator has copied to its standby. A plan needs no consent for that.
func (ls *Links) replaceForeign(ctx context.Context, img *meta.Image, spec CreateSpec, made *newLink, own preview.OwnTopics) error {
	isPlan := spec.ValidateOnly && spec.PlanMove
	if !isPlan && slices.ContainsFunc(own.OfBoth, func(name string) bool { return !slices.Contains(spec.ReplaceCopies, name) }) {
		return refuseOwnTopics("created", own, false)
	}
	target := img.Links[img.LinkIDs[stored.TargetName(made.rec)]]
	err := ls.withBothKafkas(ctx, img, made.rec, target, func(ctx context.Context, both preview.Move) (err error) {
		made.foreign, err = both.ForeignCopies(ctx, own.OfBoth)
		return err
	})
	if err != nil {
		return failure.OfSource("read the topics of the standby", err)
	}
	if growing := made.foreign.Growing(); len(growing) > 0 && !isPlan {
		return &Error{Kind: BadRequest, Text: "The link was not created, because somebody still writes to these topics on the standby: " + some(growing) + ".",
			Hint: "If that is MirrorMaker, stop it. If it is an application, leave the topics out with --auto-mirror."}
	}
	made.rec.Pair = &meta.Pair{ID: ls.broker.NewID(), Undo: fence.UndoName(ls.broker.NewID()), Copies: made.foreign.Entries(made.rec.CreatedMs)}
	return nil
}

// checkUnused refuses a takeover over a link that has written to its Kafka, because the new link would not know what that one has left there.
func checkUnused(img *meta.Image, target *meta.Link) error {
	hasWritten := len(stored.PushesOver(img, target.ID))+len(target.PushedACLs)+len(target.PushedQuotas) > 0
	if !hasWritten && stored.MoveOver(img, target.ID) == nil {
		return nil
	}
	return failure.OfRequest("The link was not created, because the Kafkas have the undo of an earlier link. To take over from it, the link "+
		"needs a target that has not been used. Delete the link '%s', create it again, and repeat this.", target.Name)
}

// makeRoom checks that the name of a new link is free, or returns the changes that delete the link which it replaces.
func (l *newLink) makeRoom(img *meta.Image) ([]meta.Change, error) {
	old := l.replaces
	if old == nil {
		return nil, free(img, l.rec.Name, l.rec.ID, settings.PrefixOf(l.rec.Configs))
	}
	now := img.Links[old.ID]
	if now == nil || !maps.Equal(settings.All(now), settings.All(old)) {
		return nil, failure.OfRequest("The link was not created, because the link '%s' was changed meanwhile. Try again.", old.Name)
	}
	return []meta.Change{local.ForgetCheck(old.ID), meta.DeleteLink(old.ID, old.Name)}, checkUnused(img, now)
}

func releaseCommand(name string, of *meta.Link) string {
	return shellword.Command("hawser link release", name, "--source-bootstrap-server", of.Configs[settings.KeyBootstrap])
}

func standsByForAnother(name string, standby *meta.Link) error {
	return &Error{Kind: BadRequest, Text: fmt.Sprintf("The link was not created, because %s is the standby of a third Kafka, over an earlier link '%s'.",
		settings.SourceOf(standby).Label(), name), Hint: "If that link is still in use, choose another name. If its live Kafka was lost or rebuilt, " +
		"the standby has the last copy. Make it live, and then repeat this command:\n  " + releaseCommand(name, standby)}
}

// describeUndo says in a refusal what an undo claims about the Kafkas of a link and its target.
func describeUndo(u footprint.FoundUndo, link, target *meta.Link) string {
	if u.Pair == nil {
		return fmt.Sprintf("Topic %s says that link '%s' has fenced that Kafka.", u.Topic, u.Link)
	}
	live := link
	if u.Pair.Live == target.RemoteClusterID {
		live = target
	}
	return fmt.Sprintf("Topic %s says that %s is the live Kafka of link '%s'.", u.Topic, settings.SourceOf(live).Label(), u.Link)
}

func undoIsUntrusted(u preview.Untrusted, link, target *meta.Link) error {
	on := settings.SourceOf(u.On)
	hint := "Make sure that hawser's user has DESCRIBE on that cluster."
	if u.Voucher != nil {
		hint = "That happens when the ACLs of a Kafka are reset. If the undo is right, and only hawser can have written it, confirm it with this ACL, " +
			"and repeat the command:\n  " + footprint.Typed(footprint.ACLCommand(aclplan.ACLChange{ACL: *u.Voucher}), on.Address)
	}
	return &Error{Kind: BadRequest, Hint: hint + "\nIf an application has written to " + u.Topic + ", delete that topic, and check in the next plan " +
		"which Kafka becomes the standby.", Text: fmt.Sprintf("The link was not created, because %s has the undo of an earlier link, and no ACL "+
		"confirms that hawser has written it. %s", on.Label(), describeUndo(footprint.FoundUndo{Topic: u.Topic, Link: u.Name, Pair: u.Pair}, link, target))}
}

func undosAreRivals(rivals []footprint.FoundUndo, link, target *meta.Link) error {
	text := "The link was not created, because the Kafkas have the undos of several earlier links that may be about its topics."
	for _, u := range rivals {
		text += " " + describeUndo(u, link, target)
	}
	return &Error{Kind: BadRequest, Text: text, Hint: "A link can replace only one of them, so select only the topics of that one with --auto-mirror. " +
		"If an undo is left of a link that was replaced long ago, delete that undo on both Kafkas."}
}

// ownTopics returns the topics of the standby that a link must not select. before is as in preview.Move.OwnTopics.
func (ls *Links) ownTopics(ctx context.Context, img *meta.Image, link *meta.Link, before *settings.Settings) (own preview.OwnTopics, err error) {
	err = ls.withBothKafkas(ctx, img, link, img.Links[img.LinkIDs[stored.TargetName(link)]], func(ctx context.Context, both preview.Move) (err error) {
		own, err = both.OwnTopics(ctx, before)
		return err
	})
	return own, err
}

// refuseOwnTopics returns nil if there are none. done is what has not happened to the link.
func refuseOwnTopics(done string, own preview.OwnTopics, takesOver bool) error {
	if len(own.Topics) == 0 {
		return nil
	}
	return &Error{Kind: BadRequest, Hint: waysAround(own, takesOver), Text: fmt.Sprintf("The link was not %s, because the standby has "+
		"topics of its own that the link would select: %s. A switch would take them for topics of the live Kafka.", done, some(own.Topics))}
}

func waysAround(own preview.OwnTopics, takesOver bool) string {
	without := func(flag string, names []string) string {
		return flag + " " + shellword.Quote("*,!"+strings.Join(names[:min(len(names), namesShown)], ",!"))
	}
	flags := without("--auto-mirror", own.Topics)
	if len(own.Groups) > 0 {
		flags += " " + without("--sync-groups", own.Groups)
	}
	ways := []string{"If the standby needs them, leave them and their groups out of the link, as in:", "  " + flags,
		"If your command has such a flag already, keep its names, and add only those that begin with !."}
	if max(len(own.Topics), len(own.Groups)) > namesShown {
		ways = append(ways, "Those are only the first names. A name that ends with * excludes all that begin with it.")
	}
	if takesOver {
		ways = append(ways, "If the standby was live until an emergency, it can have the only copy of its newest topics. To keep such a topic, create it "+
			"on the live Kafka, and repeat the command. A repair then delivers its records.")
	}
	if own.AreEmpty {
		ways = append(ways, "They have no records, so you can also delete them on the standby, and repeat the command.")
	} else {
		ways = append(ways, "The standby can have the only copy of their records. If they are MirrorMaker's copies, see docs/mirrormaker.md.")
	}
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
		AsAdmin: r.whole.AsAdmin, HasAgent: pushing != nil && pushing.remote.HasAgent(), OwnTopics: r.ownTopics}
}

// leftAreLive keeps a new hawser from locking topics that a switch has left on the old Kafka, because no Kafka would accept their writes then.
func leftAreLive(left []string, live string) error {
	return &Error{Kind: BadRequest, Text: fmt.Sprintf("The link was not created, because the last switch to %s has left out these topics, and "+
		"applications may still use them on the other Kafka: %s.", live, some(left)),
		Hint: "Leave them out of the link until the other Kafka is live again. For example, add:\n  --auto-mirror '*,!" + strings.Join(left, ",!") + "'"}
}

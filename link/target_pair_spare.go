package link

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/link/mirroring/create"
	"github.com/hawserio/hawser/link/remote/failure"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/purpose"
	"github.com/hawserio/hawser/link/switchover/preview"
	"github.com/hawserio/hawser/link/switchover/protect"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// A spare hawser can take a pair over while the live Kafka is dead (rule B15). This file drafts the two links from what the standby knows. The rest
// is the ordinary takeover, which leaves a link that has copies on its standby, and no mirror topics yet.

// silentKafka is a Kafka of a new pair that does not answer. err is the refusal, unless the other Kafka is its standby.
type silentKafka struct {
	clusterID string
	err       error
}

func (l *newLink) isSilent(side *meta.Link) bool {
	return l.silent != nil && l.silent.clusterID == side.RemoteClusterID
}

// mayTakeOverWithout reports whether a command is for a pair, and an error says that one Kafka is dead. One that refuses the login is alive.
func (ls *Links) mayTakeOverWithout(spec CreateSpec, err error) bool {
	given, is := errors.AsType[*Error](err)
	dead := []mirror.Reason{mirror.Unresolvable, mirror.TCPConnectionFailed, mirror.Timeout}
	hasTarget := spec.Target != nil || ls.namedTarget(spec) != nil
	isPair := hasTarget && spec.Configs[config.LinkPurpose] == api.PurposeStandby
	return is && isPair && slices.Contains(dead, mirror.Reason(given.Code))
}

// namedTarget returns the stored link that a command names as its target, or nil. Terraform and the operator create that one first.
func (ls *Links) namedTarget(spec CreateSpec) *meta.Link {
	img := ls.env.Metadata.Image()
	return img.Links[img.LinkIDs[strings.TrimSpace(spec.Configs[config.TargetLink])]]
}

// draftWithoutSource takes the permissions on the standby for those on the dead Kafka, because a pair needs the same on both.
func (ls *Links) draftWithoutSource(ctx context.Context, spec CreateSpec, why error) ([]*newLink, error) {
	var drafted []*newLink
	standby := ls.namedTarget(spec)
	if spec.Target != nil {
		target, err := ls.draft(ctx, *spec.Target)
		if err != nil {
			return nil, why
		}
		standby, drafted = target.rec, []*newLink{target}
	}
	found, err := ls.askStandby(ctx, standby, spec, spec, why)
	if err != nil {
		return nil, err
	}
	configs := purpose.Of(api.PurposeStandby, false).Defaults(spec.Configs, found.can)
	maps.Copy(configs, spec.Configs)
	spec.Configs, spec.RemoteClusterID, spec.Validate = configs, found.clusterID, false
	made, err := ls.draft(ctx, spec)
	if err != nil {
		return nil, err
	}
	made.silent = &found.silentKafka
	return append([]*newLink{made}, drafted...), nil
}

// draftWithoutTarget is for a pair that has failed over before, so that the typed target is its live Kafka.
func (ls *Links) draftWithoutTarget(ctx context.Context, spec CreateSpec, made *newLink, why error) ([]*newLink, error) {
	dead := *spec.Target
	found, err := ls.askStandby(ctx, made.rec, spec, dead, why)
	if err != nil {
		return nil, err
	}
	dead.RemoteClusterID, dead.Validate = found.clusterID, false
	target, err := ls.draft(ctx, dead)
	made.silent = &found.silentKafka
	return []*newLink{made, target}, ofTarget(err)
}

// standbyAnswer is what the Kafka that answers knows of the other one.
type standbyAnswer struct {
	silentKafka
	can config.Protectable
}

// askStandby returns the error why, unless the Kafka of a link stands by for the dead one. pair has the name and the filters of the new link.
func (ls *Links) askStandby(ctx context.Context, answers *meta.Link, pair, dead CreateSpec, why error) (found standbyAnswer, _ error) {
	ctx, cancel := context.WithTimeout(ctx, movePlanMax)
	defer cancel()
	standby, _, err := ls.dial(answers)
	if err != nil {
		return found, why
	}
	defer standby.Close()
	filters, err := settings.Read(pair.Name, pair.Configs)
	if err != nil {
		return found, why
	}
	claims, err := preview.Claims(ctx, standby, pair.Name, filters)
	if err != nil {
		return found, failure.OfSource("read what an earlier hawser may have left", err)
	}
	typed := settings.SourceOf(&meta.Link{Configs: dead.Configs, RemoteClusterID: dead.RemoteClusterID})
	i := slices.IndexFunc(claims, func(c preview.Claim) bool { return c.IsAbout(typed) })
	if i < 0 {
		return found, withClaims(why, claims, create.SideOf(dead.Configs))
	}
	found.silentKafka = silentKafka{claims[i].ClusterID, why}
	found.can, _ = create.Allows(ctx, standby, &api.Protection{}) // the check names what is not synced
	return found, nil
}

// withClaims tells a user who has typed another address than the predecessor how to take over all the same.
func withClaims(why error, claims []preview.Claim, side string) error {
	given, is := errors.AsType[*Error](why)
	if !is || len(claims) == 0 {
		return why
	}
	more, c := *given, claims[0]
	more.Hint += fmt.Sprintf("\nThe other Kafka is the standby of cluster %s", c.ClusterID)
	if c.Address != "" {
		more.Hint += " at " + c.Address
	}
	more.Hint += fmt.Sprintf(". If that is the Kafka that does not answer, and its hawser is lost, add --%s-cluster %s.", side, c.ClusterID)
	return &more
}

// MirrorStandby implements protect.Mirrors.
func (w linkMirrors) MirrorStandby(ctx context.Context, job protect.Job) error {
	standby, err := w.Target()
	if err != nil {
		return err
	}
	return w.creation.CreateFromStandby(ctx, standby, job.Topics)
}

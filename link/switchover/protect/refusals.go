package protect

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/pushing/fence"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/remote/undo"
	"github.com/hawserio/hawser/link/repair/replay"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

// AskRefusals asks the source, with the stored admin credentials, for what a fence, a release, a repair and a lock will need. It changes nothing. What the
// source does not answer counts as not refused.
func (r *Runner) AskRefusals(ctx context.Context, there readiness.There) (found readiness.Refusals) {
	const askMax = 5 * time.Second // without a controller, the source answers none of these
	_ = r.withAdmin(ctx, nil, func(ctx context.Context, a admin) error {
		ctx, cancel := context.WithTimeout(ctx, askMax)
		defer cancel()
		if !there.Open {
			found.Unbound = r.unbound(ctx, there)
			// Kafka has no dry run for ACLs, but nobody has this one.
			if err := a.DeleteACLs(ctx, aclplan.Statements(topicplan.UndoPrefix+"none", "probe")[:1]); fence.Refused(err) && kafka.CodeOf(err) != kafka.SecurityDisabled {
				found.ACLs = *kafka.MessageOf(err)
			}
		}
		if err := undo.Try(ctx, a); err != nil {
			found.Undo = *kafka.MessageOf(err)
		}
		found.Topic = r.refusesTopic(ctx, a)
		return nil
	})
	return found
}

// AsAdmin calls do with a connection to the source that has the stored admin credentials, or else those of the link.
func (r *Runner) AsAdmin(ctx context.Context, do func(context.Context, source.Target) error) error {
	return r.withAdmin(ctx, nil, do)
}

// refusesTopic implements Refusals.Topic for the first mirror topic. It changes the name, because Kafka asks no policy about one that exists.
func (r *Runner) refusesTopic(ctx context.Context, a admin) string {
	img := r.image()
	link, mirrors := img.Links[r.ID], stored.Mirrors(img, r.ID)
	mirrors = slices.DeleteFunc(mirrors, func(m stored.Mirror) bool { return !m.State.Live() || meta.IsOwnTopic(m.Topic.Name) })
	if link == nil || !settings.Protecting(link) || len(mirrors) == 0 {
		return ""
	}
	m := slices.MinFunc(mirrors, func(a, b stored.Mirror) int { return strings.Compare(a.Topic.Name, b.Topic.Name) })
	if link.HoldsRecords && m.Rec.Shape == nil { // config sync has yet to read it
		return ""
	}
	_, _, err := replay.TryTopic(ctx, a, m.Rec.SourceTopic+"-check", link, m.Topic, m.Rec.Shape)
	if code := kafka.CodeOf(err); code != kafka.PolicyViolation && code != kafka.InvalidConfig {
		return ""
	}
	return *kafka.MessageOf(err)
}

// unbound implements Refusals.Unbound. The source tells permissions only for the login that asks, and an administrator is often a super user.
func (r *Runner) unbound(ctx context.Context, there readiness.There) string {
	index := aclplan.IndexACLs(there.ACLs)
	at := slices.IndexFunc(there.Topics, func(name string) bool { return len(index.Of(name)) > 0 })
	if at < 0 {
		return ""
	}
	name, reader := there.Topics[at], r.Pushes.Principal(ctx, nil)
	granted := slices.ContainsFunc(index.Of(name), func(a aclplan.ACL) bool {
		return a.LetsWrite(name) && (a.Principal == reader || a.Principal == "User:*")
	})
	if granted || reader == "" {
		return ""
	}
	own, err := r.Pushes.Connect(logins.Login{})
	if err != nil {
		return ""
	}
	if found, err := own.Describe(ctx, []string{name}); err != nil || !found[name].Exists || slices.Contains(found[name].Denied, string(source.Write)) {
		return ""
	}
	return name
}

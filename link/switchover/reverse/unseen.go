package reverse

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/access"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// An administrator can revoke an ACL or delete a user in the last seconds of a Kafka. Hawser learns of that only when that Kafka returns, and
// repeats it on the live one before the links are replaced (rule B9). Until then, the old link has what it saw last, so each try decides the same.

// lockout has the users that the old Kafka has deleted unseen, and the DENYs that the live Kafka has got for them.
type lockout struct {
	users []meta.SharedUser
	bans  []aclplan.ACL
}

// addTo notes them in the record of the new link. live is a cluster ID.
func (l lockout) addTo(owners *meta.Owners, live string) {
	owners.ACLs, owners.Users = slices.Clip(owners.ACLs), slices.Clone(owners.Users)
	for _, a := range stored.MetaACLs(l.bans) {
		owners.ACLs = append(owners.ACLs, meta.OwnedACL{Owned: meta.Owned{Kind: string(access.Ban), Kafka: live}, ACL: a})
	}
	for _, deleted := range l.users {
		if i := slices.IndexFunc(owners.Users, func(u meta.SharedUser) bool { return u.Name == deleted.Name }); i >= 0 {
			owners.Users[i] = deleted
		}
	}
}

// mayHaveMissed reports whether the old Kafka may have revocations that the live one lacks. That is so after an emergency, and if topics have
// stayed live there, because ACL sync then follows no pattern.
func (r *Runner) mayHaveMissed(img *meta.Image, how Replacement) bool {
	s, isReversal := img.Switchovers[r.id], how.Turns && !how.Urgent && how.Rebuilt == ""
	wasDamaged := stored.MassDeletion(img, r.id) != nil
	hasGap := s != nil && (!s.Planned || s.Terms != nil && len(s.Terms.Leave) > 0)
	return isReversal && hasGap && !wasDamaged && stored.TargetOf(img, r.id) != nil && len(stored.OwnersOf(img, r.id).ACLs) > 0
}

// returned is one comparison of both Kafkas.
type returned struct {
	*Runner
	img *meta.Image
	// isSwitched says that the old Kafka is still the source of the link. Otherwise, it is the standby already.
	isSwitched bool
	// oldIDs has the topics of the link, with the IDs that they had on the old Kafka. That of a standby is zero if hawser knows none.
	oldIDs map[string]kafka.TopicID
	old    source.Client
	live   source.Target
	// left has the topics that a planned switch has left on the old Kafka, or is nil. Only their ALLOWs count then.
	left []string
	// deleted and denied have the ALLOWs that the live Kafka has lost by the comparison, and the DENYs that it has got for patterns.
	deleted, denied []aclplan.ACL
	access.Returned
}

func (r *Runner) repeatRevocations(ctx context.Context, how Replacement) (none lockout, err error) {
	img := r.broker.Metadata.Image()
	if !r.mayHaveMissed(img, how) {
		return none, nil
	}
	if err := how.Holds(img); err != nil {
		return none, err
	}
	c := r.comparison(img, stored.TargetOf(img, r.id).RemoteClusterID)
	c.isSwitched, c.LastSeen = true, stored.SyncedACLs(img, r.id)
	if s := img.Switchovers[r.id]; s.Planned {
		c.left = s.Terms.Leave
	}
	for _, m := range stored.Mirrors(img, r.id) {
		c.oldIDs[m.Rec.SourceTopic] = m.Rec.SourceTopicID
	}
	return c.repeat(ctx)
}

// comparison begins one. live is a cluster ID.
func (r *Runner) comparison(img *meta.Image, live string) *returned {
	pair := &access.Pair{Standby: live, OwnUsers: settings.PairUsers(img.Links[r.id], stored.TargetOf(img, r.id)), Owners: map[aclplan.ACL]access.Owner{}}
	for _, one := range stored.OwnersOf(img, r.id).ACLs {
		pair.Owners[stored.PlanACL(&one.ACL)] = access.Owner{Kind: access.Kind(one.Kind), Kafka: one.Kafka}
	}
	return &returned{Runner: r, img: img, oldIDs: map[string]kafka.TopicID{}, Returned: access.Returned{Pair: pair}}
}

// repeat takes away on the live Kafka what the old one has revoked.
func (c *returned) repeat(ctx context.Context) (none lockout, err error) {
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	if c.old, c.live, err = c.links.Kafkas(c.isSwitched); err == nil {
		err = c.readACLs(ctx)
	}
	if err != nil {
		return none, unlessUnlisted(err)
	}
	isOfOthers := func(a aclplan.ACL) bool { return c.left != nil && !slices.ContainsFunc(c.left, a.AppliesTo) }
	revoked, narrowed := slices.DeleteFunc(c.Revoked(), isOfOthers), slices.DeleteFunc(c.Narrowed(), isOfOthers)
	isMass := loss.MassOfACLs(c.Compare())
	users, err := c.deletedUsers(ctx)
	if err = unlessUnlisted(err); err != nil || isMass || len(revoked)+len(narrowed)+len(users) == 0 {
		return none, err
	}
	if isRebuilt, err := c.lacksMostTopics(ctx); err != nil || isRebuilt {
		return none, err
	}
	if c.deleted, err = c.withoutLostTopics(ctx, revoked); err != nil {
		return none, err
	}
	if narrowed, err = c.withoutLostTopics(ctx, narrowed); err != nil {
		return none, err
	}
	c.denied = c.Exceptions(narrowed)
	banned, _ := stored.SortUsers(users, c.Pair.Standby, nil)
	out := lockout{users, c.Bans(banned)}
	return out, c.change(ctx, slices.Concat(out.bans, c.denied), c.deleted)
}

// unlessUnlisted lets a reversal go on if a Kafka does not list its ACLs or users for hawser. The check reports that.
func unlessUnlisted(err error) error {
	if code := kafka.CodeOf(err); code == kafka.SecurityDisabled || code == kafka.ClusterAuthorizationFailed {
		return nil
	}
	return err
}

// readACLs counts an entry of the old Kafka as present if any broker has it, because one that has just started can lack some (rule L6).
func (c *returned) readACLs(ctx context.Context) error {
	answers, err := source.OfEachBroker(ctx, c.old, c.old.ACLs)
	if err != nil {
		return fmt.Errorf("list the ACLs of the old Kafka: %w", err)
	}
	for _, answer := range answers {
		c.OnOld = append(c.OnOld, answer.Value...)
	}
	if c.OnNew, err = c.live.ACLs(ctx); err != nil {
		return fmt.Errorf("list the ACLs of the live Kafka: %w", err)
	}
	return nil
}

// deletedUsers returns the shared users that only the live Kafka still has, unless they are most users.
func (c *returned) deletedUsers(ctx context.Context) ([]meta.SharedUser, error) {
	known := stored.OwnersOf(c.img, c.id).Users
	if len(known) == 0 {
		return nil, nil
	}
	answers, err := source.OfEachBroker(ctx, c.old, c.old.ScramUsers)
	if err != nil {
		return nil, fmt.Errorf("list the users of the old Kafka: %w", err)
	}
	onOld := map[string][]string{}
	for _, answer := range answers {
		maps.Copy(onOld, answer.Value)
	}
	onLive, err := c.live.ScramUsers(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the users of the live Kafka: %w", err)
	}
	return slices.DeleteFunc(stored.FollowUsers(known, onOld, onLive, c.Pair.Standby, c.broker.Now().UnixMilli()), func(u meta.SharedUser) bool {
		return u.KeptOn == "" || u.Wiped || !slices.Contains(known, meta.SharedUser{Name: u.Name})
	}), nil
}

// lacksMostTopics finds a Kafka that was rebuilt with its old cluster ID, and a mass deletion that hawser has not seen.
func (c *returned) lacksMostTopics(ctx context.Context) (bool, error) {
	has, err := topicIDs(ctx, c.old, slices.Sorted(maps.Keys(c.oldIDs)))
	lacking := maps.Clone(c.oldIDs)
	maps.DeleteFunc(lacking, func(name string, id kafka.TopicID) bool { return has[name] == id && (c.isSwitched || !id.IsZero()) })
	return loss.Most(len(lacking), len(c.oldIDs)), err
}

// withoutLostTopics leaves out the entries that the old Kafka has lost together with a topic which applications use on the live one.
func (c *returned) withoutLostTopics(ctx context.Context, revoked []aclplan.ACL) ([]aclplan.ACL, error) {
	names := map[string]bool{}
	for _, a := range revoked {
		if a.ResourceType == access.Topic && !a.IsPattern() {
			names[a.Resource] = true
		}
	}
	onOld, err := topicIDs(ctx, c.old, slices.Sorted(maps.Keys(names)))
	if err != nil {
		return nil, err
	}
	onLive, err := topicIDs(ctx, c.live, slices.Sorted(maps.Keys(names)))
	return slices.DeleteFunc(revoked, func(a aclplan.ACL) bool {
		had, isOfLink := c.oldIDs[a.Resource]
		wasCutForDeleted := c.Pair.Owners[a].Kind == access.Made && c.Pair.Owners[a].Kafka != c.Pair.Standby && onLive[a.Resource].IsZero()
		isNewCopy := !c.isSwitched && isOfLink && onOld[a.Resource] != had // a standby gets a lost topic again at once
		wasLost := (onOld[a.Resource].IsZero() || isNewCopy) && !onLive[a.Resource].IsZero()
		return a.ResourceType == access.Topic && (wasLost || wasCutForDeleted)
	}), err
}

// topicIDs has those of some topics that a Kafka has.
func topicIDs(ctx context.Context, cluster source.Target, names []string) (map[string]kafka.TopicID, error) {
	if len(names) == 0 {
		return nil, nil
	}
	found, err := cluster.Topics(ctx, names)
	if err != nil {
		return nil, fmt.Errorf("describe topics: %w", err)
	}
	ids := map[string]kafka.TopicID{}
	for _, t := range found {
		ids[t.Name] = t.ID
	}
	return ids, nil
}

// change returns once all brokers of the live Kafka show the result, because the new link would copy what one of them still lists.
func (c *returned) change(ctx context.Context, bans, revoked []aclplan.ACL) error {
	err := leaders.Change(ctx, c.broker, func() error {
		if err := c.live.CreateACLs(ctx, bans); err != nil {
			return err
		}
		return c.live.DeleteACLs(ctx, revoked)
	})
	if err != nil {
		return fmt.Errorf("change the ACLs of the live Kafka: %w", err)
	}
	c.broker.AuditACLs("push-create-acls", c.name, aclplan.WithoutACLs(bans, c.OnNew))
	c.broker.AuditACLs("push-delete-acls", c.name, revoked)
	if len(bans)+len(revoked) > 0 {
		c.broker.Logger.Warn("took away access that the old Kafka had revoked before the failover", "link", c.name, "deleted", revoked, "created", bans)
	}
	want := aclplan.ACLSet(revoked, false)
	maps.Copy(want, aclplan.ACLSet(bans, true))
	return awaitACLs(ctx, c.live, want)
}

// awaitACLs returns once all brokers of the live Kafka have some ACLs, or lack them.
func awaitACLs(ctx context.Context, live source.Target, want map[aclplan.ACL]bool) error {
	for {
		if isShown, err := live.Settled(ctx, nil, want); isShown || err != nil {
			return err
		}
		if !backoff.Sleep(ctx, restShort) {
			return fmt.Errorf("wait until all brokers of the live Kafka have its ACLs: %w", ctx.Err())
		}
	}
}

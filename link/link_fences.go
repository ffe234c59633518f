package link

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/hawserio/hawser/link/pushing/fence"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/failure"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/back"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// Fence denies writes on the source of topics that have left it, or allows them again. It returns once the command is stored.
func (ls *Links) Fence(ctx context.Context, link string, cmd fence.Command) ([]fence.Info, error) {
	if cmd.Lift {
		ls.awaitCancellations(ctx, link, cmd.Topics)
	}
	img, rec, err := ls.named(link)
	if err != nil {
		return nil, err
	}
	if err := ls.checkConfirmed(rec); err != nil && !cmd.Lift {
		return nil, err
	}
	blocking, stuck := rec, []string(nil)
	if cmd.Lift {
		blocking, stuck = withoutStuckReturns(img, rec, cmd.Topics)
	}
	if err := cmp.Or(ls.checkCredentials(rec, cmd.Configs), checkNoReturn(blocking, cmd.Topics...)); err != nil {
		return nil, err
	}
	r := ls.runner(rec.ID)
	if r == nil {
		return nil, failure.NotRunning(link)
	}
	if len(stuck) > 0 && !cmd.ValidateOnly {
		if err := r.returns.ForgetFences(ctx, stuck); err != nil {
			return nil, failure.OfBroker("carry out the command", err)
		}
	}
	list, err := r.pushes.Fence(ctx, cmd)
	switch {
	case err == nil && cmd.Lift:
		return warnOfTwoLive(img, rec, list), nil
	case err == nil:
		return list, nil
	case obstacle.Of(err).Blocks():
		return nil, failure.OfRequest("%s", explain.ForTopic(link, obstacle.Of(err)))
	case errcode.Of(err) == string(mirror.BrokerUnavailable):
		return nil, failure.OfBroker("carry out the command", err)
	}
	return nil, failure.OfSource("use the source cluster", err)
}

// Fences lists the fences of a link. Only its coordinator knows why one waits.
func (ls *Links) Fences(link string) ([]fence.Info, error) {
	_, rec, err := ls.named(link)
	if err != nil {
		return nil, err
	}
	r := ls.runner(rec.ID)
	if r == nil {
		return nil, failure.NotRunning(link)
	}
	return r.pushes.Fences(), nil
}

// Footprint lists all that a link has put on its other cluster for a time. Any broker can tell that.
func (ls *Links) Footprint(link string) (items []api.FootprintItem, _ error) {
	img, rec, err := ls.named(link)
	if err != nil {
		return nil, err
	}
	all := fence.Stored(img, rec.ID).List()
	owner := cmp.Or(stored.MoveOver(img, rec.ID), rec).ID
	for _, hidden := range append(back.HiddenLinks(img, owner), stored.Predecessors(img, owner)...) {
		if hidden.RemoteClusterID == rec.RemoteClusterID {
			all = append(all, fence.Stored(img, hidden.ID).List()...)
		}
	}
	address := cmp.Or(settings.Value(rec.Configs, "bootstrap.servers"), "SOURCE")
	gone := sync.OnceValue(func() func(acl string) bool { return ls.lackedACLs(rec) })
	for _, one := range all {
		if one.Kind == footprint.OfLeft && gone()(one.What) {
			continue
		}
		items = append(items, api.FootprintItem{Type: string(one.Kind), SourceTopicName: one.Topic, Description: one.What, Reason: one.Why,
			Until: one.Until, Command: footprint.Typed(one.Command, address)})
	}
	return items, nil
}

// FenceMissing counts the fences that the source lacks, and that wait for a command because it may be live.
const FenceMissing = "MISSING"

// CountFences returns how many fences each link has in each state, by name.
func (ls *Links) CountFences() map[string]map[string]int {
	img, counts := ls.env.Metadata.Image(), map[string]map[string]int{}
	for _, f := range img.Fences {
		if link := img.Links[f.Link]; link != nil && f.Name != meta.AllTopics && !stored.IsHidden(link) {
			if counts[link.Name] == nil {
				counts[link.Name] = map[string]int{}
			}
			counts[link.Name][f.State]++
		}
	}
	for name, states := range counts {
		if r := ls.runner(img.LinkIDs[name]); r != nil {
			for _, topic := range r.pushes.HeldFences() {
				if f := img.Fences[meta.FenceID(r.id, topic)]; f != nil {
					states[f.State]--
					states[FenceMissing]++
				}
			}
		}
	}
	return counts
}

// checkNoFences refuses to delete a link whose fences could not be lifted afterwards. Topics that have moved for good keep theirs.
func checkNoFences(img *meta.Image, link *meta.Link) error {
	keepsFences := settings.PurposeOf(link).Moves && stored.LinkFence(img, link.ID) == nil
	view := fence.Stored(img, link.ID)
	for _, f := range view.Fences() {
		if !keepsFences || view.Lifts(f) {
			return &Error{Kind: InUse, Text: "Cluster link '" + link.Name + "' cannot be deleted: it has fences on its source.",
				Hint: "Lift them with 'hawser link unfence'. To keep their ACLs on the source, use 'hawser link delete --with-live-mirrors' or " +
					"force=true in REST."}
		}
	}
	if stored.LinkFence(img, link.ID) != nil {
		return &Error{Kind: InUse, Text: "Cluster link '" + link.Name + "' cannot be deleted yet: hawser still removes the rest of a fence from its source.",
			Hint: "Try again when the source works. To leave that rest there, use 'hawser link delete --with-live-mirrors' or force=true in REST."}
	}
	return nil
}

// leftoversMax is how long a list of the footprint waits for the other cluster.
const leftoversMax = 3 * time.Second

// lackedACLs returns the test for ACLs that the other cluster certainly lacks. No record tells when somebody removes those of a deleted link by hand.
func (ls *Links) lackedACLs(link *meta.Link) func(acl string) bool {
	ctx, cancel := context.WithTimeout(context.Background(), leftoversMax)
	defer cancel()
	unknown := func(string) bool { return false }
	r := ls.runner(link.ID)
	if r == nil {
		return unknown
	}
	src, err := r.remote.KnownSource()
	if err != nil {
		return unknown
	}
	acls, err := src.ACLs(ctx)
	if err != nil {
		return unknown
	}
	has := map[string]bool{}
	for _, a := range acls {
		has[a.String()] = true
	}
	return func(acl string) bool { return !has[acl] }
}

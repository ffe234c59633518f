package reverse

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/recovery/aside"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/reversal"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Replacement is the decision to replace both links of a pair.
type Replacement struct {
	// Turns says that the source and the standby change places. Otherwise, the source is live again, and the switch is given up.
	Turns bool
	// Urgent says that no Kafka accepts writes until the links are replaced.
	Urgent bool
	// Last is the switchover with which the new link begins. It has the report of the last switch.
	Last meta.Switchover
	// WasLive, FalseAlarm, Left, Overlaps and Rebuilt are as in switching.Replacement.
	WasLive, FalseAlarm bool
	Left                []string
	Overlaps            map[string]*meta.Overlap
	Rebuilt             string
	// Holds returns an error if the records have changed since the decision.
	Holds func(*meta.Image) error

	lockout lockout // Replace fills it in
}

const (
	// askMax limits the questions about the partitions, and askMaxUrgent does so while applications wait.
	askMax       = 30 * time.Second
	askMaxUrgent = 3 * time.Second
	// replacedMax limits the hidden links of a pair. Only commands that overtake a reversal add more than two.
	replacedMax = 20
)

// Replace hides the link and its target, and gives their names to new links.
func (r *Runner) Replace(ctx context.Context, how Replacement) error {
	if len(how.Left) > 0 {
		if err := r.broker.Metadata.RequireUpgraded(ctx); err != nil {
			return err
		}
	}
	stop, err := r.askStop(ctx, how)
	if err != nil && !how.Urgent { // without the answer, the new link compares whole logs
		return fmt.Errorf("read where hawser's copies have stopped: %w", err)
	}
	if err := aside.SettleDelivered(ctx, r.broker, r.id); err != nil && !how.Urgent {
		return fmt.Errorf("store that held-back records are delivered: %w", err)
	}
	if how.lockout, err = r.repeatRevocations(ctx, how); err != nil {
		return fmt.Errorf("repeat the last revocations of the old Kafka: %w", err)
	}
	how.WasLive = how.WasLive && r.broker.Metadata.RequireUpgraded(ctx) == nil // an emergency does not wait for an upgrade
	var ids newIDs
	if ids.link, err = r.broker.IDBeside(r.id); err != nil {
		return err
	}
	ids.target, ids.pair = r.broker.NewID(), r.broker.NewID()
	from := stored.StepOf(r.broker.Metadata.Image(), r.id)
	err = r.broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if err := how.Holds(img); err != nil {
			return nil, err
		}
		return r.replacing(img, how, ids, stop)
	})
	// The replacement ends the work of this link, and with it ctx.
	if r.broker.Metadata.Image().Links[ids.link] == nil {
		return err
	}
	r.links.Follow()
	r.broker.Events.Emit(event.LinkSwitched{Link: r.name, From: string(from), To: string(pushplan.StepEnded)})
	if r.broker.Audit != nil {
		r.broker.Audit(event.AuditEntry{Verb: how.auditVerb(), Link: r.name})
	}
	return nil
}

func (how Replacement) auditVerb() string {
	switch {
	case how.Turns:
		return "link-reversed"
	case how.Rebuilt != "":
		return "standby-replaced"
	}
	return "switch-undone"
}

func (r *Runner) askStop(ctx context.Context, how Replacement) (stop reversal.Stop, err error) {
	limit := askMax
	if how.Urgent {
		limit = askMaxUrgent
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	stopped := slices.DeleteFunc(stored.Mirrors(r.broker.Metadata.Image(), r.id), func(m stored.Mirror) bool { return m.Rec.Move == nil })
	stop.Aborted, err = writer.AbortedQuery.Await(ctx, r.leader, leaders.Of(stopped...), leaders.None{})
	if how.Turns {
		stop.Lost = r.links.LostOnStandby(ctx)
	}
	return stop, err
}

// replacing returns the one transaction of the replacement.
func (r *Runner) replacing(img *meta.Image, how Replacement, ids newIDs, stop reversal.Stop) ([]meta.Change, error) {
	old, oldTarget, earlier := img.Links[r.id], stored.TargetOf(img, r.id), stored.Predecessors(img, r.id)
	switch {
	case !stored.IsPair(old) || oldTarget == nil || stored.IsHidden(old):
		return nil, errors.New("the link no longer has this standby")
	case len(earlier) >= replacedMax:
		return nil, errors.New("too many earlier switches have left a fence on a Kafka that does not answer. Run 'hawser link release' against the " +
			"Kafka that must become live")
	}
	link, target := successors(old, oldTarget, how.Turns, ids, r.broker.Now().UnixMilli())
	link.Pair = nextPair(old.Pair, how, ids, r.links.NewUndo())
	link.Pair.Copies = reversal.Copies(img, old, how.Turns, stop)
	stored.AddOverlaps(link.Pair.Copies, how.Overlaps)
	link.Pair.FalseAlarm = how.WasLive && how.FalseAlarm
	if how.WasLive && !how.Turns && !how.FalseAlarm {
		reversal.NoteSetOnLive(img, old, link.Pair.Copies)
	}
	reversal.PassUnselected(img, old, link.Pair, how.Turns, how.Left)
	target.Owners = stored.CarryOwners(img, old)
	target.Owners.ACLs = reversal.WithLeftLocks(target.Owners.ACLs, link.Pair, link.RemoteClusterID)
	hasSameStandby := !how.Turns && how.Rebuilt == ""
	target.Owners.StandbyWasLive = how.WasLive && len(target.Owners.ACLs) > 0 || target.Owners.StandbyWasLive && hasSameStandby
	how.lockout.addTo(target.Owners, link.RemoteClusterID)
	if how.Rebuilt != "" {
		acceptRebuilt(link, target, how.Rebuilt)
	}
	last := meta.Switchover{Link: link.ID, Step: string(pushplan.StepEnded), StepMs: link.CreatedMs, Report: how.Last.Report, Undone: how.Last.Undone,
		Emergencies: how.Last.Emergencies}
	changes := []meta.Change{meta.PutLink(link), meta.PutLink(target)}
	if s := img.Switchovers[r.id]; s != nil { // written again, so that no step of the old link can be stored beside this transaction
		last.ForgetAdmin = s.ForgetAdmin
		changes = append(changes, meta.PutSwitchover(*s))
	}
	changes = append(changes, meta.PutSwitchover(last))
	for _, one := range slices.Concat(earlier, []*meta.Link{old, oldTarget}) {
		changes = append(changes, hide(img, one, link))
	}
	return changes, nil
}

// hide returns the change that makes a link a predecessor of another one.
func hide(img *meta.Image, old, successor *meta.Link) meta.Change {
	next := *old
	next.ReplacedBy = successor.ID
	if stored.IsReplaced(old) {
		return meta.PutLink(&next)
	}
	next.Name, next.Reversal = stored.ReplacedName(old.ID), nil
	next.Configs = maps.Clone(old.Configs)
	delete(next.Configs, settings.KeyPaused) // nobody could resume it, and it must lift its fence
	if target := stored.TargetOf(img, old.ID); target != nil {
		next.Configs[config.TargetLink] = stored.ReplacedName(target.ID)
	}
	return meta.RenameLink(&next, old.Name)
}

// newLogins returns the changes that let the old links follow an update of the user. Otherwise, a new password would leave their fences in place.
func (r *Runner) newLogins(img *meta.Image) (changes []meta.Change, _ error) {
	link := img.Links[r.id]
	for _, old := range stored.Predecessors(img, r.id) {
		present := stored.SideOfPair(img, link, old.RemoteClusterID)
		if present == nil || present.RemoteClusterID != old.RemoteClusterID {
			continue
		}
		next := settings.WithConnectionOf(old, present)
		if admin, hasAdmin := old.Secrets[settings.AdminLogin]; hasAdmin && settings.Admin(present) == nil { // the fence still uses it
			next.Secrets[settings.AdminLogin] = admin
		}
		if !maps.Equal(settings.All(old), settings.All(next)) || !reflect.DeepEqual(settings.Admin(old), settings.Admin(next)) {
			changes = append(changes, meta.PutLink(next))
		}
	}
	return changes, nil
}

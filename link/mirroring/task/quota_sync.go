package task

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/outage"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/agreement"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// quotasMax is the maximum number of quota entities that one link copies.
const quotasMax = 10_000

// syncQuotas implements the task QuotaSync. It writes nothing if there are no differences.
func (t *Tasks) syncQuotas(ctx context.Context) Result {
	changed, _, err := t.copyQuotas(ctx)
	if err != nil {
		return Result{Problems: []mirror.Problem{{Code: errcode.Of(err), Text: err.Error()}}, Err: err}
	}
	return Result{Changed: changed}
}

// copyQuotas also reports whether the guard has held the changes back.
func (t *Tasks) copyQuotas(ctx context.Context) (changed int, isHeld bool, _ error) {
	pending, err := t.PendingQuotas(ctx)
	if err != nil {
		return 0, false, err
	}
	changes, err := t.reviewQuotas(ctx, pending)
	if err != nil {
		return 0, false, err
	}
	return len(changes), len(changes) < len(pending), t.changeQuotas(ctx, changes)
}

// PendingQuotas returns what quota sync would change if it ran now; see aclplan.SyncQuotas.
func (t *Tasks) PendingQuotas(ctx context.Context) (aclplan.Quotas, error) {
	if !t.link.Settings().Quotas.Enabled {
		return nil, nil
	}
	src, err := t.link.KnownSource()
	if err != nil {
		return nil, err
	}
	first := func(ctx context.Context) ([]agreement.Answer[aclplan.Quotas], error) {
		answer, err := source.OfOneBroker(ctx, &t.quotaBrokers, src.Quotas)
		return []agreement.Answer[aclplan.Quotas]{answer}, err
	}
	changes, err := t.compareQuotas(ctx, first)
	if err != nil || len(changes) == 0 {
		return changes, err
	}
	confirmed, err := t.compareQuotas(ctx, func(ctx context.Context) ([]agreement.Answer[aclplan.Quotas], error) {
		return source.OfEachBroker(ctx, src, src.Quotas)
	})
	maps.DeleteFunc(confirmed, func(entity aclplan.QuotaEntity, limits map[string]float64) bool {
		before, is := changes[entity]
		return !is || !maps.Equal(before, limits)
	})
	return confirmed, err
}

// compareQuotas returns the changes about which all answers agree (rule L6). It leaves out the quotas that the source has copied from this cluster,
// as ACL sync does. Two links would otherwise keep a deleted quota, and multiply it by their factors for ever.
func (t *Tasks) compareQuotas(ctx context.Context, ask func(context.Context) ([]agreement.Answer[aclplan.Quotas], error)) (aclplan.Quotas, error) {
	before, err := t.copiedFromHere(ctx)
	if err != nil {
		return nil, err
	}
	answers, err := ask(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the client quotas of the source cluster: %w", err)
	}
	after, err := t.copiedFromHere(ctx)
	if err != nil {
		return nil, err
	}
	there := maps.Clone(answers[0].Value)
	if len(there) > quotasMax {
		return nil, kafka.Errorf(kafka.PolicyViolation, "the source has %d quota entities, but a link copies at most %d. Set "+
			"quota.sync.enable=false, and set the quotas with 'hawser apply'", len(there), quotasMax)
	}
	maps.DeleteFunc(there, func(entity aclplan.QuotaEntity, _ map[string]float64) bool {
		key := meta.QuotaEntity(entity).Key()
		return before[key] || after[key]
	})
	img := t.broker.Metadata.Image()
	copied, others := t.sortQuotas(img, there)
	changes := aclplan.SyncQuotas(there, copied, others, t.link.Settings().Quotas.FactorOf(img.Links[t.id]))
	maps.DeleteFunc(changes, func(entity aclplan.QuotaEntity, _ map[string]float64) bool {
		return slices.ContainsFunc(answers, func(a agreement.Answer[aclplan.Quotas]) bool {
			return !maps.Equal(a.Value[entity], answers[0].Value[entity])
		})
	})
	if len(changes) == 0 {
		return changes, nil
	}
	moved, err := t.Moved(ctx)
	maps.DeleteFunc(changes, func(entity aclplan.QuotaEntity, limits map[string]float64) bool {
		return moved.User(entity.User) && (len(limits) == 0 || copied[entity] == nil) // one of the clusters has removed it
	})
	return changes, err
}

// sortQuotas returns the quotas of this cluster that follow the source, and those that keep the link from copying theirs.
func (t *Tasks) sortQuotas(img *meta.Image, source aclplan.Quotas) (copied, others aclplan.Quotas) {
	copied, others = stored.SyncedQuotas(img, t.id), aclplan.Quotas{}
	for entity, q := range img.Quotas {
		e := aclplan.QuotaEntity(entity)
		switch _, wanted := source[e]; {
		case copied[e] != nil, stored.MayShare(img, t.id, q.Link):
		case wanted && t.mayChange(img, q):
			copied[e] = q.Values
		default:
			others[e] = q.Values
		}
	}
	return copied, others
}

// mayChange reports whether an entry is missing, or belongs to this link or to a deleted one.
func (t *Tasks) mayChange(img *meta.Image, q *meta.Quota) bool {
	return q == nil || q.Link == t.id || !q.Link.IsZero() && img.Links[q.Link] == nil
}

func (t *Tasks) changeQuotas(ctx context.Context, changes aclplan.Quotas) error {
	mayList := len(changes) > 0 && t.broker.MayListAccess(ctx, t.id)
	for some := range slices.Chunk(changes.Entities(), stored.BatchMax-1) {
		var entries []event.AuditEntry
		err := t.broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
			entries = nil
			if img.Links[t.id] == nil || !outage.FollowsSource(img, t.id) || !t.link.Settings().Quotas.Enabled {
				return nil, nil
			}
			var out []meta.Change
			listed, listing := stored.AlsoQuotas(img, t.id), aclplan.Quotas{}
			for _, entity := range some {
				q := &meta.Quota{Entity: meta.QuotaEntity(entity), Values: changes[entity], Link: t.id}
				switch now := img.Quotas[q.Entity]; {
				case listed[entity] != nil, mayList && now != nil && stored.MayShare(img, t.id, now.Link):
					listing[entity] = q.Values
				case t.mayChange(img, now):
					out, entries = append(out, meta.PutQuota(q)), append(entries, t.quotaEntry(entity, q.Values))
				}
			}
			return append(out, stored.ListAlso(img.Links[t.id], nil, listing)), nil
		})
		if err != nil {
			return fmt.Errorf("store client quotas: %w", err)
		}
		if t.broker.Audit != nil && len(entries) > 0 {
			t.broker.Audit(entries...)
		}
	}
	return nil
}

func (t *Tasks) quotaEntry(entity aclplan.QuotaEntity, limits map[string]float64) event.AuditEntry {
	entry := event.AuditEntry{Verb: "sync-client-quotas", Link: t.name, Users: []string{entity.String()}, Configs: slices.Sorted(maps.Keys(limits))}
	if len(limits) == 0 {
		entry.Verb = "sync-delete-client-quotas"
	}
	return entry
}

func (t *Tasks) quotaConditions() Conditions {
	set := t.link.Settings().Quotas
	return Conditions{Enabled: set.Enabled, Blocked: t.blockedOrFailedOver(), Period: set.Period}
}

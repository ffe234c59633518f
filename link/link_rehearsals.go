package link

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/recovery/rehearsal"
	"github.com/hawserio/hawser/link/recovery/rewind"
	"github.com/hawserio/hawser/link/remote/failure"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// Rehearsals serves clones. Any broker can do that.
type Rehearsals struct {
	Links *Links
	// Broker returns the configs that a clone needs to treat the clients of a listener as this broker does.
	Broker func(listener string) (rehearsal.Broker, error)
	Sign   func(text []byte) (string, error)
}

func (rs Rehearsals) leases(name string) (rehearsal.Leases, error) {
	_, rec, err := rs.Links.named(name)
	if err != nil {
		return rehearsal.Leases{}, err
	}
	return rehearsal.Leases{Broker: rs.Links.broker, Link: rec.ID}, nil
}

// StartRehearsal plans a failover without carrying it out, and describes the cluster that it would leave.
func (rs Rehearsals) StartRehearsal(ctx context.Context, name string, rq rehearsal.Request) (begun api.Rehearsal, _ error) {
	img, rec, err := rs.Links.named(name)
	if err != nil {
		return begun, err
	}
	names, err := selected(nil, cmp.Or(rq.Pattern, ".*"), matched(img, rec, mirror.FailoverAsked))
	if err != nil {
		return begun, err
	}
	mirrors := slices.DeleteFunc(stored.Mirrors(img, rec.ID), func(m stored.Mirror) bool {
		_, named := slices.BinarySearch(names, m.Topic.Name)
		return !named || !m.State.Live()
	})
	r := rs.Links.runner(rec.ID)
	configs, err := rs.Broker(rq.Listener)
	switch {
	case r == nil:
		return begun, failure.NotRunning(name)
	case err != nil:
		return begun, failure.OfRequest("%v.", err)
	case len(mirrors) == 0:
		return begun, failure.OfRequest("Cluster link '%s' has no mirror topic to rehearse with. STOPPED topics do not count.", name)
	}
	leases := rehearsal.Leases{Broker: rs.Links.broker, Link: rec.ID}
	id, err := leases.Begin(ctx)
	if err != nil {
		return begun, recoveryError("store the rehearsal", err)
	}
	if begun, err = r.planRehearsal(ctx, rec, mirrors, rq.State, configs); err == nil {
		var summary []byte
		if summary, err = json.Marshal(begun.Planned); err == nil {
			begun.ID, err = id, leases.Renew(ctx, id, summary)
		}
	}
	if err != nil {
		_, _ = leases.End(context.WithoutCancel(ctx), id, false) // otherwise its lease ends it
		return begun, recoveryError("plan the rehearsal", err)
	}
	return begun, nil
}

func (r *runner) planRehearsal(ctx context.Context, link *meta.Link, mirrors []stored.Mirror, state rewind.Request,
	configs rehearsal.Broker) (api.Rehearsal, error) {
	p, err := r.rewinder.Plan(ctx, mirrors, state)
	if err != nil {
		return api.Rehearsal{}, err
	}
	p.Gap = settings.OffsetGap(link)
	clone, err := rehearsal.Describe(ctx, r.ls.broker, mirrors, p)
	if err != nil {
		return api.Rehearsal{}, err
	}
	clone.Broker = configs
	planned := api.RehearsalPlanned{Started: reportTime(p.SinceMs), Consistent: p.Consistent, Topics: len(mirrors), TransactionsRemoved: p.Dropped,
		Unproven: p.Unproven, RecordsNotMirrored: new(int64), RPOMs: new(int64)}
	if p.AsOfMs != 0 {
		planned.AsOf = reportTime(p.AsOfMs)
	}
	img, h := r.ls.env.Metadata.Image(), hear(r.ls, ReportAsked{Links: []kafka.TopicID{r.id}})
	for _, m := range mirrors {
		for _, part := range p.Topics[m.Topic.ID].Parts {
			planned.Partitions, planned.OffsetsRemoved = planned.Partitions+1, planned.OffsetsRemoved+int64(part.End-part.To)
		}
		for _, lag := range lags(img, m, r.view(img, m, h), r.ls.env.Now()) {
			addLoss(&planned, lag)
		}
	}
	text, err := json.Marshal(clone)
	return api.Rehearsal{LeaseMs: rehearsal.Lease.Milliseconds(), Planned: planned, Clone: text}, err
}

// addLoss adds what a partition lacks. One unknown value makes the total unknown.
func addLoss(planned *api.RehearsalPlanned, lag Lag) {
	if lag.Records == LagUnknown {
		planned.RecordsNotMirrored = nil
	} else if planned.RecordsNotMirrored != nil {
		*planned.RecordsNotMirrored += lag.Records
	}
	if lag.RPO == nil {
		planned.RPOMs = nil
	} else if planned.RPOMs != nil {
		*planned.RPOMs = max(*planned.RPOMs, lag.RPO.Milliseconds())
	}
}

func reportTime(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339Nano) }

// RenewRehearsal begins the lease of a rehearsal again.
func (rs Rehearsals) RenewRehearsal(ctx context.Context, name, id string) error {
	leases, err := rs.leases(name)
	if err != nil {
		return err
	}
	return recoveryError("renew the rehearsal", leases.Renew(ctx, id, nil))
}

// ReadForRehearsal reads a mirror partition for a clone.
func (rs Rehearsals) ReadForRehearsal(ctx context.Context, name, id string, read rehearsal.Read) (rehearsal.Records, error) {
	leases, err := rs.leases(name)
	if err != nil {
		return rehearsal.Records{}, err
	}
	records, err := leases.Records(ctx, id, read)
	return records, recoveryError("read the mirror topic", err)
}

// EndRehearsal lets the mirror topics delete again. It returns a signed report, unless observed is nil.
func (rs Rehearsals) EndRehearsal(ctx context.Context, name, id, principal string, observed *api.RehearsalObserved) (string, error) {
	leases, err := rs.leases(name)
	if err != nil {
		return "", err
	}
	ended, err := leases.End(ctx, id, observed != nil && observed.Failure == "" && observed.Worked())
	if err != nil || observed == nil {
		return "", recoveryError("end the rehearsal", err)
	}
	report := api.RehearsalReport{ClusterID: rs.Links.env.Metadata.Image().Cluster.ID, LinkName: name, ID: id, Principal: principal,
		Ended: reportTime(rs.Links.env.Now().UnixMilli()), Observed: *observed}
	if err := json.Unmarshal(ended.Summary, &report.Planned); err != nil {
		return "", failure.OfBroker("read the plan of the rehearsal", err)
	}
	text, err := json.Marshal(report)
	if err != nil {
		return "", failure.OfBroker("write the report", err)
	}
	return rs.Sign(text)
}

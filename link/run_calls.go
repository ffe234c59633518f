package link

import (
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/check/verify"
	"github.com/hawserio/hawser/link/clients"
	"github.com/hawserio/hawser/link/clients/forward"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/mirroring/progress"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/recovery/aside"
	"github.com/hawserio/hawser/link/recovery/guard"
	"github.com/hawserio/hawser/link/recovery/rehearsal"
	"github.com/hawserio/hawser/link/recovery/rewind"
	"github.com/hawserio/hawser/link/recovery/window"
	"github.com/hawserio/hawser/link/repair/replay"
	"github.com/hawserio/hawser/link/schemas"
)

// Calls returns what this broker answers when the coordinator of a link calls it; see Cluster.
func (ls *Links) Calls() leaders.Table {
	table := leaders.Table{}
	leaders.Serve(table, func(kafka.TopicID) (*local.Broker, error) { return ls.broker, nil }, append(leaders.Methods(), clients.TraceCall, clients.SinksCall,
		clients.ConnectorsQuery, leaders.WritersCall, schemas.SampleQuery, schemas.LogQuery)...)
	leaders.Serve(table, func(kafka.TopicID) (*Links, error) { return ls, nil }, reportCall)
	leaders.Serve(table, partOf(ls, func(r *runner) *progress.Partitions { return r.partitions }), progress.Methods()...)
	leaders.Serve(table, partOf(ls, func(r *runner) *runner { return r }), targetStateCall, heardCall)
	leaders.Serve(table, partOf(ls, func(r *runner) *verify.Leader { return r.verifier }), verify.Methods()...)
	leaders.Serve(table, partOf(ls, func(r *runner) *writer.Leader { return r.pusher }), writer.Methods()...)
	leaders.Serve(table, partOf(ls, func(r *runner) *forward.Forwarder { return r.clients.Forwarder }), forward.SurveyQuery, forward.BusyCall)
	leaders.Serve(table, partOf(ls, func(r *runner) *clients.Bootstrap { return r.clients.Bootstrap }), clients.StatusCall)
	leaders.Serve(table, func(kafka.TopicID) (*clients.Courses, error) { return ls.Courses(), nil }, clients.GuestsCall, clients.ReleaseCall)
	leaders.Serve(table, func(kafka.TopicID) (*clients.Arrivals, error) { return ls.Arrivals(), nil }, clients.JoinsCall, clients.BlindCall)
	leaders.Serve(table, func(kafka.TopicID) (*clients.Sightings, error) { return ls.Sightings(), nil }, clients.SeenCall)
	leaders.Serve(table, partOf(ls, func(r *runner) *window.Keeper { return r.rewinder.Keeper }), window.Methods()...)
	leaders.Serve(table, partOf(ls, func(r *runner) *guard.Guard { return r.guard }), guard.Methods()...)
	leaders.Serve(table, func(kafka.TopicID) (*local.Broker, error) { return ls.broker, nil },
		slices.Concat(aside.Methods(), rewind.Methods(), rehearsal.Methods(), replay.Methods())...)
	return table
}

// partOf finds a part of a running link.
func partOf[S any](ls *Links, part func(*runner) S) func(kafka.TopicID) (S, error) {
	return func(link kafka.TopicID) (none S, _ error) {
		ls.follow(ls.env.Metadata.Image()) // the link may be new
		if r := ls.runner(link); r != nil {
			return part(r), nil
		}
		return none, kafka.Errorf(kafka.CoordinatorLoadInProgress, "The link does not run on broker %d.", ls.env.Cluster.Self())
	}
}

// Site implements leaders.Site.
func (ls *Links) Site() (*local.Broker, kafka.TopicID) { return ls.broker.Site() }

// Opened begins to fetch mirror partitions that this broker leads now.
func (ls *Links) Opened(ids []kafka.PartitionID) {
	img := ls.env.Metadata.Image()
	for _, id := range ids {
		if rec := img.Mirrors[id.Topic]; rec != nil {
			if r := ls.runner(rec.Link); r != nil {
				r.Wake()
			}
		}
	}
}

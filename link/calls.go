package link

import (
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/fetching"
	"github.com/hawserio/hawser/link/leaders"
	"github.com/hawserio/hawser/link/records"
	"github.com/hawserio/hawser/link/verify"
)

// Calls returns what this broker answers when the coordinator of a link calls it; see Cluster.
func (ls Reporter) Calls() leaders.Table {
	table := leaders.Table{}
	leaders.Serve(table, func(kafka.TopicID) (*records.Broker, error) { return ls.broker, nil }, leaders.Methods()...)
	leaders.Serve(table, func(kafka.TopicID) (Reporter, error) { return ls, nil }, reportCall)
	leaders.Serve(table, partOf(ls.Links, func(r *runner) *fetching.Partitions { return r.partitions }), fetching.Methods()...)
	leaders.Serve(table, partOf(ls.Links, func(r *runner) *verify.Leader { return r.verifier }), verify.Methods()...)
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
func (ls Reporter) Site() (*records.Broker, kafka.TopicID) { return ls.broker.Site() }

// Opened begins to fetch mirror partitions that this broker leads now.
func (ls Coordinator) Opened(ids []kafka.PartitionID) {
	img := ls.env.Metadata.Image()
	for _, id := range ids {
		if rec := img.Mirrors[id.Topic]; rec != nil {
			if r := ls.runner(rec.Link); r != nil {
				r.Wake()
			}
		}
	}
}

package link

import (
	"context"
	"errors"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/pushing/carry"
	"github.com/hawserio/hawser/link/recovery/rewind"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/access"
)

// SourceOf implements push.Link.
func (l pushingLink) SourceOf(link kafka.TopicID) (source.Target, error) {
	return l.runner.ls.clusterOf(link)
}

// RewinderOf implements push.Link.
func (l pushingLink) RewinderOf(link kafka.TopicID) *rewind.Rewinder {
	if r := l.runner.ls.runner(link); r != nil {
		return r.rewinder
	}
	return nil
}

// WereDeletedOver implements push.Link.
func (l pushingLink) WereDeletedOver(ctx context.Context, link kafka.TopicID, lacking int) bool {
	r := l.runner.ls.runner(link)
	return r != nil && r.guard.WereDeleted(ctx, lacking)
}

// clusterOf returns the other cluster of a link, for reading.
func (ls *Links) clusterOf(link kafka.TopicID) (source.Target, error) {
	r := ls.runner(link)
	if r == nil || !r.remote.Reachable() {
		return nil, errors.New("that cluster does not answer")
	}
	return r.remote.Source()
}

// namesMax limits the time for which the pushes of a move wait for its source.
const namesMax = 5 * time.Second

// SourceNames implements push.Link.
func (l pushingLink) SourceNames(ctx context.Context) access.Names {
	r := l.runner.ls.runner(l.Settings().Push.Move)
	if r == nil {
		return nil
	}
	from, err := r.remote.Source()
	if _, blocked := r.remote.Blocked(); blocked || err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, namesMax)
	defer cancel()
	names, _ := carry.ReadNames(ctx, from, r.remote.Settings()) // the link's own tasks show such errors
	return names
}

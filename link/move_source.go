package link

import (
	"errors"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
)

// SourceOf implements push.Link.
func (l pushingLink) SourceOf(link kafka.TopicID) (source.Target, error) {
	return l.runner.ls.clusterOf(link)
}

// clusterOf returns the other cluster of a link, for reading.
func (ls *Links) clusterOf(link kafka.TopicID) (source.Target, error) {
	r := ls.runner(link)
	if r == nil || !r.remote.Reachable() {
		return nil, errors.New("that cluster does not answer")
	}
	return r.remote.Source()
}

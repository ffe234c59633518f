package link

import (
	"errors"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
)

// SourceOf implements push.Link.
func (l pushingLink) SourceOf(link kafka.TopicID) (source.Target, error) {
	r := l.runner.ls.runner(link)
	if r == nil || !r.remote.Reachable() {
		return nil, errors.New("the source does not answer")
	}
	return r.remote.Source()
}

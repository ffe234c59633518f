package backend

import (
	"cmp"
	"context"
	"slices"

	"github.com/hawserio/hawser/link/pushing/push"
	"github.com/hawserio/hawser/link/state/stored"
)

// Push implements rest.Pushes.
func (l *Links) Push(ctx context.Context, name string, cmd push.Command) ([]push.Outcome, error) {
	return l.push.ask(ctx, linkAsked{Link: name, Push: &cmd})
}

// Pushes implements rest.Pushes. The pushes of a link whose coordinator does not answer are shown as they are stored, without a lag.
func (l *Links) Pushes(name string) ([]push.Info, error) {
	if l.b.Router.View == nil || !stored.HasPushesOrReturns(l.b.Metadata.Image()) {
		return l.Links.Pushes(name)
	}
	names := l.names()
	if name != "" {
		if _, err := l.Links.Pushes(name); err != nil {
			return nil, err
		}
		names = []string{name}
	}
	list, unknown := askAll(context.Background(), l.pushes, linkAsked{Links: names})
	for name := range unknown {
		list = append(list, l.PushesOf([]string{name})...)
	}
	slices.SortFunc(list, func(a, b push.Info) int { return cmp.Or(cmp.Compare(a.Link, b.Link), cmp.Compare(a.Topic, b.Topic)) })
	return list, nil
}

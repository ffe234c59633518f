package backend

import (
	"context"

	"github.com/hawserio/hawser/link/pushing/fence"
)

func fenceCall(b *Backend) linkCall[[]fence.Info] {
	return linkCall[[]fence.Info]{b, "links.fence", true, func(ctx context.Context, a linkAsked) ([]fence.Info, error) {
		return b.Links.Fence(ctx, a.Link, *a.Fence)
	}}
}

func fencesCall(b *Backend) linkCall[[]fence.Info] {
	return linkCall[[]fence.Info]{b, "links.fences", false, func(_ context.Context, a linkAsked) ([]fence.Info, error) {
		return b.Links.Fences(a.Link)
	}}
}

// Fence implements rest.Fences.
func (l *Links) Fence(ctx context.Context, name string, cmd fence.Command) ([]fence.Info, error) {
	return l.fence.ask(ctx, linkAsked{Link: name, Fence: &cmd})
}

// Fences implements rest.Fences.
func (l *Links) Fences(name string) ([]fence.Info, error) {
	return l.fences.askSoon(linkAsked{Link: name})
}

package backend

import (
	"context"
	"time"

	"github.com/hawserio/hawser/cluster/peers"
	"github.com/hawserio/hawser/link/switchover/protect"
	"github.com/hawserio/hawser/rest/api"
)

// switchTime bounds a command to a whole link. It can compare thousands of partitions with their source.
const switchTime = 5 * time.Minute

func statusCall(b *Backend) linkCall[api.LinkStatus] {
	return linkCall[api.LinkStatus]{b, "links.status", false, func(ctx context.Context, a linkAsked) (api.LinkStatus, error) {
		return b.Links.Status(ctx, a.Link, a.Refresh)
	}}
}

func protectCall(b *Backend) linkCall[api.Protection] {
	return linkCall[api.Protection]{b, "links.protect", true, func(ctx context.Context, a linkAsked) (api.Protection, error) {
		return b.Links.Protect(ctx, a.Link, *a.Protect)
	}}
}

func switchCall(b *Backend) linkCall[api.SwitchPlan] {
	return linkCall[api.SwitchPlan]{b, "links.switch", true, func(ctx context.Context, a linkAsked) (api.SwitchPlan, error) {
		return b.Links.Switch(ctx, a.Link, *a.Switch)
	}}
}

func outageReportCall(b *Backend) linkCall[string] {
	return linkCall[string]{b, "links.outage-report", false, func(_ context.Context, a linkAsked) (string, error) {
		return b.Links.OutageReport(a.Link)
	}}
}

func addSwitchoverCalls(b *Backend, methods peers.Methods) {
	statusCall(b).addTo(methods)
	protectCall(b).addTo(methods)
	switchCall(b).addTo(methods)
	outageReportCall(b).addTo(methods)
}

// Status implements rest.Switchovers.
func (l *Links) Status(ctx context.Context, name string, refresh bool) (api.LinkStatus, error) {
	return statusCall(l.b).ask(ctx, linkAsked{Link: name, Refresh: refresh})
}

// Protect implements rest.Switchovers.
func (l *Links) Protect(ctx context.Context, name string, rq protect.Request) (api.Protection, error) {
	return protectCall(l.b).ask(ctx, linkAsked{Link: name, Protect: &rq})
}

// Switch implements rest.Switchovers.
func (l *Links) Switch(ctx context.Context, name string, cmd protect.Command) (api.SwitchPlan, error) {
	ctx, cancel := context.WithTimeout(ctx, switchTime)
	defer cancel()
	return switchCall(l.b).ask(ctx, linkAsked{Link: name, Switch: &cmd})
}

// OutageReport implements rest.Switchovers.
func (l *Links) OutageReport(name string) (string, error) {
	return outageReportCall(l.b).askSoon(linkAsked{Link: name})
}

package resttest

import (
	"context"
	"time"

	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/link/switchover/protect"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// These links have no source, so they cannot be protected or switched as a whole.

// Status implements rest.Switchovers.
func (ls *Links) Status(_ context.Context, name string, _ bool) (api.LinkStatus, error) {
	state := switching.Read(switching.Records{Image: &meta.Image{}, Link: &meta.Link{Name: name}}, time.Now())
	return explain.Status(switching.Judge(state, switching.Wait{}, switching.NewFacts())), ls.exists(name)
}

// Protect implements rest.Switchovers.
func (ls *Links) Protect(_ context.Context, name string, _ protect.Request) (api.Protection, error) {
	return api.Protection{Configs: []api.ConfigData{}, Set: []string{}, NotSet: []string{"Everything: the link has no source."}, Warnings: []string{}},
		ls.exists(name)
}

// Switch implements rest.Switchovers.
func (ls *Links) Switch(_ context.Context, name string, _ protect.Command) (api.SwitchPlan, error) {
	return api.SwitchPlan{Lines: []api.PlanLine{}, Warnings: []string{},
		Obstacles: []api.Obstacle{{Code: "SOURCE_DOWN", Message: "The link has no source."}}}, ls.exists(name)
}

// OutageReport implements rest.Switchovers.
func (ls *Links) OutageReport(name string) (string, error) {
	if err := ls.exists(name); err != nil {
		return "", err
	}
	return "", &link.Error{Kind: link.NotFound, Text: "Cluster link '" + name + "' has no report of an outage."}
}

func (ls *Links) exists(name string) error {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	_, err := ls.find(name)
	return err
}

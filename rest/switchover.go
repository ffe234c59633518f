package rest

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/link/switchover/protect"
	"github.com/hawserio/hawser/rest/api"
)

// Switchovers treats links as a whole.
type Switchovers interface {
	Status(ctx context.Context, link string, refresh bool) (api.LinkStatus, error)
	Protect(ctx context.Context, link string, rq protect.Request) (api.Protection, error)
	Switch(ctx context.Context, link string, cmd protect.Command) (api.SwitchPlan, error)
	OutageReport(link string) (string, error)
}

func getLinkStatus(c *call) error {
	refresh, err := c.queryBool("refresh", false)
	if err != nil {
		return err
	}
	status, err := c.Links.Status(c.r.Context(), c.linkName(), refresh)
	if err != nil {
		return err
	}
	status.Metadata.Self = c.self("links", escape(c.linkName()), "status")
	c.restrictStatus(&status)
	c.markDenied(status.View)
	if status.NextAction == api.ActionFailover && status.Standby == nil && !c.allowed(Alter, Resource{Type: "CLUSTER"}) { // permissions on the topics are enough for this one
		status.NextAction, status.NextCommand = api.ActionOther, "hawser mirror failover --pattern '.*' --wait --link "+shellword.Quote(c.linkName())
	}
	return c.json(http.StatusOK, status)
}

func protectLink(c *call) (err error) {
	var rq protect.Request
	if err := c.body(&rq.ProtectRequest, bodyRequired); err != nil {
		return err
	}
	if rq.ValidateOnly, err = c.validateOnly(); err != nil {
		return err
	}
	if rq.RemoveAdmin && len(rq.AdminConfigs) > 0 {
		return badRequest("admin_configs and remove_admin are both set. Set only one of them.")
	}
	if rq.Admin, err = c.adminOf(&rq.AdminConfigs); err != nil {
		return err
	}
	done, err := c.Links.Protect(c.r.Context(), c.linkName(), rq)
	if err != nil {
		return err
	}
	for _, one := range done.Configs {
		c.audited.configs = append(c.audited.configs, one.Name)
	}
	return c.json(http.StatusOK, done)
}

// adminOf takes the credentials out of a request, and notes their names for the audit log.
func (c *call) adminOf(list *[]api.ConfigData) (map[string]string, error) {
	for _, one := range *list {
		c.audited.configs = append(c.audited.configs, "admin:"+one.Name)
	}
	defer func() { *list = nil }()
	return c.credentialsOf(c.linkName(), *list)
}

const pauseMax = 24 * time.Hour

func checkSourcePrincipal(principal string) error {
	if kind, name, _ := strings.Cut(principal, ":"); principal != "" && (kind == "" || name == "" || name == "*") {
		return badRequest("The principal '%s' is not that of one user, such as User:hawser.", principal)
	}
	return nil
}

func failOverLink(c *call) (err error) {
	cmd := protect.Command{Failover: &api.FailoverRequest{}}
	rq := cmd.Failover
	if err := c.body(rq, bodyRequired); err != nil {
		return err
	}
	if err := checkSwitchOptions(*rq); err != nil {
		return err
	}
	c.audited.topics = rq.Leave[:min(len(rq.Leave), auditedMax)]
	c.audited.forced = rq.Mode == api.Emergency || rq.ConfirmedMode == api.Emergency || rq.AsOfMs != 0
	if cmd.Admin, err = c.adminOf(&rq.AdminConfigs); err != nil {
		return err
	}
	return c.switchLink(cmd)
}

func checkSwitchOptions(rq api.FailoverRequest) error {
	switch {
	case !slices.Contains([]string{"", api.Planned, api.Emergency}, rq.Mode):
		return badRequest("The field 'mode' is '%s'. Use %s or %s, or leave it out.", rq.Mode, api.Planned, api.Emergency)
	case !slices.Contains([]string{"", api.Planned, api.Emergency}, rq.ConfirmedMode):
		return badRequest("The field 'confirmed_mode' is '%s'. Use the mode of the plan that was agreed to, or leave it out.", rq.ConfirmedMode)
	case rq.MaxRPOMs != nil && *rq.MaxRPOMs < 0:
		return badRequest("The field 'max_rpo_ms' is %d. It must not be negative.", *rq.MaxRPOMs)
	case rq.MaxPauseMs < 0 || rq.MaxPauseMs > pauseMax.Milliseconds():
		return badRequest("The field 'max_pause_ms' is %d. It must be between 0 and %d.", rq.MaxPauseMs, pauseMax.Milliseconds())
	case rq.AsOfMs < 0 || rq.AsOfMs > 0 && rq.Mode == api.Planned:
		return badRequest("The field 'as_of_ms' must be a Unix time in ms, and cannot be used with the mode %s.", api.Planned)
	}
	return checkSourcePrincipal(rq.SourcePrincipal)
}

func failBackLink(c *call) (err error) {
	cmd := protect.Command{Failback: &api.FailbackRequest{}}
	rq := cmd.Failback
	if err := c.body(rq, bodyRequired); err != nil {
		return err
	}
	if err := checkSwitchOptions(cmd.SwitchRequest()); err != nil {
		return err
	}
	named := slices.Concat(rq.Recreate, rq.TranslateOffsets, rq.Delete)
	if rq.FalseAlarm && (len(named)+len(rq.Leave) > 0 || rq.Prepare || rq.AcceptDifference || rq.NewClusterID != "") {
		return badRequest("A false alarm leaves the source as it is, so it takes no options for single topics, and cannot be prepared. Leave those out.")
	}
	c.audited.topics = named[:min(len(named), auditedMax)]
	c.audited.forced = len(named) > 0 || rq.NoLock || rq.AcceptDifference || rq.NewClusterID != "" || rq.Mode == api.Emergency ||
		rq.ConfirmedMode == api.Emergency
	if cmd.Admin, err = c.adminOf(&rq.AdminConfigs); err != nil {
		return err
	}
	return c.switchLink(cmd)
}

func cancelSwitch(c *call) error { return c.switchLink(protect.Command{Cancel: true}) }

// switchLink needs no permission for single topics: ALTER on the cluster can grant each of them.
func (c *call) switchLink(cmd protect.Command) (err error) {
	if cmd.ValidateOnly, err = c.validateOnly(); err != nil {
		return err
	}
	cmd.Principal = c.principal
	p, err := c.Links.Switch(c.r.Context(), c.linkName(), cmd)
	if err != nil {
		return err
	}
	c.audited.gap = p.OffsetGap
	if len(p.Obstacles) > 0 {
		c.audited.failed = fmt.Sprintf("%d obstacles: %s", len(p.Obstacles), p.Obstacles[0].Message)
	}
	return c.json(http.StatusOK, p)
}

func getOutageReport(c *call) error {
	signed, err := c.Links.OutageReport(c.linkName())
	if err != nil {
		return err
	}
	return c.json(http.StatusOK, api.SignedOutageReport{SignedReport: signed})
}

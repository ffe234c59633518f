package rest

import (
	"net/http"

	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/pushing/push"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/rest/api"
)

func getReadiness(c *call) error {
	// The report names groups, principals and quotas of the source. Listing those of this cluster needs the same permissions.
	if cluster := (Resource{Type: "CLUSTER"}); !c.allowed(Alter, cluster) && !c.allowed(DescribeConfigs, cluster) {
		return forbidden(c.principal, DescribeConfigs, cluster)
	}
	refresh, err := c.queryBool("refresh", false)
	if err != nil {
		return err
	}
	report, err := c.Links.Readiness(c.r.Context(), c.linkName(), refresh)
	if err != nil {
		return err
	}
	out := api.Readiness{Kind: api.KindReadiness, Metadata: api.Metadata{Self: c.self("links", escape(c.linkName()), "readiness")},
		LinkName: c.linkName(), Ready: report.Open(readiness.Error) == 0, Findings: []api.Finding{}}
	out.ReadyFor = report.ReadyFor
	out.LastRehearsalMs, out.WayBack, out.FailbackTrial = report.LastRehearsalMs, report.WayBack, report.Trial
	out.ClientAddresses = report.Addresses
	if !report.Read.IsZero() {
		out.SourceReadMs = report.Read.UnixMilli()
	}
	if loss := report.Loss; loss != nil {
		out.Loss = &api.FailoverLoss{Topics: loss.Topics, TopicsBehind: loss.Behind, RecordsAtLeast: loss.Records}
		if !loss.Since.IsZero() {
			out.Loss.SinceMs = loss.Since.UnixMilli()
		}
	}
	for _, f := range report.Findings {
		out.Findings = append(out.Findings, api.Finding{Code: f.Code, Subject: f.Subject, Severity: f.Severity, Message: f.Text, Fix: f.Fix,
			FixAll: f.FixAll, Acknowledged: f.Acknowledged, Acknowledgement: api.Acknowledgement(f.Code, f.Subject),
			Action: explain.Action(api.LinkClusters{}, f.Advice)})
	}
	return c.json(http.StatusOK, out)
}

func tryFailback(c *call) (err error) {
	var rq api.FailbackTrialRequest
	if err := c.body(&rq, bodyRequired); err != nil {
		return err
	}
	cmd := push.TrialCommand{Principal: rq.Principal}
	if err := checkPrincipal(rq.Principal); err != nil {
		return err
	}
	if cmd.ValidateOnly, err = c.validateOnly(); err != nil {
		return err
	}
	if cmd.Configs, err = c.credentialsOf(c.linkName(), rq.Configs); err != nil {
		return err
	}
	out, err := c.Links.TryFailback(c.r.Context(), c.linkName(), cmd)
	if err != nil {
		return err
	}
	return c.json(http.StatusOK, api.FailbackTrialResponse{Kind: api.KindFailbackTrial, Changes: append([]string{}, out.Changes...), Result: out.Result,
		Metadata: api.Metadata{Self: c.self("links", escape(c.linkName()), "readiness")}})
}

package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

type findingRow struct {
	Severity string `human:"Severity" json:"severity"`
	Code     string `human:"Code" json:"code"`
	Subject  string `human:"Subject" json:"subject"`
	Message  string `human:"Finding" json:"message"`
	Fix      string `human:"Fix" json:"fix"`
}

func (a *app) linkCheck() *cobra.Command {
	var acknowledge []string
	cmd := &cobra.Command{Use: "check <link>", Short: "Show what applications would miss if the source died now", Args: exactArgs("<link>")}
	cmd.Flags().StringArrayVar(&acknowledge, "acknowledge", nil, "accept a `finding` from now on: CODE, or CODE:SUBJECT. A subject can end with *.")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		c, err := a.client(cmd.Context())
		if err == nil && len(acknowledge) > 0 {
			err = acknowledgeFindings(cmd.Context(), c, args[0], acknowledge)
		}
		if err != nil {
			return err
		}
		report, err := c.Readiness(cmd.Context(), args[0], true)
		if err == nil {
			err = a.printReadiness(report)
		}
		if err == nil && !report.Ready {
			return fmt.Errorf("link %q is not ready for a failover. Fix the errors above, or accept one with --acknowledge CODE:SUBJECT", args[0])
		}
		return err
	}
	return cmd
}

func acknowledgeFindings(ctx context.Context, c *client.Client, link string, entries []string) error {
	const key = "check.acknowledged"
	configs, err := c.LinkConfigs(ctx, link)
	if err != nil {
		return err
	}
	for _, cfg := range configs {
		if cfg.Name == key && cfg.Value != nil && *cfg.Value != "" {
			entries = append(entries, strings.Split(*cfg.Value, ",")...)
		}
	}
	slices.Sort(entries)
	value := strings.Join(slices.Compact(entries), ",")
	return c.AlterLinkConfigs(ctx, link, []api.AlterConfig{{Name: key, Value: &value}}, client.Do)
}

func (a *app) printReadiness(report api.Readiness) error {
	if a.format != "human" {
		return a.printData(report)
	}
	var rows []findingRow
	for _, f := range report.Findings {
		if !f.Acknowledged {
			rows = append(rows, findingRow{f.Severity, f.Code, f.Subject, f.Message, f.Fix})
		}
	}
	if len(rows) > 0 {
		if err := printRows(a, rows); err != nil {
			return err
		}
	}
	summary := "The source has not been read yet."
	if report.SourceReadMs > 0 {
		summary = "The source was read at " + time.UnixMilli(report.SourceReadMs).UTC().Format(time.RFC3339) + "."
	}
	if report.LastRehearsalMs > 0 {
		summary += " The last rehearsal ended at " + time.UnixMilli(report.LastRehearsalMs).UTC().Format(time.RFC3339) + "."
	}
	if n := len(report.Findings) - len(rows); n > 0 {
		summary += fmt.Sprintf(" Acknowledged findings: %d.", n)
	}
	if report.Ready {
		summary += fmt.Sprintf(" Link %q is ready for a failover.", report.LinkName)
	}
	return a.say("%s", summary)
}

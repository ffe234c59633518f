package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

func (a *app) linkReport() *cobra.Command {
	var file, page string
	var earlier uint
	cmd := &cobra.Command{Use: "report <link>", Short: "Show the signed report of the last outage", Args: exactArgs("<link>"),
		Long: "Show when a link was failed over and back, by whom, what was lost, what returned, and what was verified.\n" +
			"The next failover replaces the report, so save it. If the standby is a Kafka, later reports include its last five emergencies.\n" +
			"Check a saved one with 'hawser mirror check-report'.",
		Example: "  hawser link report prod --report outage.jws --page outage.html"}
	cmd.Flags().StringVar(&file, "report", "", "write the signed report to this `file`")
	cmd.Flags().StringVar(&page, "page", "", "write the report as an HTML page to this `file`")
	cmd.Flags().UintVar(&earlier, "earlier", 0, "show the earlier emergency with this `number`, where 1 is the newest")
	cmd.RunE = a.withClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
		signed, err := c.OutageReport(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		var report api.OutageReport
		key, err := readReport(signed, &report)
		if err != nil {
			return err
		}
		if earlier > uint(len(report.Earlier)) {
			return fmt.Errorf("the report has no earlier emergency with the number %d. Leave out --earlier to list those that it has", earlier)
		} else if earlier > 0 {
			report = report.Earlier[earlier-1]
		}
		source, standby := clustersOfOutage(report)
		shown := shownReport{Title: "Outage of link " + report.LinkName, Sections: outageSections(report), Key: key, Signed: signed,
			Lead: fmt.Sprintf("Cluster %s was the standby of cluster %s.", standby, source)}
		if err := shown.save(file, page); err != nil {
			return err
		}
		if a.format != "human" {
			return a.printData(report)
		}
		return a.say("%s", shown.text())
	})
	return cmd
}

// clustersOfOutage names the cluster that was live before an outage, and its standby. Two Kafkas may have swapped their roles since then.
func clustersOfOutage(r api.OutageReport) (source, standby string) {
	now := r.Clusters
	if r.StandbyClusterID == "" {
		return namedCluster(now.Source, r.SourceClusterID), namedCluster(now.Here, r.ClusterID)
	}
	if now.Source.ID == r.StandbyClusterID {
		now.Source, now.Target = now.Target, now.Source
	}
	return namedCluster(now.Source, r.SourceClusterID), namedCluster(now.Target, r.StandbyClusterID)
}

// switchHeading names the switch that began an outage. Between two Kafkas, that is a failback if it led to the one that was typed as the source.
// One of the two may have been rebuilt with another ID since then.
func switchHeading(r api.OutageReport) string {
	typedSource, typedTarget := r.Clusters.Source, r.Clusters.Target
	if r.Clusters.Reversed {
		typedSource, typedTarget = typedTarget, typedSource
	}
	if r.StandbyClusterID != "" && (r.StandbyClusterID == typedSource.ID || r.SourceClusterID == typedTarget.ID) {
		return "Failback"
	}
	return "Failover"
}

// namedCluster adds its present name to the ID of a cluster, unless another one has replaced it.
func namedCluster(c api.LinkCluster, id string) string {
	if c.ID != id || c.Label() == id {
		return id
	}
	return c.Label() + " (ID " + id + ")"
}

func (a *app) outageReport(ctx context.Context, c *client.Client, link string) (report api.OutageReport, _ error) {
	signed, err := c.OutageReport(ctx, link)
	if err == nil {
		_, err = readReport(signed, &report)
	}
	return report, err
}

// readReport checks the signature of a report, and returns the ID of its key.
func readReport(signed string, into any) (key string, _ error) {
	payload, key, err := api.CheckReport(signed)
	if err == nil {
		err = json.Unmarshal(payload, into)
	}
	if err != nil {
		return "", fmt.Errorf("read the report: %w", err)
	}
	return key, nil
}

func writeReportFile(name, text string) error {
	if name == "" {
		return nil
	}
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		return fmt.Errorf("write the report: %w", err)
	}
	return nil
}

func planLines(lines []api.PlanLine, warnings []string) (texts []string) {
	for _, line := range lines {
		texts = append(texts, line.Verb+" "+line.Text)
	}
	for _, text := range warnings {
		texts = append(texts, "Warning: "+text)
	}
	return texts
}

func outageSections(r api.OutageReport) []reportSection {
	const topicsShown = 10
	source, standby := clustersOfOutage(r)
	sections := []reportSection{{"Clusters", []string{"Source: " + source, "Standby: " + standby}}}
	var loss, lacking, quarantine []string
	if f := r.Failover; f != nil {
		lines := []string{fmt.Sprintf("%s by %s, mode %s.", f.At, cmp.Or(f.Principal, "commands for single topics"), cmp.Or(f.Mode, "unknown"))}
		if f.Writable != "" {
			lines = append(lines, fmt.Sprintf("%s accepted writes at %s.", numbered(f.Topics, "topic"), f.Writable))
		}
		sections = append(sections, reportSection{switchHeading(r), append(lines, planLines(f.Lines, f.Warnings)...)})
		var rpo *time.Duration
		if f.RPOMs != nil {
			rpo = new(time.Duration(*f.RPOMs) * time.Millisecond)
		}
		loss = append(loss, "Highest RPO: "+rpoText("", rpo), "Transactions: "+strings.ReplaceAll(strings.ToLower(cmp.Or(f.Transactions, "unknown")), "_", " "))
	}
	for _, t := range r.Topics {
		if t.Unmirrored != nil && *t.Unmirrored > 0 {
			lacking = append(lacking, fmt.Sprintf("%s %d", t.Name, *t.Unmirrored))
		}
		quarantine = append(quarantine, t.Quarantine...)
	}
	back := cmp.Or(r.Failback, &api.ReportedFailback{})
	unmirrored := "Offsets that only the source had: " + orUnknown(back.Unmirrored, "")
	if len(lacking) > 0 {
		unmirrored += " (" + brief.List(lacking, topicsShown) + ")"
	}
	if r.StandbyClusterID == "" { // only a failback counts them. Between two Kafkas, the repair counts their records
		loss = append(loss, unmirrored)
	}
	if len(quarantine) > 0 {
		loss = append(loss, "Quarantine topics: "+brief.List(quarantine, topicsShown))
	}
	sections = append(append(sections, reportSection{"What was not mirrored", loss}), comparedSections(r)...)
	if len(r.Repairs) > 0 {
		sections = append(sections, reportSection{"Repair", repairLines(r.Repairs)})
	}
	if r.Failback != nil {
		sections = append(sections, reportSection{"Failback", append([]string{fmt.Sprintf("%s by %s.", back.At, back.Principal)}, planLines(back.Lines, back.Warnings)...)})
	}
	result := []string{"The outage has not ended."}
	if r.Ended != "" {
		result[0] = "The outage ended at " + r.Ended + "."
	}
	if r.Ended != "" && r.StandbyClusterID != "" {
		result = append(result, fmt.Sprintf("Now %s is live, and %s is its standby.", r.Clusters.Source.Label(), r.Clusters.Target.Label()))
	}
	if live := r.LiveTopics; live != nil {
		for _, side := range []struct {
			text   string
			topics []string
		}{{"Live on this cluster", live.Here}, {"Live on the other cluster", live.There}, {"Forced to accept writes on both clusters", live.Both},
			{"The live cluster is unknown for", live.Unknown}} {
			if len(side.topics) > 0 {
				result = append(result, side.text+": "+brief.List(side.topics, topicsShown))
			}
		}
	}
	if back.Compared != nil {
		result = append(result, fmt.Sprintf("The records of %s in %s were read back from the source, and were equal.", numbered(*back.Compared, "offset"),
			numbered(back.Topics, "topic")))
	}
	if back.ReadOnlyMs != nil {
		result = append(result, fmt.Sprintf("The switch took %.1f s.", float64(*back.ReadOnlyMs)/1000))
	}
	return append(append(sections, reportSection{"Result", result}), earlierSections(r)...)
}

// comparedSections says what hawser had compared on two Kafkas before their switch.
func comparedSections(r api.OutageReport) []reportSection {
	if r.StandbyClusterID == "" || r.Failover == nil {
		return nil
	}
	s, text := r.Failover.Sample, "The report has no random sample of older records."
	if s.AtMs != 0 {
		text = fmt.Sprintf("Random samples on both Kafkas had %s. The last sample before the switch was at %s.", numbered(s.Records, "equal record"),
			time.UnixMilli(s.AtMs).UTC().Format(time.RFC3339))
	}
	lines := []string{"Hawser reads each record back from the standby after it has copied it.", text}
	if s.Topic != "" {
		lines = append(lines, fmt.Sprintf("Warning: That sample differed in topic %s: %s.", s.Topic, s.Difference))
	}
	return []reportSection{{"What was compared", lines}}
}

// earlierSections lists the emergencies before the switch of a report, if it has any.
func earlierSections(r api.OutageReport) []reportSection {
	var lines []string
	for i, one := range r.Earlier {
		live, standby := clustersOfOutage(one)
		at := cmp.Or(one.Failover, &api.ReportedFailover{}).At
		lines = append(lines, fmt.Sprintf("%s, from %s to %s. To see its report, add --earlier %d.", at, live, standby, i+1))
	}
	if lines == nil {
		return nil
	}
	return []reportSection{{"Earlier emergencies", lines}}
}

// repairLines has a line for each thing that has happened to records.
func repairLines(repairs []api.ReportedRepair) (lines []string) {
	const topicsShown = 10
	line := func(label string, always bool, count func(api.ReportedRepair) int64) {
		var sum int64
		var topics []string
		for _, one := range repairs {
			if n := count(one); n > 0 {
				sum += n
				topics = append(topics, fmt.Sprintf("%s %d", one.Topic, n))
			}
		}
		if sum > 0 {
			lines = append(lines, fmt.Sprintf("%s: %d (%s)", label, sum, brief.List(topics, topicsShown)))
		} else if always {
			lines = append(lines, label+": 0")
		}
	}
	line("Records written without a choice", true, func(r api.ReportedRepair) int64 { return r.Written })
	line("Held back, and delivered by choice", false, func(r api.ReportedRepair) int64 { return r.Delivered })
	line("Held back, and discarded by choice", false, func(r api.ReportedRepair) int64 { return r.Discarded })
	line("Held back, and waiting for a choice", false, func(r api.ReportedRepair) int64 { return r.Waiting })
	return lines
}

package switching

import (
	"strings"

	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/reversal"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// A Kafka that was rebuilt after a disaster has another cluster ID. So has a cluster that a wrong DNS entry leads to, and therefore the operator
// must name the ID. New links then make that Kafka the standby, with a first copy of all topics. It never becomes live by this command, because
// it is empty.

// The plan of that command, and the status that leads there.
var (
	AcceptsStandby = kind("", "{{.SourceName}} stays live. The rebuilt {{.TargetName}} becomes its standby.")
	AcceptsInPlace = kind("Accept", "cluster {{.List}} at {{.TargetName}}, in the place of cluster {{.Text}}")
	CopiesAllAgain = kind("Copy", "all topics, group offsets, ACLs and quotas from {{.SourceName}} to it. Until then, {{.SourceName}} has no standby")
	GivesUpOld     = kind("", "Records that only cluster {{.Text}} had stay lost, even if it comes back.")
	GivesUpPurged  = kind("", "Hawser mirrors all topics again, and so gives up the records of {{.List}} that the live Kafka has purged.")
	NoNewCluster   = kind("", "No other cluster answers at the address of the standby, so leave out --new-cluster-id.")
	RebuiltAnswers = kind("NEEDS_CLUSTER_ID", "Cluster {{.List}} answers at {{.TargetName}}, which was cluster {{.Text}}. If you have rebuilt that Kafka, "+
		"the next command makes it the standby. Otherwise, check its address, DNS and load balancers.")
	RebuiltIsNoStandby = kind("NEEDS_CLUSTER_ID", "Cluster {{.List}} answers at {{.TargetName}}, which was cluster {{.Text}}, so it cannot take over. If "+
		"you have rebuilt that Kafka, first make it the standby: {{.Use `ACCEPT_CLUSTER` .Name}}. Otherwise, check its address, DNS and load balancers.")
	LiveWasRebuilt = kind("NEEDS_CLUSTER_ID", "Cluster {{.List}} answers at {{.SourceName}}, which was the live cluster {{.Text}}. If you have rebuilt that "+
		"Kafka, it lacks the records. So first make {{.TargetName}} live, and the status then says how the rebuilt Kafka becomes its standby.")
	RepairBeforeRebuilt = kind("NO_STANDBY", "Hawser's copies of {{.List}} have records that the live Kafka lacks, and the new standby takes their place. "+
		"{{.UseFirst `REPAIR`}}.")
)

// acceptRebuilt plans 'link failback --new-cluster-id'.
func (d *deciding) acceptRebuilt(id string) {
	turns, clusters, ask := d.Step.Open(), d.Clusters, IdentifyTarget
	old, live := stored.TargetOf(d.Image, d.Link.ID), d.Link
	if turns { // after a switch, the source is the Kafka that does not take writes
		clusters, ask, old, live = turned(d.Clusters), Identify, d.Link, old
	}
	switch {
	case old == nil || live == nil:
		d.block(Note{Kind: TargetIsDown, Text: "the link to it is missing"})
	case old.RemoteClusterID == id:
		d.Done = true
		d.Summary.add(Note{Kind: AcceptsStandby, Clusters: clusters})
	case d.restoreWaits():
		d.block(Note{Kind: RestoreUnconfirmed, Text: meta.RestoreWaits})
	case !turns && d.needs(Action{Verb: Identify}), d.needs(Action{Verb: ask}):
	case !turns && !d.failed(Identify) && d.Cluster != live.RemoteClusterID:
		d.block(Note{Kind: LiveWasRebuilt, Names: []string{d.Cluster}, Text: live.RemoteClusterID, Clusters: clusters},
			TowardTyped(d.Clusters, obstacle.FailOver))
	case !turns && d.failed(Identify): // hawser's copy is the last one then
		d.block(Note{Kind: OtherIsDown, Text: d.Results[Identify].Text, Clusters: turned(clusters)})
	case d.failed(ask):
		d.block(Note{Kind: CannotCompare, Code: d.Results[ask].Code, Text: d.Results[ask].Text}, obstacle.Wait)
	default:
		found := map[bool]string{true: d.Cluster, false: d.TargetCluster}[turns]
		if d.mayAccept(found, id, old, live, clusters) && (!turns || d.mayLeaveOld(clusters)) {
			d.planRebuilt(id, old.RemoteClusterID, clusters)
			d.Replacement = &Replacement{Turns: turns, Rebuilt: id}
		}
	}
}

// mayAccept reports whether the cluster that answers is the one that the operator has named, and no other part of the pair.
func (d *deciding) mayAccept(found, named string, old, live *meta.Link, clusters api.LinkClusters) bool {
	switch found {
	case old.RemoteClusterID:
		d.Mistake = Note{Kind: NoNewCluster}
	case "", d.Image.Cluster.ID, live.RemoteClusterID:
		d.block(Note{Kind: LeadsHere})
	case named:
		return true
	default:
		d.block(Note{Kind: RebuiltAnswers, Names: []string{found}, Text: old.RemoteClusterID, Clusters: clusters}, obstacle.NewClusterID)
	}
	return false
}

// mayLeaveOld reports whether a pair that has failed over is finished with its old copies, and with all but its old Kafka.
func (d *deciding) mayLeaveOld(clusters api.LinkClusters) bool {
	wait, why := d.reversalWaits()
	left := names(d.Topics, func(t Topic) bool { return hasUnpushed(d.Image, t) })
	switch {
	case d.Step.Fences(), wait == reversal.Opening:
		d.block(Note{Kind: StillFailingOver}, obstacle.Wait)
	case wait == reversal.InCharge, wait == reversal.Closed:
		d.block(Note{Kind: NotStandingYet, Cause: &why, Clusters: turned(clusters)})
	case len(left) > 0:
		d.block(Note{Kind: RepairBeforeRebuilt, Names: left})
	case d.needs(Action{Verb: ProbeTarget, Within: answerMax}):
	case d.failed(ProbeTarget): // hawser's copy is the last one then
		d.block(Note{Kind: OtherIsDown, Text: d.Results[ProbeTarget].Text, Clusters: turned(clusters)})
	default:
		return true
	}
	return false
}

// hasUnpushed reports whether a topic has opened without some records of hawser's copy, and no repair has taken those.
func hasUnpushed(img *meta.Image, t Topic) bool {
	p := stored.MovePush(img, t.Rec)
	for n := int32(0); p != nil && n < t.Topic.Partitions; n++ {
		if rest, is := stored.LeftHere(img, p, n); is && rest.From < rest.To {
			return true
		}
	}
	return false
}

func (d *deciding) planRebuilt(id, oldID string, clusters api.LinkClusters) {
	d.Summary.add(Note{Kind: AcceptsStandby, Clusters: clusters})
	d.Lines.add(Note{Kind: AcceptsInPlace, Names: []string{id}, Text: oldID, Clusters: clusters})
	d.Lines.add(Note{Kind: CopiesAllAgain, Clusters: clusters})
	if stored.AwaitsRepair(d.Image, d.Link.ID) {
		d.Warnings.add(Note{Kind: GivesUpOld, Text: oldID})
		d.riskAll(api.RiskLoss)
	}
	purged := names(d.Topics, func(t Topic) bool { return t.mirrors() && t.Rec.Spared != nil })
	d.Warnings.about(GivesUpPurged, purged)
	d.risk(api.RiskLoss, purged)
	d.Report.Topics = len(d.Topics)
}

// otherCluster returns the ID of the cluster that answers in the place of a link's own, or "".
func otherCluster(p mirror.Problem) string {
	_, rest, _ := strings.Cut(p.Text, "Its cluster ID is ")
	id, _, _ := strings.Cut(rest, ", but")
	if !IsOtherCluster(p) || strings.Contains(id, " ") {
		return ""
	}
	return id
}

// rebuiltStandby returns the ID of another cluster that answers in the place of the standby, or "".
func (d *deciding) rebuiltStandby() string {
	if d.Target == nil || d.Step.Open() {
		return ""
	}
	return otherCluster(d.Target.Problem)
}

// rebuiltKafka replaces the error of a link that has found another cluster by what the operator can do.
func (j *judging) rebuiltKafka() {
	n := Note{Kind: RebuiltAnswers, Clusters: j.Clusters}
	switch source, target := otherCluster(j.Problem), otherCluster(j.Target.Problem); {
	case j.phase == failingOver:
		return
	case source != "" && j.phase == failedOver:
		n.Names, n.Text, n.Clusters = []string{source}, j.link.Link.RemoteClusterID, turned(j.Clusters)
	case source != "":
		n.Kind, n.Names, n.Text = LiveWasRebuilt, []string{source}, j.link.Link.RemoteClusterID
	case target != "" && j.phase != failedOver:
		n.Names, n.Text = []string{target}, j.Clusters.Target.ID
	default:
		return
	}
	j.Errors = those(j.Errors, func(e Note) bool {
		return !strings.Contains(e.Text, n.Names[0]) || e.Kind != LinkFails && e.Kind != StandbyFails
	})
	j.Errors = append(Notes{n}, j.Errors...)
}

func (j *judging) rebuiltCluster() Advice {
	for _, n := range j.Errors {
		if n.Kind == RebuiltAnswers {
			return Advice{Names: n.Names}
		}
	}
	return Advice{}
}

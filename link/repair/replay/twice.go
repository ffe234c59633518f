package replay

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
)

// What keeps a replay from repeating work, or tells the operator that it would.

// findOpen finds the transactions that the failover has aborted here.
func (p *partitionRun) findOpen() error {
	if !p.undecided {
		return nil
	}
	p.open = compare.Open{}
	_, err := p.origin.scan(p.from, p.mirrored, func(b batch.Batch) bool {
		p.open.Add(b)
		return true
	})
	if w := p.job.mirror.Rewind; w != nil && int(p.partition) < len(w.Parts) {
		for _, producer := range w.Parts[p.partition].Commits {
			delete(p.open, producer)
		}
	}
	return err
}

const transactionsHeld = "the records were written in transactions. An exactly-once application writes them again from its input. If they have no " +
	"such input, name the topic"

// holds counts a record that the replay of a whole link leaves out: that of a transaction, and all later ones, so that they keep their order.
// What the source has lost while it was live only gets a warning.
func (p *partitionRun) holds(b batch.Batch, record batch.Record) bool {
	if p.held.Records == 0 {
		if len(p.Topics) > 0 || p.rescued || p.job.refusal != "" || !b.IsTransactional() || record.Offset < p.again {
			return false
		}
		p.held = Part{Partition: p.partition, From: record.Offset}
	}
	p.held.To = record.Offset + 1
	p.held.Records++
	return true
}

// noteHeld shows the records that were left out.
func (j *job) noteHeld() {
	switch {
	case len(j.held) == 0:
	case len(j.Parts) == 0 && !j.More:
		j.Parts = j.held
		j.refusal = transactionsHeld
	default:
		j.warn("%d more records are skipped: %s.", Outcome{Parts: j.held}.Records(), transactionsHeld)
	}
}

// tellRead says how far the groups had got on the source. A failback has noted that before it moved them.
func (r *run) tellRead(ctx context.Context, jobs []*job) {
	img := r.Broker.Metadata.Image()
	asked := map[kafka.TopicID][]*job{}
	for _, j := range jobs {
		if j.mirror == nil || len(j.Parts) == 0 || j.Origin != "" {
			continue
		}
		if p := img.FailbackOf(j.topic.ID); p != nil && (j.OnSource || stored.StageOf(p) != pushplan.Complete) {
			j.warnRead(p.Merged().Read)
		} else {
			asked[j.mirror.Link] = append(asked[j.mirror.Link], j)
		}
	}
	for link, some := range asked {
		if cluster, err := r.Source(link); err == nil { // the warning is only a help
			askRead(ctx, cluster, some)
		}
	}
}

func askRead(ctx context.Context, cluster source.Client, jobs []*job) {
	byTopic, read := map[string]*job{}, map[*job]map[string]int64{}
	for _, j := range jobs {
		byTopic[j.mirror.SourceTopic] = j
		read[j] = map[string]int64{}
	}
	names, _ := cluster.Groups(ctx)
	found, _ := cluster.GroupOffsets(ctx, names, slices.Collect(maps.Keys(byTopic)))
	for group, offsets := range found {
		for _, c := range offsets.List {
			j := byTopic[c.TopicPartition.Topic]
			if j == nil {
				continue
			}
			for _, part := range j.Parts {
				if part.Partition == c.TopicPartition.Partition {
					read[j][group] += int64(max(min(c.Offset, part.To)-part.From, 0))
				}
			}
		}
	}
	for _, j := range jobs {
		j.warnRead(read[j])
	}
}

func (j *job) warnRead(read map[string]int64) {
	const shown = 20
	var list []string
	for _, group := range slices.Sorted(maps.Keys(read)) {
		if read[group] > 0 {
			list = append(list, fmt.Sprintf("'%s' %d", group, read[group]))
		}
	}
	if len(list) > 0 {
		j.warn("On the source, groups had read up to this many of the unmirrored records, and get those again: %s.", brief.List(list, shown))
	}
}

// readTwice names what gets replayed records a second time in another way.
func (r *run) readTwice(ctx context.Context, j *job) (warnings []string) {
	if slices.ContainsFunc(j.Parts, func(p Part) bool { return p.Transactional > 0 }) {
		warnings = append(warnings, "Some records were written in transactions. If an application derives them from another topic, as Kafka "+
			"Streams does, it writes them again, and has them twice. 'hawser link repair' avoids that.")
	}
	if j.keyed {
		warnings = append(warnings, "The records have keys, and land after any newer records of those keys. That corrupts tables and change data. "+
			"'hawser link repair' avoids that.")
	}
	if slices.ContainsFunc(j.spans, func(s span) bool { return s.rescued }) {
		warnings = append(warnings, "Groups that had committed beyond the lost end skip new records. Only 'hawser link repair' moves them back.")
	}
	if !j.OnSource || j.quarantine != nil {
		return warnings
	}
	commits, _ := leaders.Committed(ctx, r.Broker, j.Topic) // the warning is only a help
	behind := map[string]bool{}
	for group, offsets := range commits {
		for _, c := range offsets {
			if slices.ContainsFunc(j.Parts, func(p Part) bool { return p.Partition == c.TopicPartition.Partition && c.Offset < p.To }) {
				behind[group] = true
			}
		}
	}
	shares, _ := leaders.Shares(ctx, r.Broker, j.Topic)
	if len(shares) > 0 {
		warnings = append(warnings, "A failback gives the share groups "+brief.Quoted(slices.Collect(maps.Keys(shares)))+" these records at their "+
			"old offsets, so they get them twice.")
	}
	if len(behind) > 0 {
		warnings = append(warnings, "The groups "+brief.Quoted(slices.Collect(maps.Keys(behind)))+" have not passed these records on the source, and "+
			"read them twice.")
	}
	return warnings
}

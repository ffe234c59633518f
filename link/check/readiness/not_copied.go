package readiness

import (
	"slices"

	"github.com/hawserio/hawser/link/state/promoteplan"
)

const codeNotCopied = "RECORDS_NOT_COPIED"

// notCopied names the old records that would be gone with the source.
func (f *findings) notCopied(here Here, topics map[string]promoteplan.LaterStart) {
	for topic, start := range topics {
		if start.Before {
			f.add(Warning, codeNotCopied, topic, "nothing, if they may expire. Otherwise, delete them on the live Kafka too, or delete the topic on the "+
				"standby, so that hawser copies it again", "Only the live Kafka has the offsets %d to %d of partition %d. The standby had deleted them "+
				"before, as when a switch brings back purged records.", start.There, start.Here-1, start.Partition)
			continue
		}
		if here.hasStopped(topic) {
			f.add(Error, codeNotCopied, topic, "keep the source, or save these records. If nobody needs them, acknowledge this",
				"The topic has moved without its oldest records, which only the source has.")
			continue
		}
		if start.OnTarget {
			f.add(Error, codeNotCopied, topic, "check what deletes them there. To copy them again, delete the topic on the target. If nobody needs "+
				"these records, acknowledge this", "The target has deleted records that the source keeps, such as the offsets %d to %d of partition %d.",
				start.There, start.Here-1, start.Partition)
			continue
		}
		if start.AtSeam {
			f.add(Error, codeNotCopied, topic, "delete the mirror topic, and mirror it again. If nobody needs these records, acknowledge this",
				"Hawser has mirrored the topic only since its failback. It lacks older records, such as the offsets %d to %d of partition %d.",
				start.There, start.Here-1, start.Partition)
			continue
		}
		f.add(Error, codeNotCopied, topic, "set topic.config.sync.include=* on the link, delete the mirror topic, and mirror it again. If nobody "+
			"needs these records, acknowledge this", "A shorter retention on this cluster has deleted records that the source keeps, such as the "+
			"offsets %d to %d of partition %d.", start.There, start.Here-1, start.Partition)
	}
}

func (h Here) hasStopped(topic string) bool {
	for _, s := range h.Stopped {
		if s.Topic == topic {
			return true
		}
	}
	return false
}

// keepNotCopied lets the finding outlive the promotion of its topic. Afterwards, applications delete records here, so a comparison shows nothing.
func (c *Checker) keepNotCopied(here Here, there *There) {
	last, _ := c.Last()
	for _, f := range slices.Concat(last.Findings, c.Saved.load().Findings) {
		if f.Code == codeNotCopied && f.Severity == Error && here.hasStopped(f.Subject) {
			if there.Readers.NotCopied == nil {
				there.Readers.NotCopied = map[string]promoteplan.LaterStart{}
			}
			there.Readers.NotCopied[f.Subject] = promoteplan.LaterStart{}
		}
	}
}

package replay

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/delivery"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/stored"
)

// Repaired is what one request has given the live side, or would.
type Repaired struct {
	PlanID                   string
	Lines                    []Line
	Warnings, Errors, Topics []string
	// Written, Held and Derived count records. Applications write the derived ones again from their input.
	Written, Held, Derived int64
	Kept                   int64 // were skipped, because every group has them
	Commits                int   // offsets of groups
	More                   bool  // the request has used up its time
	Choices                []Choice
	Quarantines            []string // of the choices that the request ends
}

// Line is one change of a repair.
type Line struct{ Verb, Text string }

// errorsMax keeps the errors of a source that fails for all topics on a screen.
const errorsMax = 20

var debtWords = map[debtKind]string{unmirrored: "unmirrored record", lostEnd: "lost record", deletedTopic: "deleted record", heldBack: "held-back record",
	ofStandby: "standby record", purged: "purged record"}

var reasonWords = [delivery.Reasons]string{
	delivery.Derived:   "their application writes them again from its input",
	delivery.Kept:      "every group has read them, and the source's topic keeps them",
	delivery.Replaced:  "groups have read them, and the table gets later values of their keys",
	delivery.Declined:  "every group has read them",
	delivery.Outdated:  "their keys have newer records",
	delivery.Unproven:  "hawser cannot tell whether their keys have had newer records",
	delivery.Output:    "they are from transactions, and hawser cannot tell whether their application writes them again",
	delivery.Processed: "an exactly-once application may have processed them, and would do that again",
	delivery.Schema:    "their schema IDs may be in use again",
	delivery.Rewound:   "the failover has returned to an earlier time",
	delivery.OwnTopic:  "their Streams application may write them again",
	delivery.WasRead:   "a group has read them, and would get them twice",
	delivery.MayRepeat: "a group has not caught up, or may have read them, so it can get them twice",
	delivery.NoGroup:   "readers without a group may have read them",
	delivery.Rewritten: "a group without transactions reads its input again, and may write them again",
}

func (d *debt) side() string {
	if d.OnTarget {
		return "the target"
	}
	return side(d.OnSource)
}

func side(onSource bool) string {
	if onSource {
		return "the source"
	}
	return "this cluster"
}

func (r *repairRun) line(verb, format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.out.Lines = append(r.out.Lines, Line{Verb: verb, Text: fmt.Sprintf(format, args...)})
}

func (r *repairRun) warn(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.out.Warnings = append(r.out.Warnings, fmt.Sprintf(format, args...))
}

// advised returns an error as sentences.
func advised(err error) string {
	text := strings.TrimSuffix(err.Error(), ".") + "."
	switch kafka.CodeOf(err) {
	case kafka.TopicAuthorizationFailed, kafka.GroupAuthorizationFailed, kafka.ClusterAuthorizationFailed:
		return text + " Name credentials with that permission with --admin-config."
	case kafka.InvalidTimestamp:
		return text + " The records keep their timestamps, so raise message.timestamp.before.max.ms of the topic until they are repaired. " +
			"For records from the future, raise message.timestamp.after.max.ms."
	}
	if errors.As(err, new(*source.Error)) {
		return text + " If the source stays down, follow 'hawser link status'."
	}
	return text
}

// replacesFreedTopic reports whether the standby has kept a lost topic of which hawser has freed records. The repair ends that (rule U7).
func (r *repairRun) replacesFreedTopic(d *debt) bool {
	isOnStandby := stored.IsPair(r.link) && d.aside != nil && d.aside.WaitingPush(r.img) != nil
	return isOnStandby && stored.HasFreed(r.img, d.aside.Topic.ID)
}

func (r *repairRun) report(d *debt) {
	r.reported = append(r.reported, d)
	before := len(r.out.Lines)
	var held int64
	for v, n := range d.counts {
		records := explain.Count(int(n), debtWords[d.kind])
		switch v := delivery.Reason(v); {
		case n == 0:
		case v == delivery.Lacking && d.parts == nil: // they were not read
			r.line("Write", "up to %s to %s on %s", records, d.Topic, d.side())
		case v == delivery.Lacking:
			r.line("Write", "%s to %s on %s", records, d.Topic, d.side())
		case v.Action() == delivery.Skip:
			r.line("Skip", "%s of %s, because %s", records, d.Topic, reasonWords[v])
		default:
			r.line("Hold back", "%s of %s, because %s", records, d.Topic, reasonWords[v])
			held += n
		}
	}
	if len(r.out.Lines) > before && r.replacesFreedTopic(d) {
		r.line("Replace", "the old topic %s on the standby with a new copy after the repair. The topic has no standby until that is complete", d.Topic)
	}
	switch {
	case r.disputes(d):
		r.line("Skip", "%s, because %v", d.Topic, d.Err)
	case d.Err != nil:
		r.out.Errors = append(r.out.Errors, d.Topic+": "+advised(d.Err))
	case d.obsolete:
		r.line("Skip", "the lost records of %s, because the topic was deleted since", d.Topic)
	case len(r.out.Lines) > before:
	case d.More:
		r.line("Write", "the %ss of %s, which are not counted yet", debtWords[d.kind], d.Topic)
	case len(d.parts) > 0:
		r.line("Settle", "%s, which lacks no more %ss", d.Topic, debtWords[d.kind])
	}
	if len(r.out.Lines) > before {
		r.out.Topics = append(r.out.Topics, d.Topic)
	}
	for _, text := range d.Warnings {
		r.warn("%s: %s", d.Topic, text)
	}
	r.count(d, held)
}

func (r *repairRun) count(d *debt, held int64) {
	n := d.counts[delivery.Lacking]
	r.out.Written += n
	r.out.Held += held
	r.out.Derived += d.counts[delivery.Derived]
	r.out.Kept += d.counts[delivery.Kept]
	r.out.More = r.out.More || d.More && d.Err == nil
	if n+held > 0 && !r.ValidateOnly {
		r.replayed.Add(n)
		r.Broker.Events.Emit(event.TopicRepaired{Link: r.link.Name, Topic: d.Topic, Written: n, Held: held, OnSource: d.OnSource})
	}
}

// tellKept keeps a repair without work from sounding as if a deleted topic were gone for good.
func (r *repairRun) tellKept() {
	if len(r.out.Lines)+len(r.out.Errors)+len(r.cmd.Topics) > 0 || r.cmd.Decides() {
		return
	}
	var kept []string
	for name, list := range r.asides {
		if slices.ContainsFunc(list, func(a stored.Aside) bool { return wasDeleted(a) && !a.Settled }) {
			kept = append(kept, name)
		}
	}
	if len(kept) > 0 {
		r.warn("Deleted topics stay deleted: %s. To bring one back, name it with --topics.", explain.List(distinct(kept)))
	}
}

func (r *repairRun) shorten() {
	for _, list := range []*[]string{&r.out.Warnings, &r.out.Errors, &r.out.Topics} {
		slices.Sort(*list)
		*list = slices.Compact(*list)
	}
	if more := len(r.out.Errors) - errorsMax; more > 0 {
		r.out.Errors = append(r.out.Errors[:errorsMax], explain.Count(more, "more error")+".")
	}
}

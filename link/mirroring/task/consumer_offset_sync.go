package task

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/parallel"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/offsetplan"
)

// groupsAtOnce is how many groups are written at the same time. They share a sync to disk or an upload.
const groupsAtOnce = 500

// Offsets is the task ConsumerOffsetSync. It copies committed offsets of the source's topics to their mirror topics, limited to the records that
// these have.
type Offsets struct {
	Source func() (Source, error)
	Here   Here
	// Matches returns a function that reports whether a group is synced, with the present filters.
	Matches func() func(group string) bool
	// Crosses returns a function that reports whether the link on the other cluster syncs a group in the opposite direction. These groups are
	// not synced, and are reported. nil for none.
	Crosses func() func(group string) bool
	Prefix  func() string // prefix of group names: that of the link, or ""
	Count   func(OffsetCounts)
	// Hurried reports whether producers may be waiting for a sync, as in a reversal. It then sends no request that it can do without. nil for never.
	Hurried func() bool
	Shares  sharesWriter  // nil for a cluster without share groups
	own     *ownPositions // nil if the source always wins
	judge   *judge        // nil if every commit counts
	hearing func() *heard // nil if no target needs the commits
	// dropUnheard is set together with hearing.
	dropUnheard func(context.Context, *round) error
}

// OffsetCounts has the number of offsets in one run.
type OffsetCounts struct{ Written, Lowered, Raised, Equal int }

// Run syncs all mirror topics once.
func (o *Offsets) Run(ctx context.Context) Result {
	return o.Over(ctx, o.Here.Mirrors())
}

// Over syncs some mirror topics once.
func (o *Offsets) Over(ctx context.Context, mirrors []Mirror) Result {
	return o.over(ctx, mirrors, nil)
}

// over adds what it reads to kept, unless that is nil.
func (o *Offsets) over(ctx context.Context, mirrors []Mirror, kept Answers) Result {
	problems, counts, err := o.sync(ctx, mirrors, kept)
	if o.Count != nil {
		o.Count(counts)
	}
	res := Result{Changed: counts.Written, Err: err}
	for _, p := range problems {
		res.Problems = append(res.Problems, p.Problem)
	}
	if err != nil {
		res.Problems = append(res.Problems, mirror.Problem{Code: errcode.Of(err), Text: err.Error()})
	}
	sortProblems(res.Problems)
	return res
}

// GroupProblem is the reason why the offsets of a group were not synced. Topics are the affected mirror topics; nil means all.
type GroupProblem struct {
	Problem mirror.Problem
	Topics  []string
	inUse   bool // clients of this cluster have the group
}

// Answers are the committed offsets of the source, by group.
type Answers = map[string]source.GroupOffsets

// sync syncs some mirror topics once, and adds what it reads to kept, unless that is nil. The error is about the whole run.
func (o *Offsets) sync(ctx context.Context, mirrors []Mirror, kept Answers) ([]GroupProblem, OffsetCounts, error) {
	var counts OffsetCounts
	if o.judge != nil {
		o.judge.forgetGone()
	}
	if len(mirrors) == 0 {
		return nil, counts, nil
	}
	src, err := o.Source()
	if err != nil {
		return nil, counts, err
	}
	all, err := src.Groups(ctx)
	var problems []GroupProblem
	if err != nil {
		if len(all) == 0 {
			return nil, counts, fmt.Errorf("list the consumer groups of the source cluster: %w", err)
		}
		// Some coordinators are not reachable. The groups of the others are synced.
		problems = append(problems, GroupProblem{Problem: mirror.Problem{Code: errcode.Of(err),
			Text: fmt.Sprintf("list the consumer groups of the source cluster: %v", err)}})
	}
	round := o.newRound(ctx, mirrors)
	round.kept = kept
	all = append(all, src.Listed(source.ShareKind)...)
	found, counts, err := o.syncFrom(ctx, src, round, all)
	if err == nil && len(problems) == 0 {
		o.heard().listed(round, all, len(found) == 0)
	}
	problems = append(problems, found...)
	if o.judge != nil && err == nil && len(problems) == 0 {
		o.judge.listed(ctx, round)
	}
	if o.heard() != nil && err == nil && len(problems) == 0 {
		err = o.dropUnheard(ctx, round)
	}
	return problems, counts, err
}

// SyncGroups syncs some groups of the source for some mirror topics, if the filters match them. behind are the groups whose offsets are above
// the mirrored records. They should be synced again soon. An error about one group does not stop the others.
func (o *Offsets) SyncGroups(ctx context.Context, mirrors []Mirror, groups []string) (behind []string, counts OffsetCounts, err error) {
	if len(mirrors) == 0 {
		return nil, OffsetCounts{}, nil
	}
	src, err := o.Source()
	if err != nil {
		return groups, OffsetCounts{}, err
	}
	round := roundWithoutBounds(mirrors)
	problems, counts, err := o.syncFrom(ctx, src, round, groups)
	for _, p := range problems {
		if err == nil && (p.Topics == nil || len(p.Topics) > 0) {
			err = errors.New(p.Problem.Text)
		}
	}
	return round.behind, counts, err
}

func (o *Offsets) syncFrom(ctx context.Context, src Source, round *round, groups []string) (problems []GroupProblem,
	counts OffsetCounts, err error) {
	matches, heard := o.Matches(), o.heard()
	crosses := o.crosses()
	var committing, shares []string
	for _, g := range groups {
		switch {
		case !matches(g):
		case src.KindOf(g) == source.ShareKind:
			shares = append(shares, g)
		default:
			committing = append(committing, g)
		}
	}
	if len(shares) > 0 {
		o.readBounds(ctx, round, round.sources)
	}
	for chunk := range slices.Chunk(committing, source.GroupsAtOnce) {
		answers, err := src.GroupOffsets(ctx, chunk, round.sources)
		if err != nil {
			return problems, counts, fmt.Errorf("read the committed offsets of the source cluster: %w", err)
		}
		if round.kept != nil {
			maps.Copy(round.kept, answers)
		}
		o.readHere(ctx, round, answers)
		own := answers
		if o.judge != nil {
			answers = o.judge.tasks.keepLost(round, o.judge.locate(ctx, src, round, answers))
		}
		var writes []write
		matches = o.Matches() // a group may have been excluded meanwhile, to move it to this cluster
		for _, g := range chunk {
			answer, is := answers[g]
			switch {
			case !matches(g):
			case crosses(g):
				problems = append(problems, crossing(g, topicsOf(o.copies(round, g, answer).Copies)))
			case !is || errors.Is(answer.Err, kafka.GroupIDNotFound): // deleted meanwhile
			case answer.Err != nil:
				problems = append(problems, GroupProblem{Problem: problemOf(g, answer.Err)})
			default:
				writes = append(writes, write{group: g, plan: o.copies(round, g, answer), streams: src.KindOf(g) == source.StreamsKind})
			}
		}
		if err := o.dropRecreated(ctx, src, round, writes, answers); err != nil {
			return problems, counts, fmt.Errorf("list the topics of the source cluster: %w", err)
		}
		for _, w := range writes {
			heard.commits(round, w.group, own[w.group], answers[w.group])
		}
		if o.own != nil {
			problems = append(problems, o.own.spareOffsets(ctx, round, writes, answers)...)
		}
		problems = append(problems, heard.ofSource(o.writeAll(ctx, round, writes, &counts))...)
	}
	if o.Shares != nil {
		found, err := o.syncShares(ctx, src, round, shares, &counts)
		return append(problems, heard.ofSource(found)...), counts, cmp.Or(err, round.unknown)
	}
	return problems, counts, round.unknown
}

func (o *Offsets) crosses() func(group string) bool {
	if o.Crosses == nil {
		return func(string) bool { return false }
	}
	return o.Crosses()
}

// dropRecreated plans writes again without the source topics that were deleted and created again. Their offsets are positions in other records.
// TopicConfigsSync reports these topics.
func (o *Offsets) dropRecreated(ctx context.Context, src Source, r *round, writes []write, answers map[string]source.GroupOffsets) error {
	changing := map[string]kafka.TopicID{} // by source topic
	for _, w := range writes {
		for _, c := range w.plan.Copies {
			if m := r.topics[c.TopicPartition.Topic]; !m.SourceID.IsZero() {
				changing[m.Source] = m.SourceID
			}
		}
	}
	if len(changing) == 0 || o.Hurried != nil && o.Hurried() {
		return nil
	}
	topics, err := src.Topics(ctx, slices.Sorted(maps.Keys(changing)))
	if err != nil {
		return err
	}
	before := len(r.mirror)
	for _, t := range topics {
		if !t.ID.IsZero() && t.ID != changing[t.Name] {
			delete(r.mirror, t.Name)
		}
	}
	if len(r.mirror) < before {
		for i, w := range writes {
			writes[i].plan = o.copies(r, w.group, answers[w.group])
		}
	}
	return nil
}

// crossing rejects a group that the link on the other cluster syncs in the opposite direction, because each cluster would overwrite the offsets
// of the other. Only topics with offsets of this group are affected. Others can be promoted without waiting for it.
func crossing(group string, topics []string) GroupProblem {
	return GroupProblem{
		Problem: mirror.Problem{Code: string(mirror.Misconfiguration), Text: fmt.Sprintf(
			"group %s matches the group filters of the link on both clusters, so its offsets are not synced. Exclude it on one cluster, or use "+
				"LOCAL_MIRROR and REMOTE_MIRROR for different groups", group)},
		Topics: append([]string{}, topics...),
	}
}

// round has data that is read once for each run: names, offsets of the mirrors, and the committed offsets on this cluster.
type round struct {
	begunMs int64 // before anything was read
	sources []string
	mirror  map[string]string // by source topic
	topics  map[string]Mirror // by mirror topic
	bounds  Bounds
	asked   map[string]bool                                       // the source topics whose bounds were read
	unknown error                                                 // why bounds are missing
	here    map[string]map[kafka.TopicPartition]offsetplan.Commit // by group on this cluster, for the groups that are being synced
	behind  []string                                              // groups of the source with offsets above the end of a mirror
	kept    Answers                                               // nil if nobody needs them afterwards
}

func (o *Offsets) newRound(ctx context.Context, mirrors []Mirror) *round {
	r := roundWithoutBounds(mirrors)
	o.readBounds(ctx, r, r.sources)
	return r
}

func roundWithoutBounds(mirrors []Mirror) *round {
	r := &round{
		begunMs: time.Now().UnixMilli(),
		sources: make([]string, 0, len(mirrors)),
		asked:   map[string]bool{},
		mirror:  make(map[string]string, len(mirrors)),
		topics:  make(map[string]Mirror, len(mirrors)),
	}
	for _, m := range mirrors {
		r.sources = append(r.sources, m.Source)
		r.mirror[m.Source], r.topics[m.Topic] = m.Topic, m
	}
	return r
}

// readBounds adds the bounds of the mirrors of these source topics. Groups commit many times a second, and each names only a few.
func (o *Offsets) readBounds(ctx context.Context, r *round, sources []string) {
	var mirrors []Mirror
	for _, name := range sources {
		if topic, is := r.mirror[name]; is && !r.asked[name] {
			r.asked[name] = true
			mirrors = append(mirrors, r.topics[topic])
		}
	}
	if len(mirrors) > 0 {
		bounds, err := o.Here.Bounds(ctx, mirrors)
		if len(r.bounds) == 0 {
			r.bounds = bounds
		} else {
			maps.Copy(r.bounds, bounds)
		}
		r.unknown = cmp.Or(r.unknown, err)
	}
}

// readHere reads what the groups with offsets on the source have committed on this cluster, and the bounds of their topics.
func (o *Offsets) readHere(ctx context.Context, r *round, answers map[string]source.GroupOffsets) {
	prefix := o.Prefix()
	var groups, topics []string
	for group, answer := range answers {
		if len(answer.List) > 0 {
			groups = append(groups, offsetplan.GroupName(prefix, group))
		}
		for _, c := range answer.List {
			topics = append(topics, c.TopicPartition.Topic)
		}
	}
	r.here = o.Here.Committed(ctx, groups)
	for _, commits := range r.here { // a group can have own offsets in other topics
		for tp := range commits {
			topics = append(topics, r.topics[tp.Topic].Source)
		}
	}
	o.readBounds(ctx, r, topics)
}

// write is the sync of one group, with its result.
type write struct {
	group   string // its name on the source
	plan    offsetplan.OffsetPlan
	streams bool
	written int
	err     error
}

// writeAll writes the offsets of groups at the same time, so that they share a sync to disk or an upload.
func (o *Offsets) writeAll(ctx context.Context, r *round, writes []write, counts *OffsetCounts) (problems []GroupProblem) {
	prefix := o.Prefix()
	parallel.Do(groupsAtOnce, writes, func(i int, _ write) {
		if w := &writes[i]; len(w.plan.Copies)+len(w.plan.Kept) > 0 {
			w.plan.Streams = w.streams
			w.written, w.err = o.Here.Commit(ctx, offsetplan.GroupName(prefix, w.group), w.plan, r.bounds)
		}
	})
	for _, w := range writes {
		counts.Written += w.written
		counts.Lowered += w.plan.Lowered
		counts.Raised += w.plan.Raised
		counts.Equal += w.plan.Equal
		if w.plan.Lowered > 0 || r.unknown != nil {
			r.behind = append(r.behind, w.group)
		}
		if w.err != nil {
			problems = append(problems, GroupProblem{problemOf(offsetplan.GroupName(prefix, w.group), w.err), topicsOf(w.plan.Copies), isInUse(w.err)})
		}
	}
	return problems
}

func problemOf(group string, err error) mirror.Problem {
	if errors.Is(err, kafka.NonEmptyGroup) {
		return mirror.Problem{Code: string(mirror.ConsumerGroupInUse),
			Text: fmt.Sprintf("group %s has members on this cluster, so its offsets are not synced", group)}
	}
	return mirror.Problem{Code: errcode.Of(err), Text: fmt.Sprintf("group %s: %v", group, err)}
}

// copies returns the offsets of a group that must be synced.
func (o *Offsets) copies(r *round, group string, answer source.GroupOffsets) offsetplan.OffsetPlan {
	return offsetplan.CopyOffsets(answer.List, r.boundOf, r.here[offsetplan.GroupName(o.Prefix(), group)])
}

// boundOf returns the bound of the mirror of a source partition.
func (r *round) boundOf(tp kafka.TopicPartition) (_ offsetplan.Bound, is bool) {
	mirror, is := r.mirror[tp.Topic]
	if !is {
		return offsetplan.Bound{}, false
	}
	b, is := r.bounds[kafka.TopicPartition{Topic: mirror, Partition: tp.Partition}]
	return b, is
}

func (r *round) idOf(mirror kafka.TopicPartition) kafka.PartitionID {
	return kafka.PartitionID{Topic: r.topics[mirror.Topic].ID, Partition: mirror.Partition}
}

func topicsOf(copies []offsetplan.Commit) []string {
	var topics []string
	for _, c := range copies {
		if !slices.Contains(topics, c.TopicPartition.Topic) {
			topics = append(topics, c.TopicPartition.Topic)
		}
	}
	return topics
}

func sortProblems(list []mirror.Problem) {
	slices.SortFunc(list, func(a, b mirror.Problem) int {
		return cmp.Or(cmp.Compare(a.Code, b.Code), cmp.Compare(a.Text, b.Text))
	})
}

package task

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/agreement"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/meta"
)

// Configs implements the task TopicConfigsSync. It copies topic configs and partition counts from the source to its mirror topics. A run without
// differences writes nothing.
type Configs struct {
	Source  func() (Source, error) // the current client; it changes with the credentials of the link
	Here    Here
	Include func() []string // topic.config.sync.include
	// Seen gets the changes of a topic before they are stored; nil for nobody.
	Seen func(m Mirror, set map[string]string)
	// CopySet stores the added configs that are set on the sources of some topics; nil for none.
	CopySet func(ctx context.Context, there map[kafka.TopicID]map[string]string) error
	// KeepsShapes reports whether StoreShapes is to get what some source topics need to be created again; nil for never.
	KeepsShapes func() bool
	StoreShapes func(ctx context.Context, shapes map[kafka.TopicID]*meta.Shape) error
	// HasTarget reports whether the shapes need the inherited configs too; nil for never.
	HasTarget func() bool
	// Migrates reports whether a promoted topic inherits what its source inherits; nil for never.
	Migrates func() bool
	// InTurn reports whether the runs of a large link may share its topics among them; nil for never.
	InTurn func() bool
	// Hurried reports whether SyncLast must wait for no broker; nil for never.
	Hurried func() bool

	turns    configTurns
	brokers  source.Turns
	dissents dissents
}

// TopicResult is the result of a run for one mirror topic.
type TopicResult struct {
	Problems   []mirror.Problem
	Changed    bool  // something was changed, or will be when all brokers confirm it
	Partitions int32 // of the source; 0 if unknown

	there    *source.TopicConfigs // nil if unknown
	replicas int16
}

// Run syncs the mirror topics whose turn it is. On a small link, these are all.
func (c *Configs) Run(ctx context.Context) Result {
	due := c.due(ctx, c.Here.Mirrors())
	byTopic, err := c.Sync(ctx, due)
	c.turns.note(due, byTopic)
	if err != nil {
		return Result{Problems: []mirror.Problem{{Code: errcode.Of(err), Text: err.Error()}}, Err: err}
	}
	var res Result
	for _, t := range byTopic {
		res.Problems = append(res.Problems, t.Problems...)
		if t.Changed {
			res.Changed++
		}
	}
	sortProblems(res.Problems)
	return res
}

// Sync syncs some mirror topics once, and returns the results by mirror topic. An error means that the source could not be asked. It reads one
// broker, and all of them about the topics that differ (rule L6). So neither a broker that is behind nor a single wrong response can compact a mirror
// topic, shorten its retention, or add partitions, which cannot be removed.
func (c *Configs) Sync(ctx context.Context, mirrors []Mirror) (map[string]TopicResult, error) {
	return c.sync(ctx, mirrors, false)
}

// SyncLast is Sync before topics open. It reads all brokers at once, and a topic about which they disagree has a problem.
func (c *Configs) SyncLast(ctx context.Context, mirrors []Mirror) (map[string]TopicResult, error) {
	return c.sync(ctx, mirrors, c.Hurried == nil || !c.Hurried())
}

func (c *Configs) sync(ctx context.Context, mirrors []Mirror, last bool) (map[string]TopicResult, error) {
	if len(mirrors) == 0 {
		return nil, nil
	}
	src, err := c.Source()
	if err != nil {
		return nil, err
	}
	first := make([]agreement.Answer[topicViews], 1)
	if last {
		first, err = source.OfEachBroker(ctx, src, insisting(c.read(src, mirrors)))
	} else {
		first[0], err = source.OfOneBroker(ctx, &c.brokers, c.read(src, mirrors))
	}
	if err != nil {
		return nil, err
	}
	if plant.On("lagging-broker-believed") {
		first = first[len(first)-1:]
	}
	include := c.Include()
	results, differing := c.compareAll(mirrors, first, include)
	var again []agreement.Answer[topicViews]
	if len(differing) > 0 {
		if again, err = source.OfEachBroker(ctx, src, c.read(src, differing)); err != nil {
			return nil, err
		}
	}
	var changes []ConfigChange
	for _, m := range differing {
		r, set := c.compare(m, agreedView(m, slices.Concat(first, again), include), include)
		r.Changed = r.Changed || results[m.Topic].Changed
		results[m.Topic] = r
		if len(set) > 0 {
			changes = append(changes, ConfigChange{m, set})
		}
	}
	err = cmp.Or(c.copySet(ctx, mirrors, results), c.keepShapes(ctx, mirrors, results))
	if err == nil && len(changes) > 0 {
		err = c.Here.SetConfigs(ctx, changes)
	}
	if err != nil {
		return nil, fmt.Errorf("store topic configs: %w", err)
	}
	c.widen(ctx, mirrors, results)
	hasTarget, migrates := c.HasTarget != nil && c.HasTarget(), c.Migrates != nil && c.Migrates()
	for _, m := range mirrors {
		text := dissent(m, first, include)
		if text == "" && (hasTarget || migrates) {
			text = dissentOnOverrides(m, first)
		}
		if last {
			text = c.dissents.recall(m.ID, text, len(first), time.Now())
		}
		if text != "" {
			results[m.Topic] = TopicResult{Problems: []mirror.Problem{{Code: string(mirror.LagNotZero), Text: text}}}
		}
	}
	return results, nil
}

// compareAll returns the results by mirror topic, and the topics that differ from any answer.
func (c *Configs) compareAll(mirrors []Mirror, answers []agreement.Answer[topicViews], include []string) (results map[string]TopicResult, differing []Mirror) {
	results = make(map[string]TopicResult, len(mirrors))
	for _, m := range mirrors {
		for _, a := range answers {
			r, _ := c.compare(m, a.Value[m.Source], include)
			results[m.Topic] = r
			if r.Changed || r.Partitions > 0 && r.Partitions != m.Partitions {
				differing = append(differing, m)
				break
			}
		}
	}
	return results, differing
}

func (c *Configs) copySet(ctx context.Context, mirrors []Mirror, results map[string]TopicResult) error {
	if c.CopySet == nil || len(configplan.Added(c.Include())) == 0 {
		return nil
	}
	there := map[kafka.TopicID]map[string]string{}
	for _, m := range mirrors {
		if r := results[m.Topic]; r.there != nil {
			there[m.ID] = r.there.Set
		}
	}
	return c.CopySet(ctx, there)
}

func (c *Configs) keepShapes(ctx context.Context, mirrors []Mirror, results map[string]TopicResult) error {
	if c.KeepsShapes == nil || !c.KeepsShapes() {
		return nil
	}
	shapes, hasTarget := map[kafka.TopicID]*meta.Shape{}, c.HasTarget != nil && c.HasTarget()
	for _, m := range mirrors {
		if r := results[m.Topic]; r.there != nil {
			shapes[m.ID] = &meta.Shape{Replicas: r.replicas}
			if len(r.there.Set) > 0 {
				shapes[m.ID].Set = r.there.Set
			}
			if inherited := moveplan.InheritedConfigs(r.there.Values, r.there.Set); hasTarget && len(inherited) > 0 {
				shapes[m.ID].Inherited = inherited
			}
		}
	}
	return c.StoreShapes(ctx, shapes)
}

func sourcesOf(mirrors []Mirror) []string {
	names := make([]string, len(mirrors))
	for i, m := range mirrors {
		names[i] = m.Source
	}
	return names
}

// topicsOfMirrors returns their source topics by name.
func topicsOfMirrors(ctx context.Context, src Source, mirrors []Mirror) (map[string]source.Topic, error) {
	topics, err := src.Topics(ctx, sourcesOf(mirrors))
	found := make(map[string]source.Topic, len(topics))
	for _, t := range topics {
		found[t.Name] = t
	}
	return found, err
}

// compare compares one mirror topic with its source, and returns the configs to set.
func (c *Configs) compare(m Mirror, view topicView, include []string) (r TopicResult, set map[string]string) {
	t, conf := view.topic, view.configs
	switch {
	case t.Name == "":
		t.Err = kafka.UnknownTopicError(m.Source)
		fallthrough
	case t.Err != nil:
		return c.problem(m, "the source topic", t.Err), nil
	case !m.SourceID.IsZero() && !t.ID.IsZero() && t.ID != m.SourceID:
		// It is another topic with the same name, so nothing is copied from it.
		return TopicResult{Problems: []mirror.Problem{{Code: string(mirror.SourceTopicIDChanged),
			Text: fmt.Sprintf("topic %s: the source topic %s was deleted and created again", m.Topic, m.Source)}}}, nil
	case conf.Err != nil:
		r = c.problem(m, "configs of the source topic", conf.Err)
		r.Partitions = t.Partitions
		return r, nil
	}
	set, skipped := configplan.Reconfigure(configplan.ConfigFacts{Source: conf.Values, Mirror: m.Configs, Include: include, Check: c.Here.CheckConfig})
	if c.Seen != nil {
		c.Seen(m, set)
	}
	r.Partitions, r.replicas, r.there = t.Partitions, t.Replicas, &conf
	r.Changed = len(set) > 0 || t.Partitions > m.Partitions || c.addedDiffer(m, conf.Set, include)
	r.Problems = configplan.SkipProblems(m.Topic, skipped)
	return r, set
}

// addedDiffer reports whether copySet would change a config.
func (c *Configs) addedDiffer(m Mirror, there map[string]string, include []string) bool {
	if c.CopySet == nil || len(there)+len(m.Copied) == 0 {
		return false
	}
	next := configplan.FollowAdded(configplan.Added(include), there, configplan.AddedConfigs{Set: m.Configs, Copied: m.Copied, Overrides: m.Overrides}, c.Here.CheckConfig)
	return !maps.Equal(next.Set, m.Configs)
}

func (c *Configs) problem(m Mirror, what string, err error) TopicResult {
	return TopicResult{Problems: []mirror.Problem{{Code: errcode.Of(err), Text: fmt.Sprintf("topic %s: %s: %v", m.Topic, what, err)}}}
}

// widen adds partitions if the source topics have more.
func (c *Configs) widen(ctx context.Context, mirrors []Mirror, results map[string]TopicResult) {
	for _, m := range mirrors {
		r := results[m.Topic]
		if r.Partitions == 0 {
			continue
		}
		to, problem := configplan.Widen(r.Partitions, m.Partitions)
		if problem.Code != "" {
			problem.Text = "topic " + m.Topic + ": " + problem.Text
			r.Problems = append(r.Problems, problem)
		} else if to > m.Partitions {
			r.Changed = true
			if err := c.Here.Widen(ctx, m, to); err != nil {
				p := c.problem(m, "adding partitions", err)
				r.Problems = append(r.Problems, p.Problems...)
			}
		}
		results[m.Topic] = r
	}
}

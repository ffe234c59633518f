package protect

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/outage"
	"github.com/hawserio/hawser/link/mirroring/task"
	"github.com/hawserio/hawser/link/state/topicplan"
)

// aheadMax is how long a broker that does not answer can delay the plan of a failover.
const aheadMax = time.Second

// lacks sorts the topics of the source that this cluster has no copy of, as switching.Facts has them.
type lacks struct {
	missing, coming, taken []string
	unselected             int
	refused                []topicplan.TopicCoverage // those of coming that the last try could not mirror
}

func (r *Runner) lacksOf(topics []topicplan.SourceTopic) (l lacks) {
	selection := r.Tasks.Selection()
	img := r.image()
	for _, c := range selection.CoverAll(topics) {
		name := selection.Prefix + c.Name
		switch here := img.TopicByName(name); {
		case c.Coverage == topicplan.Ignored, c.Coverage == topicplan.Covered:
		case here == nil:
			l.missing = append(l.missing, name)
		case c.Coverage == topicplan.NameTaken:
			l.taken = append(l.taken, name)
		}
		switch c.Coverage {
		case topicplan.Coming:
			l.coming = append(l.coming, c.Name)
			if c.Why != "" && c.Name != config.SchemasTopic { // that has a finding of its own
				l.refused = append(l.refused, c)
			}
		case topicplan.Unselected:
			l.unselected++
		}
	}
	return l
}

func (r *Runner) listSource(ctx context.Context, job Job) error {
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	src, err := r.Remote.KnownSource()
	if err != nil {
		return err
	}
	topics, err := r.Tasks.ListTopics(ctx, src)
	l := r.lacksOf(topics)
	job.Facts.Missing = l.missing
	job.Facts.Coming = l.coming
	job.Facts.Taken = l.taken
	return err
}

// lastLacks does not ask the source. After a restart, only the stored findings tell of its topics.
func (r *Runner) lastLacks(findings []readiness.Finding) lacks {
	topics := r.Tasks.SourceTopics()
	if topics == nil {
		for _, f := range findings {
			if f.Code == "TOPIC_NOT_MIRRORED" || f.Code == "SCHEMAS_NOT_MIRRORED" {
				topics = append(topics, topicplan.SourceTopic{Name: f.Subject})
			}
		}
	}
	return r.lacksOf(topics)
}

func (r *Runner) askAhead(ctx context.Context, job Job) (err error) {
	ctx, cancel := context.WithTimeout(ctx, aheadMax)
	defer cancel()
	var unknown error
	job.Facts.Ahead, err = r.Tasks.Ahead(ctx)
	job.Facts.Doubts, unknown = r.Tasks.Doubts(ctx)
	return cmp.Or(err, unknown)
}

func (r *Runner) compare(ctx context.Context, job Job) (err error) {
	ctx, cancel := context.WithTimeout(ctx, adminMax)
	defer cancel()
	job.Facts.Differences, err = r.Tasks.Compare(ctx, job.mirrors(), task.OfSwitch)
	return err
}

// askDeletedGroups compares the groups of failed-over topics with those at their stop.
func (r *Runner) askDeletedGroups(ctx context.Context, job Job) error {
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	uses, err := leaders.UsesWithShares(ctx, r.Broker, nil)
	if err != nil {
		return err
	}
	deleted := map[string]bool{}
	for _, m := range job.mirrors() {
		for name := range outage.DeletedGroups(job.State.Image, m, uses) {
			deleted[name] = true
		}
	}
	job.Facts.DeletedGroups = slices.Sorted(maps.Keys(deleted))
	return nil
}

package protect

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/pushing/carry"
	"github.com/hawserio/hawser/link/pushing/push"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/link/state/topicplan"
)

// identify asks whichever cluster answers at the address of the source.
func (r *Runner) identify(ctx context.Context, job Job) error {
	anyone, err := r.dial(job.State.Link, job.Admin, "")
	if err != nil {
		return fmt.Errorf("the credentials cannot be used: %w", err)
	}
	defer anyone.Close()
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	answer, err := anyone.Probe(ctx)
	if err != nil {
		return err
	}
	r.Remote.Check() // the link may not know yet that its source is back
	_, err = anyone.ACLs(ctx)
	job.Facts.Cluster = answer.ClusterID
	job.Facts.NoAuthorizer = kafka.CodeOf(err) == kafka.SecurityDisabled
	return nil
}

func (r *Runner) describeThere(ctx context.Context, job Job, a admin) error {
	there := make([]string, len(job.Topics))
	for i, name := range job.Topics {
		there[i] = strings.TrimPrefix(name, job.State.Settings.Prefix)
	}
	found, err := a.Describe(ctx, there)
	job.Facts.There = map[string]pushplan.Target{}
	for i, name := range job.Topics {
		job.Facts.There[name] = found[there[i]]
	}
	return err
}

// beginFailbacks begins the failbacks of some topics, or finds out what they would do.
func (r *Runner) beginFailbacks(ctx context.Context, job Job) error {
	o := job.Return
	whole := &push.Whole{Methods: map[string]pushplan.Method{}, New: job.Created, NoClients: o.NoClients}
	for _, name := range o.Recreate {
		whole.Methods[name] = pushplan.Recreate
	}
	for _, name := range o.Translate {
		whole.Methods[name] = pushplan.TranslateOffsets
	}
	for _, name := range job.Topics {
		if o.FalseAlarm { // only a repair can have written here
			whole.Methods[name] = pushplan.DiscardWrites
		}
	}
	outcomes, err := r.Pushes.Command(ctx, push.Command{Verb: push.Failback, Topics: job.Topics, Whole: whole, Prepare: true, LiveWins: !o.FalseAlarm,
		NoLock: o.NoLock, AcceptDifference: o.AcceptDifference, Principal: o.Principal, Configs: job.Admin, ValidateOnly: job.Verb == switching.Assess})
	for _, out := range outcomes {
		shown := out.Worded(func(o obstacle.Obstacle) string { return explain.ForLink(r.Name, o) }).JSON()
		job.Facts.Assessed = append(job.Facts.Assessed, switching.Assessment{Found: out.Found, Topic: out.Topic, Method: out.Method, Obstacle: out.Obstacle,
			Shown: shown})
		if out.Code != 0 {
			job.Refuse(out.Topic, out.Text)
		}
	}
	if lost := switching.LostOnSource(job.Facts.Assessed); o.FalseAlarm && len(lost) > 0 {
		r.noteLoss(job.State.Record.FailoverMs, lost)
	}
	return err
}

func (r *Runner) abandon(ctx context.Context, job Job) error {
	_, err := r.Pushes.Command(ctx, push.Command{Verb: push.Abandon, Topics: job.Topics})
	return err
}

func (r *Runner) askReaders(ctx context.Context, job Job) error {
	ctx, cancel := context.WithTimeout(ctx, adminMax)
	defer cancel()
	readers, err := r.Pushes.Readers(ctx)
	for _, topic := range slices.Sorted(maps.Keys(readers)) {
		job.Refuse(topic, readers[topic])
	}
	return err
}

func (r *Runner) planSchemas(ctx context.Context, job Job) (err error) {
	job.Facts.SchemaLines, err = r.Schemas.Preview(ctx)
	job.Facts.SchemaLines = append(job.Facts.SchemaLines, r.Schemas.Restarts(ctx)...)
	return err
}

func (r *Runner) access() carry.Access {
	return carry.Access{Broker: r.Broker, ID: r.ID, Name: r.Name, Settings: r.Remote.Settings, Principal: r.Pushes.Principal}
}

func (r *Runner) planAccess(ctx context.Context, job Job, a admin) error {
	found, err := r.access().Compare(ctx, a, job.Rebuilt, job.Admin, job.Topics...)
	unreadable := kafka.CodeOf(err) == kafka.ClusterAuthorizationFailed
	if err != nil && !unreadable {
		return err
	}
	denied, _ := a.Denied(ctx) // the topics have met the same error
	if unreadable {
		a = nil
	}
	users := r.access().Users(ctx, a, job.Rebuilt)
	facts := &job.Facts.Access
	*facts = switching.Access{Unreadable: unreadable, Unrecorded: found.Unrecorded, ACLs: found.ACLs, NoACLs: found.NoACLs, NoQuotas: found.NoQuotas,
		ACLsDenied: slices.Contains(denied, string(source.Alter)), QuotasDenied: slices.Contains(denied, string(source.AlterConfigs)),
		Users: users.Changed, Lacking: users.Lacking, LostACLs: found.LostACLs, LostQuotas: found.LostQuotas}
	for _, entity := range found.Quotas.Entities() {
		facts.Quotas = append(facts.Quotas, entity.String())
	}
	if users.Unreadable != nil {
		facts.NoUsers = users.Unreadable.Error()
	}
	return nil
}

func (r *Runner) carryAccess(ctx context.Context, job Job, a admin) (err error) {
	_, job.Facts.Settled, err = r.access().Carry(ctx, a, job.Rebuilt)
	return err
}

// cleanUp removes what is left of an outage, once all topics mirror the source again.
func (r *Runner) cleanUp(ctx context.Context, job Job, a admin) error {
	if job.Return.FalseAlarm {
		if err := r.dropChoices(ctx, job.State.Record.FailoverMs); err != nil {
			return err
		}
	}
	// Once more, because removing a lock also removes an equal ACL of the user.
	found, _, err := r.access().Carry(ctx, a, job.Rebuilt)
	if err != nil {
		return err
	}
	refusals := []kafka.ErrorCode{kafka.TopicDeletionDisabled, kafka.TopicAuthorizationFailed, kafka.PolicyViolation, kafka.UnsupportedVersion}
	for _, name := range slices.Sorted(maps.Keys(job.Return.Delete)) {
		switch err := a.DeleteTopic(ctx, name, job.Return.Delete[name]); {
		case err == nil:
		case slices.Contains(refusals, kafka.CodeOf(err)) || topicplan.ServiceTopic(name): // that must not keep the outage from ending
			job.Facts.Undeleted = append(job.Facts.Undeleted, switching.TopicText{Topic: name, Text: err.Error()})
		default:
			return err
		}
	}
	if err := r.access().Follow(ctx, found); err != nil || !job.Rebuilt {
		return err
	}
	// The source has lost its internal topics. Without the old copies, the link mirrors the new ones.
	for _, m := range stored.WithHidden(r.image(), r.ID, nil) {
		if err := r.Broker.DeleteTopic(ctx, m.Topic.ID); err != nil {
			return fmt.Errorf("delete the old copy of %s: %w", m.Rec.SourceTopic, err)
		}
	}
	return nil
}

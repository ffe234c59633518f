package protect

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/meta"
)

// The source counts as down if it does not answer in this time. An emergency has no time for more.
const (
	answerMax     = 4 * time.Second
	answerMaxDown = time.Second // if the link has noticed that already
)

// admin is a connection that may change the source.
type admin interface {
	source.Target
	Probe(ctx context.Context) (source.Probe, error)
	Quotas(ctx context.Context) (plan.Quotas, error)
	AlterQuotas(ctx context.Context, limits plan.Quotas) error
	ScramUsers(ctx context.Context) (map[string][]string, error)
}

var _ admin = (*source.Cluster)(nil)

// dial connects with credentials of a command, else with the stored ones for this, else with the link's. It accepts only the cluster with this ID,
// or any for "". The caller closes the connection.
func (r *Runner) dial(link *meta.Link, configs map[string]string, cluster string) (admin, error) {
	all, err := settings.ForLogin(link, "", credentials(link, configs))
	if err != nil {
		return nil, err
	}
	set, err := settings.Read(link.Name, all)
	if err != nil {
		return nil, err
	}
	set.Source.Logger, set.Source.ClusterID = r.Broker.Logger, cluster
	target, err := r.Remote.DialTarget(set)
	if err != nil {
		return nil, err
	}
	if a, is := target.(admin); is {
		return a, nil
	}
	target.Close()
	return nil, errors.New("the connection cannot change the other cluster")
}

func credentials(link *meta.Link, configs map[string]string) map[string]string {
	if len(configs) > 0 {
		return configs
	}
	return settings.Admin(link)
}

// withAdmin calls do with a connection to the link's source.
func (r *Runner) withAdmin(ctx context.Context, configs map[string]string, do func(context.Context, admin) error) error {
	link := r.image().Links[r.ID]
	if link == nil {
		return errDeleted
	}
	a, err := r.dial(link, configs, link.RemoteClusterID)
	if err != nil {
		return err
	}
	defer a.Close()
	ctx, cancel := context.WithTimeout(ctx, 2*askMax)
	defer cancel()
	return do(ctx, a)
}

// probe returns why the source does not answer now. The state of the link would say so only after several checks.
func (r *Runner) probe(ctx context.Context) error {
	limit := answerMax
	if r.Remote.State() == mirror.LinkUnavailable {
		limit = answerMaxDown
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	src, err := r.Remote.KnownSource()
	if err == nil {
		_, err = src.Probe(ctx)
	}
	return err
}

// whyNoFence says why nobody can be fenced on the source. It is empty if a fence is possible.
func whyNoFence(ctx context.Context, a admin) (why string, _ error) {
	_, err := a.ACLs(ctx)
	denied, _ := a.Denied(ctx) // before Kafka 2.8, it is unknown
	switch code := kafka.CodeOf(err); {
	case code == kafka.SecurityDisabled:
		return noAuthorizer, nil
	case code == kafka.ClusterAuthorizationFailed, err == nil && slices.Contains(denied, string(source.Alter)):
		return "A fence needs credentials with ALTER and DESCRIBE on that cluster (--admin-config).", nil
	}
	return "", err
}

const noAuthorizer = "It has no authorizer."

// sourceOnly lists the topics that only the source has, under the names that they would have here. coming are those that the link is about to
// mirror, under their names there.
func (r *Runner) sourceOnly(ctx context.Context) (missing, coming []string, _ error) {
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	src, err := r.Remote.KnownSource()
	if err != nil {
		return nil, nil, err
	}
	topics, err := src.Topics(ctx, nil)
	img, set := r.image(), r.Remote.Settings()
	facts := plan.AutoCreateFacts{Prefix: set.Prefix, Taken: func(string, string) plan.Taken { return plan.Free }, Collides: func(string) string { return "" }}
	if set.AutoCreate.Enabled {
		facts.Filters = set.AutoCreate.Filters
	}
	for _, t := range topics {
		if !t.Internal && !kafka.IsInternal(t.Name) && img.TopicByName(set.Prefix+t.Name) == nil {
			missing, facts.Source = append(missing, set.Prefix+t.Name), append(facts.Source, plan.SourceTopic{Name: t.Name, Denied: t.Err != nil})
		}
	}
	slices.Sort(missing)
	coming, _ = plan.AutoCreate(facts) // the others stay missing
	return missing, coming, err
}

// lastMissing is what the link has last known of the topics that only the source has.
func (r *Runner) lastMissing() (missing []string) {
	last, _ := r.Checker.Last()
	img, prefix := r.image(), r.Remote.Settings().Prefix
	names := r.Tasks.SourceTopics()
	for _, f := range last.Findings {
		if f.Code == "TOPIC_NOT_MIRRORED" || f.Code == "SCHEMAS_NOT_MIRRORED" {
			names = append(names, f.Subject)
		}
	}
	for _, name := range names {
		if name != "" && img.TopicByName(prefix+name) == nil {
			missing = append(missing, prefix+name)
		}
	}
	slices.Sort(missing)
	return slices.Compact(missing)
}

// missed leaves out the topics that the operator has accepted as not mirrored, and the one that schema sync replaces.
func (r *Runner) missed(missing []string) []string {
	set, link := r.Remote.Settings(), r.image().Links[r.ID]
	syncsSchemas := link != nil && settings.IsTrue(link.Configs[settings.KeySchemaSync])
	return slices.DeleteFunc(slices.Clone(missing), func(name string) bool {
		return syncsSchemas && name == set.Prefix+config.SchemasTopic ||
			readiness.Finding{Code: "TOPIC_NOT_MIRRORED", Subject: strings.TrimPrefix(name, set.Prefix)}.AcknowledgedBy(set.Acknowledged)
	})
}

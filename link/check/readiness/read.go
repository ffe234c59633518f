package readiness

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/topicplan"
)

// Source is the cluster that a check reads.
type Source = source.Client

// The parts of the source without which a link is not ready.
const (
	partTopics = "topics"
	partGroups = "groups"
	partACLs   = "ACLs"
)

// probeName is a topic and a group that nobody has. Kafka checks the permission before it looks for the name, so only a user that may see all
// names learns that it does not exist.
const probeName = "hawser.probe.none"

func (c *Checker) readSource(ctx context.Context, src Source, here Here, foundReaders func(Readers)) (There, error) {
	there := There{Groups: map[string][]string{}, Unread: map[string]string{}}
	topics, err := c.Topics(ctx, src)
	if err != nil {
		return there, err
	}
	for _, t := range topics {
		if coverage := here.Cover(t).Coverage; coverage == topicplan.Ignored && t.Name != config.SchemasTopic || coverage == topicplan.Unselected {
			there.Others = append(there.Others, t)
		} else if !topicplan.ServiceTopic(t.Name) {
			there.Topics = append(there.Topics, t.Name)
		}
	}
	note := func(part string, err error) {
		if err != nil && kafka.CodeOf(err) != kafka.SecurityDisabled {
			there.Unread[part] = fmt.Sprintf("The %s of the source cannot be read: %v", part, err)
		}
	}
	note("locks", readUndos(ctx, src, topics, &there))
	there.Readers, err = c.Readers(ctx)
	if err == nil {
		foundReaders(there.Readers)
	}
	note(partGroups, err)
	note(partGroups, readGroups(ctx, src, &there))
	if here.Target != nil {
		there.NewerGroups, err = src.NewerGroups(ctx)
		note(partGroups, err)
	}
	note("group configs", readGroupConfigs(ctx, src, here, &there))
	if here.Recovery.TransactionSync {
		there.HiddenLogs, err = HiddenLogs(ctx, src, len(there.Groups) > 0, len(here.Recovery.Transactional) > 0)
		note("internal topics", err)
	}
	there.ACLs, err = src.ACLs(ctx)
	there.Left = here.leftOn(there.ACLs, topics)
	there.ACLs = here.withoutLocks(there.ACLs) // they may be gone at the next comparison
	there.Open = kafka.CodeOf(err) == kafka.SecurityDisabled
	note(partACLs, err)
	if kafka.CodeOf(err) == kafka.ClusterAuthorizationFailed { // the same permission lists all groups and the users
		note(partGroups, seesAllGroups(ctx, src))
	} else {
		there.Users, err = src.ScramUsers(ctx)
		note("users", err)
	}
	if !there.Open {
		note(partTopics, seesAllTopics(ctx, src, here.Selection, there))
	}
	there.Quotas, err = src.Quotas(ctx)
	note("quotas", err)
	note(partBrokerConfigs, readBrokers(ctx, src, here, &there))
	if here.bootstrapCertificate() != nil {
		there.Certificates, err = readCertificates(ctx, here.Route)
		note(partCertificates, err)
	}
	if here.OneDisk {
		there.Bytes, err = readSizes(ctx, src, here.Mirrors)
		note("topic sizes", err)
	}
	if here.Failback.Planned {
		note("request versions", readWayBack(ctx, src, &there))
	}
	if here.Failback.Planned && !here.Failback.HasAdmin || here.Clients.Forwards {
		note("permissions", readPermissions(ctx, src, here, &there))
	}
	if len(there.Unread) > 0 { // a source that has failed meanwhile must not replace what is known of it
		_, err = src.Probe(ctx)
		return there, err
	}
	return there, ctx.Err()
}

func seesAllGroups(ctx context.Context, src Source) error {
	offsets, err := src.GroupOffsets(ctx, []string{probeName}, nil)
	if kafka.CodeOf(offsets[probeName].Err) == kafka.GroupAuthorizationFailed || kafka.CodeOf(err) == kafka.GroupAuthorizationFailed {
		return errors.New("the link's user may not see all groups. The offsets of the others are not synced")
	}
	return err
}

// seesAllTopics also asks for the topics that ACLs name, because a DENY can hide some from a user that may see all others.
func seesAllTopics(ctx context.Context, src Source, selection topicplan.Selection, there There) error {
	asked := map[string]string{}
	for _, a := range there.ACLs {
		switch {
		case a.ResourceType != "TOPIC" || kafka.CheckTopicName(a.Resource) != nil || kafka.IsInternal(a.Resource):
		case topicplan.ServiceTopic(a.Resource):
		case a.PatternType != "PREFIXED":
			asked[a.Resource] = a.Resource
		case kafka.CheckTopicName(a.Resource+probeName) == nil:
			asked[a.Resource+probeName] = a.Resource + "*"
		}
	}
	probes := []string{probeName}
	if !selection.Manual {
		maps.DeleteFunc(asked, func(name, _ string) bool { return !selection.Filters.Match(name) })
		probes = selection.Filters.Examples(probeName)
	}
	for _, name := range probes {
		if asked[name] == "" && name != config.SchemasTopic && kafka.CheckTopicName(name) == nil {
			asked[name] = ""
		}
	}
	for _, name := range there.Topics {
		delete(asked, name)
	}
	found, err := src.Permissions(ctx, slices.Sorted(maps.Keys(asked)))
	maps.DeleteFunc(asked, func(name, _ string) bool { return len(found[name].Missing(source.Read)) == 0 })
	limited := len(asked) > 0
	maps.DeleteFunc(asked, func(_, shown string) bool { return shown == "" })
	switch {
	case err != nil:
		return err
	case len(asked) > 0:
		return fmt.Errorf("the link's user may not see %s, which have ACLs. Such topics are not mirrored", brief.Quoted(slices.Collect(maps.Values(asked))))
	case limited:
		return errors.New("the link's user may not see all topics. The others are not mirrored")
	}
	return nil
}

func readPermissions(ctx context.Context, src Source, here Here, there *There) error {
	topics := slices.DeleteFunc(slices.Clone(there.Topics), func(name string) bool {
		m, is := here.Mirrors[name]
		return !is || m.OtherLink
	})
	if len(topics) == 0 {
		return nil
	}
	found, err := src.Permissions(ctx, topics)
	if err != nil {
		return err
	}
	there.NoWrite = slices.DeleteFunc(slices.Clone(topics), func(name string) bool { return len(found[name].Missing(source.Write)) == 0 })
	there.ReadOnly = slices.DeleteFunc(topics, func(name string) bool { return len(found[name].Missing(source.Write, source.AlterConfigs)) == 0 })
	if there.Writes != nil && there.Writes.NoRecords == "" { // an older source cannot list them
		there.Denied, err = src.Denied(ctx)
	}
	return err
}

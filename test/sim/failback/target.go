package failback

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/plan"
)

// target is the Kafka as one process of hawser reaches it.
type target struct {
	*world
	from *process
}

var _ source.Target = target{}

// ask is a request with a round trip of its own.
func (t target) ask(what string, do func() error) error {
	t.travel()
	return t.arrive(what, do)
}

func (w *world) travel() {
	w.trips++
	time.Sleep(w.distance)
}

// arrive carries out a request. It or its response can get lost.
func (t target) arrive(what string, do func() error) error {
	t.meanwhile()
	if t.from.dead() || t.fault(60) {
		return errLost
	}
	err := do()
	if t.fault(60) {
		t.log("the response to %s is lost", what)
		return errLost
	}
	return err
}

// change is ask for a request that is traced.
func (t target) change(what string, do func()) error {
	return t.ask(what, func() error {
		t.log("Kafka: %s", what)
		do()
		return nil
	})
}

func (t target) Describe(_ context.Context, topics []string) (map[string]plan.Target, error) {
	found := map[string]plan.Target{}
	return found, t.ask("describe", func() error {
		for _, name := range topics {
			if topic := t.kafka.topics[name]; t.kafka.hidden {
				found[name] = plan.Target{Denied: []string{"READ", "WRITE", "DESCRIBE", "DESCRIBE_CONFIGS"}}
			} else if topic != nil {
				found[name] = plan.Target{Exists: true, ID: topic.id, Partitions: int32(len(topic.logs)), Replicas: 3,
					Configs: topic.effective(), Set: maps.Clone(topic.configs), Denied: t.kafka.denied(name)}
			}
		}
		return nil
	})
}

func (t target) Principal(context.Context) (string, error) {
	return "User:hawser", t.ask("refuse a token", func() error { return nil })
}

func (t target) Denied(context.Context) ([]string, error) {
	t.travel()
	return nil, nil
}

func (target) ProducerExpiration(context.Context) time.Duration { return 24 * time.Hour }
func (target) Close()                                           {}

func (t target) CreateTopic(_ context.Context, name string, partitions int32, replicas int16, configs map[string]string) error {
	if err := t.kafka.checkTopic(plan.NewTopic{Replicas: replicas, Configs: configs}); err != nil {
		return err
	}
	return t.change("create topic "+name, func() {
		if t.kafka.topics[name] == nil {
			t.addTopic(name, partitions, configs)
		}
	})
}

func (t target) DeleteTopic(_ context.Context, name string, id kafka.TopicID) error {
	if topic := t.kafka.topics[name]; topic == nil && !t.kafka.noDeletions {
		return t.ask("delete a topic that does not exist", func() error { return nil })
	}
	if t.kafka.noDeletions {
		return kafka.TopicDeletionDisabled
	}
	return t.change("delete topic "+name, func() {
		if topic := t.kafka.topics[name]; topic != nil && topic.id == id {
			t.kafka.deleteTopic(name)
		}
	})
}

func (t target) Widen(_ context.Context, name string, partitions int32) error {
	return t.change("add partitions", func() { t.kafka.topics[name].widen(partitions) })
}

func (t target) Configure(_ context.Context, configs map[string]map[string]*string) (map[string]error, error) {
	if len(configs) == 0 {
		return nil, nil
	}
	failed := map[string]error{}
	return failed, t.change("change configs", func() {
		for name, changes := range configs {
			topic := t.kafka.topics[name]
			if topic == nil {
				failed[name] = kafka.UnknownTopicOrPartition
				continue
			}
			if policy := changes["cleanup.policy"]; policy != nil && *policy == "compact,delete" && topic.configs["cleanup.policy"] == "delete" {
				failed[name] = kafka.Errorf(kafka.InvalidConfig, "set compact first") // as Confluent Cloud
				continue
			}
			if err := t.kafka.checkConfigs(changes); err != nil {
				failed[name] = err
				continue
			}
			for key, value := range changes {
				delete(topic.configs, key)
				if value != nil {
					topic.configs[key] = *value
				}
			}
		}
	})
}

func (t target) Topics(context.Context, []string) (list []source.Topic, _ error) {
	err := t.ask("list topics", func() error {
		for name := range t.kafka.topics {
			list = append(list, source.Topic{Name: name})
		}
		return nil
	})
	return list, err
}

func (t target) ACLs(context.Context) (list []plan.ACL, _ error) {
	err := t.ask("list ACLs", func() error {
		list = slices.Clone(t.kafka.acls)
		return nil
	})
	return list, err
}

func (t target) CreateACLs(_ context.Context, list []plan.ACL) error {
	if len(list) == 0 {
		return nil
	}
	return t.change("create ACLs", func() {
		named := plan.ACLSet(list, true)
		t.kafka.acls = append(slices.DeleteFunc(t.kafka.acls, func(a plan.ACL) bool { return named[a] }), list...)
	})
}

func (t target) DeleteACLs(_ context.Context, list []plan.ACL) error {
	if len(list) == 0 {
		return nil
	}
	return t.change("delete ACLs", func() {
		named := plan.ACLSet(list, true)
		t.kafka.acls = slices.DeleteFunc(t.kafka.acls, func(a plan.ACL) bool { return named[a] })
		for range t.eachTopic {
			if t.kafka.lets(application, t.name) && slices.ContainsFunc(list, func(a plan.ACL) bool { return a.Resource == t.name }) {
				t.checkOneWritable()
			}
		}
	})
}

func (t target) Settled(_ context.Context, configs map[string]map[string]*string, _ map[plan.ACL]bool) (bool, error) {
	same := true
	err := t.ask("ask each broker", func() error {
		for topic, wanted := range configs {
			if t.kafka.topics[topic] == nil {
				return kafka.UnknownTopicOrPartition
			}
			for name, want := range wanted {
				value, set := t.kafka.topics[topic].configs[name]
				same = same && set == (want != nil) && (!set || value == *want)
			}
		}
		return nil
	})
	return err == nil && same && !t.fault(5), err
}

func (t target) Groups(context.Context) ([]string, error) {
	return slices.Sorted(maps.Keys(t.kafka.commits)), t.ask("list groups", func() error { return nil })
}

func (t target) GroupOffsets(_ context.Context, groups, topics []string) (map[string]source.GroupOffsets, error) {
	found := map[string]source.GroupOffsets{}
	return found, t.ask("fetch offsets", func() error {
		for _, group := range groups {
			var list []plan.Commit
			for tp, c := range t.kafka.commits[group] {
				if slices.Contains(topics, tp.Topic) {
					list = append(list, c)
				}
			}
			slices.SortFunc(list, func(a, b plan.Commit) int { return int(a.TopicPartition.Partition - b.TopicPartition.Partition) })
			found[group] = source.GroupOffsets{List: list}
		}
		return nil
	})
}

func (t target) DescribeGroups(context.Context, []string) (map[string]plan.TargetGroup, error) {
	found := map[string]plan.TargetGroup{}
	for group := range t.kafka.members {
		found[group] = plan.TargetGroup{Active: true, Topics: slices.Sorted(maps.Keys(t.kafka.topics))}
	}
	return found, t.ask("describe groups", func() error { return nil })
}

func (t target) RemoveMembers(_ context.Context, groups []string) error {
	return t.change("remove members", func() {
		maps.DeleteFunc(t.kafka.members, func(group string, runs bool) bool { return !runs && slices.Contains(groups, group) })
	})
}

func (t target) Commit(_ context.Context, group string, offsets []plan.Commit, _ map[string]kafka.TopicID) error {
	if t.kafka.others[group].Share {
		return kafka.GroupIDNotFound
	}
	if _, is := t.kafka.members[group]; is {
		return kafka.UnknownMemberID
	}
	return t.change("commit offsets of "+group, func() {
		if t.kafka.commits[group] == nil {
			t.kafka.commits[group] = map[kafka.TopicPartition]plan.Commit{}
		}
		for _, c := range offsets {
			t.kafka.commits[group][c.TopicPartition] = c
		}
	})
}

func (t target) OtherGroups(context.Context) (map[string]plan.TargetGroup, error) {
	return maps.Clone(t.kafka.others), t.ask("describe other groups", func() error { return nil })
}

func (t target) TryTopics(_ context.Context, topics map[string]plan.NewTopic) (map[string]error, error) {
	return tryEach(t, topics, t.kafka.checkTopic)
}

func (t target) TryConfigs(_ context.Context, configs map[string]map[string]*string) (map[string]error, error) {
	return tryEach(t, configs, t.kafka.checkConfigs)
}

func tryEach[V any](t target, byTopic map[string]V, check func(V) error) (map[string]error, error) {
	if len(byTopic) == 0 {
		return nil, nil
	}
	failed := map[string]error{}
	for name, one := range byTopic {
		failed[name] = check(one)
	}
	return failed, t.ask("validate", func() error { return nil })
}

func (t target) TryWrites(_ context.Context, markers bool) (string, error) {
	if markers && t.kafka.noMarkers {
		return "it refuses transaction markers", nil
	}
	return "", nil
}

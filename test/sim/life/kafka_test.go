package life

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/test/stubtest"
)

// there is Kafka as a side. Its applications are beside it, so the weather does not reach them.
type there struct{ *stubtest.Cluster }

func (k there) producer(user, id string) producer { return k.Producer(user, id) }

func (k there) position(group string, tp kafka.TopicPartition) kafka.Offset {
	return k.Position(group, tp)
}

func (k there) log(tp kafka.TopicPartition) (log, error) {
	if tp.Partition >= k.Topic(tp.Topic).Partitions {
		return log{}, kafka.UnknownTopicOrPartition
	}
	at := k.Partition(tp).Bounds()
	l := log{start: at.Start, stable: at.Stable, end: at.End}
	l.add(k.Partition(tp).Bytes())
	return l, nil
}

// startKafka has the user link, which only reads, and the user hawser, which may do all but is no super user.
func (w *world) startKafka() {
	w.kafka = stubtest.NewKafka(w.t, w.network.Listen, 2)
	w.kafka.Password(password)
	w.kafka.Authorize()
	for _, text := range []string{"hawser ALL TOPIC *", "hawser ALL GROUP *", "hawser ALL TRANSACTIONAL_ID *", "hawser ALL CLUSTER kafka-cluster",
		"link READ,DESCRIBE_CONFIGS TOPIC *", "link DESCRIBE,DESCRIBE_CONFIGS GROUP *", "link DESCRIBE TRANSACTIONAL_ID *",
		"link DESCRIBE,DESCRIBE_CONFIGS CLUSTER kafka-cluster", "app READ,WRITE TOPIC *", "app READ GROUP *", "app WRITE TRANSACTIONAL_ID *"} {
		w.grant(acls("ALLOW", strings.Fields(text)))
	}
}

// acls reads USER OPERATIONS TYPE NAME [HOST]. A name such as team.* is a prefix.
func acls(permission string, args []string) (list []aclplan.ACL) {
	for operation := range strings.SplitSeq(args[1], ",") {
		a := aclplan.ACL{Principal: "User:" + args[0], Operation: operation, ResourceType: args[2], Resource: args[3], PatternType: "LITERAL", Host: "*",
			Permission: permission}
		if len(args) > 4 {
			a.Host = args[4]
		}
		if prefix, is := strings.CutSuffix(a.Resource, "*"); is && prefix != "" {
			a.Resource = prefix
			a.PatternType = "PREFIXED"
		}
		list = append(list, a)
	}
	return list
}

func (w *world) grant(list []aclplan.ACL) {
	w.kafka.Grant(list...)
	w.acls = append(aclplan.WithoutACLs(w.acls, list), list...)
}

// addedACLs returns those that no line has granted.
func (w *world) addedACLs() []aclplan.ACL { return aclplan.WithoutACLs(w.kafka.ACLs(), w.acls) }

// kafkaVerbs are what the administrators of Kafka do.
func kafkaVerbs(w *world) {
	k := w.kafka
	w.verbs["kafka create"] = func(args []string) (string, error) {
		err := k.CreateTopic(args[0], int32(w.number(args, 1)), pairs(args[2:]))
		if err == nil {
			w.topic(args[0]).configs = pairs(args[2:])
		}
		return "", err
	}
	w.act("kafka create-many", func(args []string) { // PREFIX N [GROUP]: each topic gets a record, and the group runs on all of them
		var names []string
		for i := range w.number(args, 1) {
			names = append(names, fmt.Sprintf("%s-%03d", args[0], i))
			w.script("kafka create "+names[i]+" 1", "kafka write "+names[i]+" a=#")
		}
		if len(args) > 2 {
			k.Join(args[2], true, names...)
		}
	})
	w.verbs["kafka widen"] = func(args []string) (string, error) { return "", k.Widen(args[0], int32(w.number(args, 1))) }
	w.act("kafka add-replica", func(args []string) { k.AddReplica(args[0]) })
	w.verbs["kafka set"] = func(args []string) (string, error) {
		name, value, _ := strings.Cut(args[1], "=")
		err := k.SetConfig(args[0], name, value)
		if err == nil {
			w.topic(args[0]).configs[name] = value
		}
		return "", err
	}
	w.act("kafka reset-configs", func(args []string) {
		for name := range k.Topic(args[0]).Set {
			k.SetConfig(args[0], name, w.topic(args[0]).configs[name])
		}
	})
	w.act("kafka broker-config", func(args []string) { k.SetBrokerConfig(args[0], args[1]) })
	w.act("kafka refuse", func(refused []string) {
		w.refuses = true
		k.Policy(refusing(refused))
	})
	w.act("kafka grant", func(args []string) { w.grant(acls("ALLOW", args)) })
	w.act("kafka deny", func(args []string) { w.grant(acls("DENY", args)) })
	w.act("kafka revoke", func(args []string) {
		list := append(acls("ALLOW", args), acls("DENY", args)...)
		k.Revoke(list...)
		w.acls = aclplan.WithoutACLs(w.acls, list)
	})
	w.act("kafka lag", func(args []string) { k.Broker(int32(w.number(args, 0))).Lag() })
	w.act("kafka catch-up", func(args []string) { k.Broker(int32(w.number(args, 0))).CatchUp() })
	w.act("kafka super-users", func(args []string) { k.Authorize(args...) })
	w.act("kafka open", func([]string) { k.Open() })
	w.act("kafka password", func(args []string) { k.Password(args[0]) })
	w.act("kafka join", func(args []string) { k.Join(args[0], true, args[1:]...) })
	w.act("kafka delete-group", func(args []string) { k.DeleteGroup(args[0]) })
	w.act("kafka dead-member", func(args []string) { k.Join(args[0], false, args[1:]...) })
	w.act("kafka leave", func(args []string) { k.Leave(args[0]) })
	w.verbs["kafka configs"] = func(args []string) (string, error) { return fmt.Sprint(k.Topic(args[0]).Set), nil }
	w.verbs["kafka topics"] = func([]string) (string, error) { return fmt.Sprint(k.Topics()), nil }
	w.verbs["kafka acls"] = func([]string) (string, error) { return fmt.Sprint(w.addedACLs()), nil }
	w.verbs["kafka allows"] = func(args []string) (string, error) {
		return fmt.Sprint(allows(k, args)), nil
	}
	w.act("kafka users", func(args []string) { k.SetUsers(args...) })
	damageVerbs(w)
}

// allows reads USER OPERATION [TYPE] NAME. Without a type, the name is that of a topic.
func allows(k *stubtest.Cluster, args []string) bool {
	if len(args) > 3 {
		return k.Allows(args[0], args[1], args[2], args[3])
	}
	return k.Allows(args[0], args[1], "TOPIC", args[2])
}

// damageVerbs are what goes wrong with Kafka.
func damageVerbs(w *world) {
	k := w.kafka
	w.act("kafka down", func([]string) { k.Down() })
	w.act("kafka up", func([]string) { k.Up() })
	w.act("kafka broker-down", func(args []string) { k.Broker(int32(w.number(args, 0))).Down() })
	w.act("kafka controller", func(args []string) { k.Controller(args[0] == "up") })
	w.act("kafka reset-acls", func([]string) {
		w.watch(func() { w.unlocked = true })
		w.resetACLs = true
		k.Revoke(w.addedACLs()...)
	})
	w.act("kafka delete", func(args []string) {
		w.damage(args[0], false)
		k.Delete(args[0])
	})
	w.act("kafka rebuild", func(args []string) {
		for name := range w.topics {
			w.damage(name, false)
		}
		w.do("kafka reset-acls")
		k.Rebuild(cmp.Or(strings.Join(args, ""), k.ID))
		k.Grant(w.acls...)
	})
	onLog := func(name string, do func(tp kafka.TopicPartition, n int)) {
		w.verbs["kafka "+name] = func(args []string) (string, error) {
			tp := w.partition(args[0])
			l, err := w.there().log(tp)
			if err != nil {
				return "", err
			}
			number, share := strings.CutSuffix(args[1], "%")
			n := w.number([]string{number}, 0)
			if share {
				n = int(l.start) + n*int(l.end-l.start)/100
			}
			do(tp, n)
			return "", nil
		}
	}
	onLog("elect", func(tp kafka.TopicPartition, broker int) { k.Partition(tp).Elect(int32(broker)) })
	onLog("abort", func(tp kafka.TopicPartition, start int) { w.note("%v", k.Partition(tp).Abort(kafka.Offset(start))) })
	onLog("lose", func(tp kafka.TopicPartition, end int) {
		w.damage(tp.Topic, false)
		k.Partition(tp).Lose(kafka.Offset(end))
		w.hangUp()
	})
	onLog("trim", func(tp kafka.TopicPartition, start int) {
		w.damage(tp.Topic, true)
		k.Partition(tp).Trim(kafka.Offset(start))
	})
}

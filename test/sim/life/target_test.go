package life

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/test/stubtest"
)

// target is the second Kafka of a move. It has the weather of the first one.
type target struct {
	*stubtest.Cluster
	own      []aclplan.ACL // that lines have granted
	declared sync.Map      // the names of the topics that its owner has created for a move
}

// maintain runs the periodic work of all Kafkas.
func (w *world) maintain() {
	w.kafka.Maintain()
	if k := w.target.Load(); k != nil {
		k.Maintain()
	}
}

// startTarget has only the user carrier, which may do all but is no super user.
func (w *world) startTarget() *target {
	k := &target{Cluster: stubtest.NewKafka(w.t, w.network.Listen, 2)}
	k.Rebuild("target")
	k.Password(password)
	k.Authorize()
	for _, text := range []string{"TOPIC *", "GROUP *", "TRANSACTIONAL_ID *", "CLUSTER kafka-cluster"} {
		k.grant(acls("ALLOW", strings.Fields("carrier ALL "+text)))
	}
	k.Intercept(w.fateOf)
	w.target.Store(k)
	return k
}

func (k *target) grant(list []aclplan.ACL) {
	k.Grant(list...)
	k.own = append(k.own, list...)
}

// runACLCommands runs a line, and then adds the ACLs of each kafka-acls.sh command that it prints, as Kafka's tool would.
func (w *world) runACLCommands(line string) {
	shown, _ := w.try("%s", line)
	commands := regexp.MustCompile(`(?m)^ *kafka-acls\.sh .*`).FindAllString(shown, -1)
	if len(commands) == 0 {
		w.t.Fatalf("%s prints no kafka-acls.sh command:\n%s", line, shown)
	}
	for _, command := range commands {
		values := map[string][]string{}
		words := append(strings.Fields(strings.ReplaceAll(command, "'", "")), "")
		for i, flag := range words[:len(words)-1] {
			values[flag] = append(values[flag], words[i+1])
		}
		if values["--cluster"] != nil {
			values["--cluster"] = []string{"kafka-cluster"}
		}
		cluster, permission := w.kafka, "ALLOW"
		if k := w.target.Load(); strings.HasPrefix(values["--bootstrap-server"][0], k.Bootstrap()[0]) {
			cluster = k.Cluster
		}
		if values["--deny-principal"] != nil {
			permission = "DENY"
		}
		user := strings.TrimPrefix(values["--"+strings.ToLower(permission)+"-principal"][0], "User:")
		operations := strings.ReplaceAll(strings.ToUpper(strings.Join(values["--operation"], ",")), "CONFIGS", "_CONFIGS")
		for flag, kind := range map[string]string{"--topic": "TOPIC", "--group": "GROUP", "--transactional-id": "TRANSACTIONAL_ID", "--cluster": "CLUSTER"} {
			for _, name := range values[flag] {
				cluster.Grant(acls(permission, []string{user, operations, kind, name})...)
			}
		}
	}
}

// targetVerbs are what the administrators and applications of that Kafka do. The ledger does not follow them.
func targetVerbs(w *world) {
	ownerVerbs(w)
	w.act("target start", func([]string) { w.startTarget() })
	w.verbs["move"] = func(args []string) (string, error) {
		return w.command(append(strings.Fields("link create prod --source-bootstrap-server KAFKA --config-file testdata/admin.properties "+
			"--target-bootstrap-server TARGET --target-config-file testdata/target.properties"), args...))
	}
	w.act("grant-as-printed", func(args []string) { w.runACLCommands(strings.Join(args, " ")) })
	w.verbs["apply"] = func(args []string) (string, error) { // FILE FLAG…
		text, err := os.ReadFile(args[0])
		w.must(err)
		file := filepath.Join(w.t.TempDir(), "cluster.yaml")
		addresses := strings.NewReplacer("KAFKA", w.kafka.Bootstrap()[0], "TARGET", w.target.Load().Bootstrap()[0])
		w.must(os.WriteFile(file, []byte(addresses.Replace(string(text))), 0o600))
		return w.command(append([]string{"apply", "-f", file}, args[1:]...))
	}
	shows := func(name string, do func(k *target, args []string) (any, error)) {
		w.verbs["target "+name] = func(args []string) (string, error) {
			shown, err := do(w.target.Load(), args)
			return fmt.Sprint(shown), err
		}
	}
	does := func(name string, do func(k *target, args []string)) {
		w.act("target "+name, func(args []string) { do(w.target.Load(), args) })
	}
	does("down", func(k *target, _ []string) { k.Down() })
	does("up", func(k *target, _ []string) { k.Up() })
	does("rebuild", func(k *target, args []string) { // empty, with another cluster ID and the ACLs of its owner
		k.Rebuild(args[0])
		k.Grant(k.own...)
	})
	does("open", func(k *target, _ []string) { k.Open() })
	does("delete", func(k *target, args []string) { k.Delete(args[0]) })
	does("elect", func(k *target, args []string) { k.Partition(w.partition(args[0])).Elect(int32(w.number(args, 1))) })
	does("grant", func(k *target, args []string) { k.grant(acls("ALLOW", args)) })
	does("revoke", func(k *target, args []string) { k.Revoke(acls("ALLOW", args)...) })
	does("broker-config", func(k *target, args []string) { k.SetBrokerConfig(args[0], args[1]) })
	does("join", func(k *target, args []string) { k.Join(args[0], true, args[1:]...) })
	w.act("kafka clock", func(args []string) { w.kafka.SetClock(w.duration(args[0])) })
	does("dead-disk", func(k *target, _ []string) { k.FailDisk() })
	does("corrupt", func(k *target, args []string) { k.Partition(w.partition(args[0])).Corrupt() })
	does("lose", func(k *target, args []string) {
		k.Partition(w.partition(args[0])).Lose(kafka.Offset(w.number(args, 1)))
		w.hangUp() // a broker loses records in a restart
	})
	does("leave", func(k *target, args []string) { k.Leave(args[0]) })
	does("password", func(k *target, args []string) { k.Password(args[0]) })
	does("refuse", func(k *target, refused []string) { k.Policy(refusing(refused)) })
	does("quota", func(k *target, args []string) { setQuota(w, k.Cluster, args) })
	w.act("kafka quota", func(args []string) { setQuota(w, w.kafka, args) })
	w.verbs["kafka quotas"] = func([]string) (string, error) { return fmt.Sprint(w.kafka.Quotas()), nil }
	shows("create", func(k *target, args []string) (any, error) {
		return "", k.CreateTopic(args[0], int32(w.number(args, 1)), pairs(args[2:]))
	})
	shows("topics", func(k *target, _ []string) (any, error) { return k.Topics(), nil })
	shows("configs", func(k *target, args []string) (any, error) { return k.Topic(args[0]).Set, nil })
	shows("quotas", func(k *target, _ []string) (any, error) { return k.Quotas(), nil })
	shows("acls", func(k *target, _ []string) (any, error) { // without those that both clusters have
		return aclplan.WithoutACLs(aclplan.WithoutACLs(k.ACLs(), k.own), w.acls), nil
	})
	shows("allows", func(k *target, args []string) (any, error) { return allows(k.Cluster, args), nil })
	does("users", func(k *target, args []string) { k.SetUsers(args...) })
	shows("read", func(k *target, args []string) (any, error) {
		return texts(read(there{k.Cluster}, w.partition(args[0]))), nil
	})
	shows("bounds", func(k *target, args []string) (any, error) {
		l, err := there{k.Cluster}.log(w.partition(args[0]))
		return fmt.Sprintf("from %d to %d", l.start, l.end), err
	})
	shows("offset", func(k *target, args []string) (any, error) {
		if offset, has := k.Committed(args[1])[w.partition(args[0])]; has {
			return offset, nil
		}
		return "none", nil
	})
	shows("commit", func(k *target, args []string) (any, error) {
		return "", k.Commit(cmp.Or(pairs(args)["--user"], app), args[1], w.partition(args[0]), kafka.Offset(w.number(args, 2)))
	})
	does("keeps-writing", func(k *target, args []string) { // P: a record each second, also during commands
		tp := w.partition(args[0])
		w.t.Cleanup(w.repeat(time.Second, func() { _, _ = k.Write(app, tp, batch.Record{Timestamp: time.Now().UnixMilli(), Value: []byte("x")}) }))
	})
	shows("write", func(k *target, args []string) (any, error) {
		key, value, hasValue := strings.Cut(args[1], "=")
		record := batch.Record{Timestamp: time.Now().UnixMilli(), Key: []byte(key)}
		if hasValue {
			record.Value = []byte(value)
		}
		_, err := k.Write(cmp.Or(pairs(args)["--user"], app), w.partition(args[0]), record)
		return "", err
	})
}

// setQuota reads USER RATE.
func setQuota(w *world, k *stubtest.Cluster, args []string) {
	k.SetQuota(aclplan.QuotaEntity{User: args[0]}, "producer_byte_rate", float64(w.number(args, 1)))
}

// refusing is a policy against some configs, each as NAME=VALUE.
func refusing(refused []string) func(string, map[string]string) error {
	return func(_ string, configs map[string]string) error {
		for name, value := range configs {
			if slices.Contains(refused, name+"="+value) {
				return kafka.Errorf(kafka.PolicyViolation, "the policy refuses %s", name)
			}
		}
		return nil
	}
}

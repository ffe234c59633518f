//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/rest/api"
	rest "github.com/hawserio/hawser/rest/client"
)

// pushPatience is how long tests of failbacks wait for anything.
const pushPatience = 4 * time.Minute

// says runs the command line, and expects an exit code and some texts.
func (h *Hawser) says(code int, command string, texts ...string) string {
	h.t.Helper()
	if len(texts) > 0 && strings.HasPrefix(command, "link fail") { // the texts can be about hawser's own steps
		command += " --steps"
	}
	out, got := h.CLI(strings.Fields(command)...)
	h.t.Logf("hawser %s\n%s", command, out)
	if got != code {
		h.t.Fatalf("the exit code is %d, want %d", got, code)
	}
	for _, text := range texts {
		if !saysText(out, text) {
			h.t.Fatalf("the output lacks %q", text)
		}
	}
	return out
}

// waitPush waits until the push or failback of a topic passes a test.
func (h *Hawser) waitPush(topic, what string, ok func(api.Push) bool) (found api.Push) {
	h.t.Helper()
	c, err := rest.New(h.HTTP, rest.Options{Token: h.Token()})
	fatal(h.t, err)
	eventually.Within(h.t, pushPatience, what, func() (bool, string) {
		pushes, err := c.Pushes(testContext(h.t), rest.AnyLink)
		for _, p := range pushes {
			if p.TopicName == topic {
				found = p
				return ok(p), fmt.Sprintf("%+v, waits for %+v, error %+v", p, p.WaitingFor, p.Error)
			}
		}
		return false, fmt.Sprint(err)
	})
	return found
}

func hasEnded(p api.Push) bool {
	return slices.Contains([]string{api.PushComplete, api.PushFailed, api.PushCanceled}, p.State)
}

// failOver mirrors a topic until it has caught up, and then fails it over.
func (w *pair) failOver(topic string, partitions int32, flags string) {
	w.t.Helper()
	w.h.CreateMirror("east", topic)
	w.level(topic, partitions)
	w.h.says(0, "mirror failover --wait "+flags+" "+topic)
}

// visible returns the committed records of a partition, as franz-go reads them.
func visible(t *testing.T, bootstrap, topic string, partition int32) (records []*kgo.Record) {
	t.Helper()
	client := Client(t, bootstrap, kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(), kgo.FetchMaxWait(100*time.Millisecond),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {partition: kgo.NewOffset().AtStart()}}))
	defer client.Close()
	ctx, cancel := context.WithTimeout(testContext(t), pushPatience)
	defer cancel()
	for next, end := Ends(t, client, topic, partition); next < end; {
		fetches := client.PollFetches(ctx)
		if ctx.Err() != nil {
			t.Fatalf("%s-%d of %s was read up to offset %d of %d", topic, partition, bootstrap, next, end)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			next = r.Offset + 1
			if !r.Attrs.IsControl() {
				records = append(records, r)
			}
		})
	}
	return records
}

// seen is all that a consumer sees of some records.
func seen(records []*kgo.Record) string {
	var text strings.Builder
	for _, r := range records {
		fmt.Fprintf(&text, "%d %d %#v %#v %q\n", r.Offset, r.Timestamp.UnixMilli(), r.Key == nil, r.Value == nil, []any{r.Key, r.Value, r.Headers})
	}
	return text.String()
}

func valuesOf(records []*kgo.Record) (list []string) {
	for _, r := range records {
		list = append(list, string(r.Value))
	}
	return list
}

// producerFor is a client that writes each record to the partition that it names.
func producerFor(t *testing.T, bootstrap string, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	return Client(t, bootstrap, append(options, kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
}

// transact writes records in one transaction, and ends it unless end is nil.
func transact(t *testing.T, client *kgo.Client, end *kgo.TransactionEndTry, records ...*kgo.Record) {
	t.Helper()
	fatal(t, client.BeginTransaction())
	produce(t, client, records...)
	if end != nil {
		fatal(t, client.EndTransaction(testContext(t), *end))
	}
}

// writeEveryKind writes records with all codecs, with odd fields, older than 25 days, and in committed and aborted transactions.
func writeEveryKind(t *testing.T, bootstrap, topic, prefix string, partitions int32) {
	t.Helper()
	n := 0
	some := func(age time.Duration) (records []*kgo.Record) {
		for i := range 12 * partitions {
			n++
			r := &kgo.Record{Topic: topic, Partition: i % partitions, Key: fmt.Appendf(nil, "key-%d", n%50), Timestamp: time.Now().Add(-age),
				Value: fmt.Appendf(nil, "%s-%d-%s", prefix, n, strings.Repeat("x", 40)), Headers: []kgo.RecordHeader{{Key: "h", Value: []byte(prefix)}}}
			switch n % 11 {
			case 0:
				r.Value, r.Headers = []byte{}, []kgo.RecordHeader{{Key: "null"}, {Key: "null", Value: []byte{}}}
			case 1:
				r.Headers = nil
			}
			records = append(records, r)
		}
		return records
	}
	for i, codec := range []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(),
		kgo.ZstdCompression()} {
		plain := producerFor(t, bootstrap, kgo.ProducerBatchCompression(codec))
		produce(t, plain, some(time.Duration(i%2)*30*24*time.Hour)...)
		plain.Close()
	}
	client := producerFor(t, bootstrap, kgo.TransactionalID(topic+"-"+prefix))
	defer client.Close()
	for _, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort, kgo.TryCommit} {
		transact(t, client, &end, some(0)...)
	}
	waitStable(t, client, topic)
}

// waitStable waits until the markers of all transactions that have ended are in the log.
func waitStable(t *testing.T, client *kgo.Client, topic string) {
	t.Helper()
	admin := kadm.NewClient(client)
	eventually.Within(t, pushPatience, "no transaction is open", func() (bool, string) {
		stable, err := admin.ListCommittedOffsets(testContext(t), topic)
		ends, endErr := admin.ListEndOffsets(testContext(t), topic)
		all := err == nil && endErr == nil && stable.Error() == nil && ends.Error() == nil
		ends.Each(func(o kadm.ListedOffset) { all = all && stable[topic][o.Partition].Offset == o.Offset })
		return all, fmt.Sprint(stable, ends)
	})
}

// setConfigs returns the configs that are set on a topic.
func setConfigs(t *testing.T, client *kgo.Client, topic string) map[string]string {
	t.Helper()
	described, err := kadm.NewClient(client).DescribeTopicConfigs(testContext(t), topic)
	fatal(t, err)
	set := map[string]string{}
	for _, c := range described[0].Configs {
		if c.Source.String() == "DYNAMIC_TOPIC_CONFIG" {
			set[c.Key] = c.MaybeValue()
		}
	}
	return set
}

// topicACLs returns the ACLs that name a topic, sorted.
func topicACLs(t *testing.T, client *kgo.Client, topic string) (list []string) {
	t.Helper()
	filter := kadm.NewACLs().Topics(topic).ResourcePatternType(kadm.ACLPatternLiteral).Operations().Allow().AllowHosts().Deny().DenyHosts()
	results, err := kadm.NewClient(client).DescribeACLs(testContext(t), filter)
	fatal(t, err)
	for _, r := range results {
		for _, a := range r.Described {
			list = append(list, fmt.Sprintf("%v %s %v", a.Permission, a.Principal, a.Operation))
		}
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// allowOn grants operations on what a builder names.
func allowOn(t *testing.T, client *kgo.Client, on *kadm.ACLBuilder, user string, operations ...kadm.ACLOperation) {
	t.Helper()
	results, err := kadm.NewClient(client).CreateACLs(testContext(t), on.ResourcePatternType(kadm.ACLPatternLiteral).Operations(operations...).
		Allow("User:"+user).AllowHosts("*"))
	fatal(t, err)
	for _, r := range results {
		fatal(t, r.Err)
	}
}

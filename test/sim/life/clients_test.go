package life

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/test/stubtest"
)

// side is a cluster as its clients see it.
type side interface {
	Write(user string, tp kafka.TopicPartition, records ...batch.Record) (kafka.Offset, error)
	Commit(user, group string, tp kafka.TopicPartition, offset kafka.Offset) error
	Committed(group string) map[kafka.TopicPartition]kafka.Offset
	position(group string, tp kafka.TopicPartition) kafka.Offset // where a consumer would continue, or NoOffset
	producer(user, transactionalID string) producer
	log(tp kafka.TopicPartition) (log, error)
}

type producer interface {
	Write(tp kafka.TopicPartition, records ...batch.Record) (kafka.Offset, error)
	Commit(group string, tp kafka.TopicPartition, offset kafka.Offset) error
	End(commit bool) error
}

func (w *world) here() side  { return here{w} }
func (w *world) there() side { return there{w.kafka} }

// live returns the side that the applications of a topic use.
func (w *world) live(topic string) side {
	if w.hawser.process != nil && opensHere(w.image(), topic) {
		return w.here()
	}
	return w.there()
}

// opensHere reports whether the metadata lets hawser accept writes to a topic.
func opensHere(img *meta.Image, topic string) bool {
	id, exists := img.TopicIDs[topic]
	m := img.Mirrors[id]
	return exists && (m == nil || m.State == mirror.Stopped.String() && m.Move == nil) && stored.RefuseWrite(img, id, kafka.NotEnoughReplicas) == nil
}

// log is a copy of a partition.
type log struct {
	start, stable, end kafka.Offset
	batches            []batch.Batch
}

func (l *log) add(read batch.Batches) {
	for b := range read.All() {
		l.batches = append(l.batches, b)
	}
}

// records returns what a consumer gets. It does not use link/state/compare, which is under test.
func (l log) records(isolation kafka.Isolation) (list []batch.Record) {
	open := map[kafka.ProducerID][]batch.Record{}
	for _, b := range l.batches {
		if marker, _, is := b.Marker(); is {
			if marker == batch.Commit {
				list = append(list, open[b.ProducerID()]...)
			}
			delete(open, b.ProducerID())
		}
		for r := range b.Records(1 << 26) {
			r.Key = bytes.Clone(r.Key)
			r.Value = bytes.Clone(r.Value)
			switch {
			case b.IsControl() || r.Offset < l.start:
			case b.IsTransactional() && isolation == kafka.ReadCommitted:
				open[b.ProducerID()] = append(open[b.ProducerID()], r)
			default:
				list = append(list, r)
			}
		}
	}
	slices.SortFunc(list, func(a, b batch.Record) int { return cmp.Compare(a.Offset, b.Offset) })
	return list
}

// read returns the committed records of a partition, or none if the side lacks it.
func read(s side, tp kafka.TopicPartition) []batch.Record {
	l, _ := s.log(tp)
	return l.records(kafka.ReadCommitted)
}

// textOf returns KEY=VALUE, or KEY for a tombstone.
func textOf(r batch.Record) string {
	if r.Value == nil {
		return string(r.Key)
	}
	return string(r.Key) + "=" + strings.TrimRight(string(r.Value), " ")
}

func texts(records []batch.Record) (list []string) {
	for _, r := range records {
		list = append(list, textOf(r))
	}
	return list
}

// table returns the last value of each key.
func table(records []batch.Record) map[string]string {
	last := map[string]string{}
	for _, r := range records {
		last[string(r.Key)] = textOf(r)
		if r.Value == nil {
			delete(last, string(r.Key))
		}
	}
	return last
}

// request is a line of a client: SIDE VERB PARTITION WORD... It can have options, such as --user=NAME.
type request struct {
	side
	tp      kafka.TopicPartition
	words   []string
	options map[string]string
}

func (rq request) user() string { return cmp.Or(rq.options["--user"], app) }

func clientVerbs(w *world) {
	for name, do := range map[string]func(request) (any, error){
		"write":   w.write,
		"commit":  w.commit,
		"consume": w.consume,
		"enlist":  w.enlist,
		"read":    func(rq request) (any, error) { return texts(read(rq, rq.tp)), nil },
		"table":   func(rq request) (any, error) { return slices.Sorted(maps.Values(table(read(rq, rq.tp)))), nil },
		"offset": func(rq request) (any, error) {
			if offset, has := rq.Committed(rq.words[0])[rq.tp]; has {
				return offset, nil
			}
			return "none", nil
		},
		"read-uncommitted": func(rq request) (any, error) {
			l, err := rq.log(rq.tp)
			return texts(l.records(kafka.ReadUncommitted)), err
		},
		"bounds": func(rq request) (any, error) {
			l, err := rq.log(rq.tp)
			return fmt.Sprintf("from %d to %d in %d batches", l.start, l.end, len(l.batches)), err
		},
	} {
		for _, where := range []string{"kafka", "here", "live"} {
			w.verbs[where+" "+name] = func(args []string) (string, error) {
				shown, err := do(w.request(where, args))
				return fmt.Sprint(shown), err
			}
		}
	}
	w.verbs["commit"] = func(args []string) (string, error) { return "", w.endTransaction(args[0], true) }
	w.verbs["abort"] = func(args []string) (string, error) { return "", w.endTransaction(args[0], false) }
	w.verbs["here trim"] = func(args []string) (string, error) {
		tp := w.partition(args[0])
		w.purge(tp, kafka.Offset(w.number(args, 1)))
		return "", here{w}.trim(tp, kafka.Offset(w.number(args, 1)))
	}
	w.verbs["here aside"] = func([]string) (string, error) {
		return fmt.Sprint(slices.Sorted(maps.Keys(w.onHawser(meta.QuarantinePrefix, kafka.ReadUncommitted)))), nil
	}
	w.verbs["here config"] = func(args []string) (string, error) {
		return cmp.Or(w.image().TopicByName(args[0]).Configs[args[1]], "not set"), nil
	}
	w.verbs["here own-configs"] = func(args []string) (string, error) {
		return fmt.Sprint(w.image().TopicByName(args[0]).Configs), nil
	}
	w.verbs["here set"] = func(args []string) (string, error) {
		shown, err := w.command([]string{"topic", "update", args[0], "--config", strings.Join(args[1:], ",")})
		if err == nil {
			maps.Copy(w.topic(args[0]).configsHere, pairs(args[1:]))
		}
		return shown, err
	}
}

func (w *world) request(where string, args []string) request {
	rq := request{tp: w.partition(args[0]), options: pairs(args)}
	rq.side = map[string]side{"kafka": w.there(), "here": w.here(), "live": w.live(rq.tp.Topic)}[where]
	rq.words = slices.DeleteFunc(slices.Clone(args[1:]), func(word string) bool { return strings.HasPrefix(word, "--") })
	return rq
}

// transactionOf returns the open transaction of --in, or begins it. It returns nil without that option.
func (w *world) transactionOf(rq request) *transaction {
	name := rq.options["--in"]
	if name != "" && w.open[name] == nil {
		w.serial++
		id := cmp.Or(rq.options["--id"], fmt.Sprint(name, "-", w.serial))
		w.open[name] = &transaction{side: rq.side, producer: rq.producer(rq.user(), id)}
	}
	return w.open[name]
}

func (w *world) endTransaction(name string, commit bool) error {
	t := w.open[name]
	if t == nil {
		return errors.New("no such transaction is open")
	}
	delete(w.open, name)
	err := cmp.Or(t.End(commit && t.refused == nil), t.refused)
	t.committed = commit && err == nil
	return err
}

// write sends a batch for each word. Commas separate its records, and each # becomes a new number.
func (w *world) write(rq request) (any, error) {
	option := func(name string) int { return w.number(strings.Fields(rq.options[name]), 0) }
	age := w.duration(cmp.Or(rq.options["--age"], "0s"))
	at := time.Now().Add(-age)
	for _, word := range slices.Repeat(rq.words, max(option("--batches"), 1)) {
		var records []batch.Record
		for i, text := range slices.Repeat(strings.Split(word, ","), max(option("--records"), 1)) {
			w.serial++
			key, value, set := strings.Cut(strings.ReplaceAll(text, "#", strconv.Itoa(w.serial)), "=")
			records = append(records, batch.Record{Offset: kafka.Offset(i), Timestamp: at.UnixMilli(), Key: []byte(key)})
			if set {
				records[i].Value = fmt.Appendf(nil, "%-*s", option("--bytes"), value)
			}
		}
		if err := w.send(rq, records); err != nil {
			return "", err
		}
	}
	return "", nil
}

func (w *world) send(rq request, records []batch.Record) (err error) {
	var base kafka.Offset
	t := w.transactionOf(rq)
	switch {
	case t == nil:
		base, err = rq.Write(rq.user(), rq.tp, records...)
	case t.side != rq.side:
		err = errors.New("the transaction is on the other cluster")
	default:
		base, err = t.Write(rq.tp, records...)
		t.refused = cmp.Or(t.refused, err)
	}
	if err == nil {
		w.acknowledge(rq, t, base, records)
	}
	return err
}

// enlist adds a partition of Kafka to a transaction, and writes nothing.
func (w *world) enlist(rq request) (any, error) {
	return "", w.transactionOf(rq).producer.(*stubtest.Producer).Enlist(rq.tp)
}

func (w *world) commit(rq request) (any, error) {
	offset := kafka.Offset(w.number(rq.words, 1))
	if t := w.transactionOf(rq); t != nil {
		return "", t.Commit(rq.words[0], rq.tp, offset)
	}
	for _, e := range w.entries { // the group has read those before Kafka lost them
		if e.tp == rq.tp && e.hit && e.offset < offset && rq.side != w.here() {
			e.readers[rq.words[0]] = rq.side
		}
	}
	return "", rq.Commit(rq.user(), rq.words[0], rq.tp, offset)
}

// consume has a group read some records, and commit.
func (w *world) consume(rq request) (any, error) {
	group := rq.words[0]
	l, err := rq.log(rq.tp)
	from := rq.position(group, rq.tp)
	got := slices.DeleteFunc(l.records(kafka.ReadCommitted), func(r batch.Record) bool { return r.Offset < from || r.Offset >= l.stable })
	got = got[:min(len(got), w.number(rq.words, 1))]
	if err != nil || len(got) == 0 {
		return "", err
	}
	if err := rq.Commit(rq.user(), group, rq.tp, got[len(got)-1].Offset+1); err != nil {
		return "", err
	}
	w.consumed(rq, got)
	w.passedCompacted(rq, l, from, got[len(got)-1].Offset)
	return texts(got), nil
}

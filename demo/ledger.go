package demo

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// A payment is one transaction, which writes its number to the topics debits and credits. The group books reads both. The ledger remembers which
// payments a Kafka has acknowledged, and which entries the group has read, so it notices a payment that is lost, torn or booked twice.

const (
	debits, credits = "debits", "credits"
	bookkeeper      = "books"
	cashierID       = "cashier"
	// ledgerWait limits each job of the ledger. It allows for slow machines.
	ledgerWait = time.Minute
)

// entry is one half of a payment.
type entry struct {
	topic   string
	payment int
}

// entries counts how often each entry was read.
type entries map[entry]int

func (e entries) add(r *kgo.Record) error {
	payment, err := strconv.Atoi(string(r.Value))
	if err != nil {
		return fmt.Errorf("%s has a record at offset %d that is no payment: %q", r.Topic, r.Offset, r.Value)
	}
	e[entry{r.Topic, payment}]++
	return nil
}

// tally is what some entries say about the acknowledged payments.
type tally struct{ once, twice, missing int }

// ledger is used by one goroutine at a time.
type ledger struct {
	login  kgo.Opt
	paid   int // the payments 1 to paid are acknowledged
	booked entries
}

// tally fails if a payment has only one of its halves, or was never acknowledged.
func (l *ledger) tally(read entries) (t tally, _ error) {
	for e := range read {
		if e.payment < 1 || e.payment > l.paid {
			return t, fmt.Errorf("%s has payment %d, which nobody has made", e.topic, e.payment)
		}
	}
	for payment := 1; payment <= l.paid; payment++ {
		switch taken, given := read[entry{debits, payment}], read[entry{credits, payment}]; {
		case taken != given:
			return t, fmt.Errorf("payment %d is torn: it is %d times in %s, and %d times in %s", payment, taken, debits, given, credits)
		case taken == 0:
			t.missing++
		case taken == 1:
			t.once++
		case taken == 2:
			t.twice++
		default:
			return t, fmt.Errorf("payment %d is there %d times", payment, taken)
		}
	}
	return t, nil
}

// cashier connects a producer of payments.
func (l *ledger) cashier(on *cluster) (*kgo.Client, error) {
	return dial(on, l.login, kgo.TransactionalID(cashierID))
}

// pay makes n payments.
func (l *ledger) pay(ctx context.Context, on *cluster, n int) error {
	ctx, cancel := context.WithTimeout(ctx, ledgerWait)
	defer cancel()
	client, err := l.cashier(on)
	if err != nil {
		return err
	}
	defer client.Close()
	for range n {
		if err := l.payOnce(ctx, client); err != nil {
			return fmt.Errorf("make payment %d on %s: %w", l.paid+1, on.name, err)
		}
	}
	return nil
}

func (l *ledger) payOnce(ctx context.Context, client *kgo.Client) error {
	defer context.AfterFunc(ctx, client.Close)() // nothing else ends the wait for a transactional record that was sent
	if err := client.BeginTransaction(); err != nil {
		return err
	}
	number := []byte(strconv.Itoa(l.paid + 1))
	halves := []*kgo.Record{{Topic: debits, Key: number, Value: number}, {Topic: credits, Key: number, Value: number}}
	if err := client.ProduceSync(ctx, halves...).FirstErr(); err != nil {
		return errors.Join(err, client.EndTransaction(ctx, kgo.TryAbort))
	}
	if err := client.EndTransaction(ctx, kgo.TryCommit); err != nil {
		return err
	}
	l.paid++
	return nil
}

// book lets the group read on from its committed offsets, until it has booked all payments but the missing ones. It then commits, and leaves.
func (l *ledger) book(ctx context.Context, on *cluster, missing int) error {
	ctx, cancel := context.WithTimeout(ctx, ledgerWait)
	defer cancel()
	client, err := dial(on, l.login, kgo.ConsumerGroup(bookkeeper), kgo.ConsumeTopics(debits, credits), kgo.DisableAutoCommit(),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		return err
	}
	defer client.Close()
	for due := 2 * (l.paid - missing); len(l.booked) < due; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("group %s has read %d of %d entries on %s: %w", bookkeeper, len(l.booked), due, on.name, err)
		}
		for _, r := range fetches.Records() {
			if err := l.booked.add(r); err != nil {
				return err
			}
		}
	}
	t, err := l.tally(l.booked)
	if err != nil {
		return fmt.Errorf("the books on %s: %w", on.name, err)
	}
	if t.twice > 0 {
		return fmt.Errorf("group %s has booked %d payments twice on %s", bookkeeper, t.twice, on.name)
	}
	return client.CommitUncommittedOffsets(ctx)
}

// audit reads all committed records that a Kafka has at present.
func (l *ledger) audit(ctx context.Context, on *cluster) (tally, error) {
	ctx, cancel := context.WithTimeout(ctx, ledgerWait)
	defer cancel()
	// Each log ends with a transaction marker, so only the markers tell that all of it was read.
	client, err := dial(on, l.login, kgo.ConsumeTopics(debits, credits), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords())
	if err != nil {
		return tally{}, err
	}
	defer client.Close()
	ends, err := kadm.NewClient(client).ListCommittedOffsets(ctx, debits, credits)
	if err = errors.Join(err, ends.Error()); err != nil {
		return tally{}, fmt.Errorf("list the offsets of %s: %w", on.name, err)
	}
	unread := 0 // partitions
	ends.Each(func(end kadm.ListedOffset) {
		if end.Offset > 0 {
			unread++
		}
	})
	read := entries{}
	for unread > 0 {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return tally{}, fmt.Errorf("read %s: %w", on.name, err)
		}
		for _, r := range fetches.Records() {
			end := ends[r.Topic][r.Partition].Offset
			if r.Offset == end-1 {
				unread--
			}
			if r.Offset >= end || r.Attrs.IsControl() {
				continue
			}
			if err := read.add(r); err != nil {
				return tally{}, err
			}
		}
	}
	t, err := l.tally(read)
	if err != nil {
		return t, fmt.Errorf("on %s, %w", on.name, err)
	}
	return t, nil
}

// position returns the committed offsets of the group.
func (l *ledger) position(ctx context.Context, on *cluster) (map[string]map[int32]int64, error) {
	client, err := dial(on, l.login)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	fetched, err := kadm.NewClient(client).FetchOffsets(ctx, bookkeeper)
	offsets := map[string]map[int32]int64{debits: {}, credits: {}}
	for name := range offsets {
		for p, o := range fetched[name] {
			offsets[name][p] = o.At
		}
	}
	return offsets, err
}

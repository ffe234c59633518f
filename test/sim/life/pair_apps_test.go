package life

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/test/market"
	"github.com/hawserio/hawser/test/stubtest"
)

// The groups and transactional IDs of pairApps. No name is a part of another, so a judge can look for them in a plan.
const (
	billing, mailing = "billing", "mailing"
	billerID         = "id-biller"
)

// stock is a table, whose keys begin with stockKey.
const stock, stockKey = "stock", "sku"

var (
	pairTopics = []string{"credits", "debits", "invoices", "mails", "orders"}
	payerIDs   = []string{"id-alice", "id-bob"}
)

// pairApps are the applications of a pair. They also work while a command runs, so they have dice of their own. Each record has a kind as
// its key, and says in its value what it belongs to:
//
//   - A payer writes a debit and a credit in one transaction.
//   - The shop writes plain orders.
//   - The service billing writes an invoice for each order, exactly once.
//   - The service mailing writes a mail for each order, and commits afterwards.
//   - The warehouse overwrites a few keys of the table stock, if there is one.
type pairApps struct {
	mailsTo  string // a topic, which can also have transactions
	hasTable bool

	mu     sync.Mutex // guards the fields below
	on     *stubtest.Cluster
	dice   *rand.Rand
	serial int
	payers []*payer
	biller *stubtest.Producer
	orders map[kafka.TopicPartition]*orderBook
}

// orderBook has the orders of a partition below an offset, so that the services need not read the whole log at each step.
type orderBook struct {
	list []batch.Record
	next kafka.Offset
}

type payer struct {
	*stubtest.Producer
	id      string
	payment string // of the open transaction
}

// startOn starts all applications anew, as after a switch or a loss of records.
func (a *pairApps) startOn(k *stubtest.Cluster) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.on, a.biller, a.payers = k, k.Producer(app, billerID), nil
	for _, id := range payerIDs {
		a.payers = append(a.payers, &payer{Producer: k.Producer(app, id), id: id})
	}
	a.orders = map[kafka.TopicPartition]*orderBook{}
	for _, tp := range partitionsOf(k, "orders") {
		a.orders[tp] = &orderBook{}
	}
}

// ordersIn reads the log again if somebody else has written to it, as a repair does.
func (a *pairApps) ordersIn(tp kafka.TopicPartition) []batch.Record {
	book := a.orders[tp]
	if a.on.Partition(tp).Bounds().Stable != book.next {
		l, _ := there{a.on}.log(tp)
		book.list = slices.DeleteFunc(l.records(kafka.ReadCommitted), func(r batch.Record) bool { return r.Offset >= l.stable })
		book.next = l.stable
	}
	return book.list
}

// step lets each application do a little, or nothing. Like real ones, they try again later what Kafka refuses.
func (a *pairApps) step() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, p := range a.payers {
		if a.dice.IntN(3) == 0 {
			a.pay(p)
		}
	}
	tp := a.somePartition("orders")
	[]func(kafka.TopicPartition){a.order, a.bill, a.mail}[a.dice.IntN(3)](tp)
	if a.hasTable && a.dice.IntN(4) == 0 {
		a.serial++
		a.on.Write(app, first(stock), about(fmt.Sprint(stockKey, a.dice.IntN(4)), fmt.Sprint(a.serial)))
	}
}

// rush lets the shop write many orders at once.
func (a *pairApps) rush(orders int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for range orders {
		a.order(first("orders"))
	}
}

// finish ends the open payments, and lets the services work off all orders.
func (a *pairApps) finish() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, p := range a.payers {
		if p.payment != "" {
			a.pay(p)
		}
	}
	for _, tp := range partitionsOf(a.on, "orders") {
		for range 1 + len(a.ordersIn(tp))/resultsMax {
			if unbilled, _ := a.results("invoice", billing, tp); len(unbilled) > 0 { // even an empty transaction writes a marker
				a.bill(tp)
			}
			a.mail(tp)
		}
	}
}

func (a *pairApps) somePartition(topic string) kafka.TopicPartition {
	return kafka.TopicPartition{Topic: topic, Partition: a.dice.Int32N(a.on.Topic(topic).Partitions)}
}

func about(kind, subject string) batch.Record {
	return stamped(market.Record{Key: kind, Value: subject})
}

// pay writes one half of a payment.
func (a *pairApps) pay(p *payer) {
	if p.payment != "" {
		_, err := p.Write(a.somePartition("credits"), about("credit", p.payment))
		p.End(err == nil && a.dice.IntN(8) > 0)
		p.payment = ""
		return
	}
	a.serial++
	p.payment = fmt.Sprint(p.id, "/", a.serial)
	if _, err := p.Write(a.somePartition("debits"), about("debit", p.payment)); err != nil {
		p.End(false)
		p.payment = ""
	}
}

func (a *pairApps) order(tp kafka.TopicPartition) {
	a.serial++
	r := about("order", fmt.Sprint(a.serial))
	var err error
	if r.Offset, err = a.on.Write(app, tp, r); err == nil && r.Offset == a.orders[tp].next {
		a.orders[tp] = &orderBook{append(a.orders[tp].list, r), r.Offset + 1}
	}
}

// resultsMax is how many results fit into a batch.
const resultsMax = 50

// results returns a record for each of the next orders that a group has not committed, and the offset after those.
func (a *pairApps) results(kind, group string, tp kafka.TopicPartition) (list []batch.Record, next kafka.Offset) {
	orders := a.ordersIn(tp)
	from, _ := slices.BinarySearchFunc(orders, a.on.Committed(group)[tp], func(r batch.Record, at kafka.Offset) int { return cmp.Compare(r.Offset, at) })
	for _, r := range orders[from:min(from+resultsMax, len(orders))] {
		list, next = append(list, about(kind, string(r.Value))), r.Offset+1
	}
	return list, next
}

func (a *pairApps) bill(tp kafka.TopicPartition) {
	to := a.somePartition("invoices")
	err := a.biller.Enlist(to) // that waits for the last transaction, so the group's offset is stable
	if invoices, next := a.results("invoice", billing, tp); err == nil && len(invoices) > 0 {
		_, err = a.biller.Write(to, invoices...)
		err = cmp.Or(err, a.biller.Commit(billing, tp, next))
	}
	a.biller.End(err == nil)
}

func (a *pairApps) mail(tp kafka.TopicPartition) {
	mails, next := a.results("mail", mailing, tp)
	if len(mails) == 0 {
		return
	}
	if _, err := a.on.Write(app, a.somePartition(a.mailsTo), mails...); err == nil {
		a.on.Commit(app, mailing, tp, next)
	}
}

package broker

import (
	"context"
	"errors"
	"net"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/broker/routing"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/link/clients"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/txn"
)

// movingClients implements handler.Clients.
type movingClients struct {
	*link.Links
	b *Broker
}

func (m movingClients) Linked() bool { return mirrored{m.b}.Linked() }

// InTransaction implements handler.Clients. If the coordinator does not answer, the producer asks again.
func (m movingClients) InTransaction(ctx context.Context, id string) bool {
	rq := &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{id}}
	state := kafka.TopicPartition{Topic: kafka.TransactionStateTopic, Partition: kafka.PartitionFor(id, m.b.topics.StatePartitions())}
	var resp *kmsg.DescribeTransactionsResponse
	if node, elsewhere := m.b.router.Elsewhere(state); elsewhere {
		resp, _ = routing.Ask[*kmsg.DescribeTransactionsResponse](ctx, m.b.router, node, rq)
	} else {
		resp = m.b.txns.DescribeTransactions(ctx, rq)
	}
	return resp != nil && len(resp.TransactionStates) == 1 && resp.TransactionStates[0].State == txn.Ongoing.String()
}

// mirrored implements txn.Mirrored. Links start after the coordinator, but before any client is served.
type mirrored struct{ b *Broker }

func (m mirrored) Linked() bool { return len(m.b.meta.Image().Links) > 0 }

func (m mirrored) Trace(ctx context.Context, id kafka.ProducerID, epoch int16) (txn.Trace, error) {
	return m.b.links.Trace(ctx, id, epoch)
}

func (m mirrored) Drained(ctx context.Context, id kafka.TopicID) bool {
	return m.b.links.Drained(ctx, id)
}

func (m mirrored) Confirms(id string) bool { return m.b.links.Confirms(id) }

// serveBootstrap has a listener serve a connection to the bootstrap address of a link.
func (b *Broker) serveBootstrap(listener string, conn net.Conn) error {
	server := b.bound.Load()
	if server == nil {
		return errors.New("the broker is still opening its listeners")
	}
	return server.Adopt(listener, conn)
}

// openListeners describes the Kafka listeners, once they are open.
func (b *Broker) openListeners() (list []apps.Listener) {
	server := b.bound.Load()
	if server == nil {
		return nil
	}
	now := (&configs{b}).values()
	for _, l := range server.OpenListeners() {
		list = append(list, apps.Listener{Name: l.Name, Protocol: l.Protocol,
			Certificate: strings.EqualFold(clientAuthOf(now, l.Name, strings.HasPrefix(l.Protocol, "SASL")), "required"),
			ForBrokers:  strings.EqualFold(l.Name, b.values.Text("inter.broker.listener.name"))})
	}
	return list
}

func (b *Broker) epochsHiddenSince(topic string) int64 {
	img := b.meta.Image()
	return clients.EpochsHiddenSince(img, img.TopicIDs[topic])
}

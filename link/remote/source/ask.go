package source

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
)

// raceDelay is how long to wait for a broker before the next one is asked too. So a dead first entry in bootstrap.servers costs this
// time, and not a connection timeout.
const raceDelay = 400 * time.Millisecond

// peer returns the client for requests to one address.
func (c *Cluster) peer(address string) (*kgo.Client, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.peerLocked(address)
}

func (c *Cluster) peerLocked(address string) (*kgo.Client, error) {
	if c.closed {
		return nil, errClosed
	}
	if client := c.peers[address]; client != nil {
		return client, nil
	}
	client, err := c.newClient([]string{address})
	if err != nil {
		return nil, err
	}
	c.peers[address] = client
	return client, nil
}

// ask sends one request to one address. Requests share a client, which is closed when one of them times out. The others then continue
// with a new client until their own timeout.
func (c *Cluster) ask(ctx context.Context, address string, req kmsg.Request) (kmsg.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, c.cfg.APITimeout)
	defer cancel()
	for {
		if err := c.gate(); err != nil {
			return nil, err
		}
		client, err := c.peer(address)
		if err != nil {
			return nil, err
		}
		resp, err := c.askOver(ctx, client, address, req)
		if err != nil && ctx.Err() == nil && c.dropped(address, client) {
			continue
		}
		if timedOut(err) {
			c.drop(address, client)
		}
		return resp, err
	}
}

// dropped reports whether a client is no longer the one for its address.
func (c *Cluster) dropped(address string, client *kgo.Client) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.peers[address] != client
}

// timedOut reports whether there was no response in time.
func timedOut(err error) bool {
	var known *Error
	return errors.As(err, &known) && known.Class == Timeout
}

// drop removes a client after a timeout. A wrong response may have told it to wait for a long time, so the next request uses a new
// connection.
func (c *Cluster) drop(address string, client *kgo.Client) {
	c.mu.Lock()
	ours := c.peers[address] == client
	if ours {
		delete(c.peers, address)
	}
	c.mu.Unlock()
	if ours {
		client.Close()
	}
}

func (c *Cluster) askOver(ctx context.Context, client *kgo.Client, address string, req kmsg.Request) (kmsg.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, c.cfg.APITimeout)
	defer cancel()
	resp, err := send(ctx, client, req)
	return resp, c.classify(err, address)
}

// send sends a request to the only broker that the client knows. If the broker had closed the idle connection, it tries again with a
// new one.
func send(ctx context.Context, client *kgo.Client, req kmsg.Request) (kmsg.Response, error) {
	seeds := client.SeedBrokers()
	if len(seeds) == 0 {
		return nil, errClosed
	}
	resp, err := seeds[0].Request(ctx, req)
	if err != nil && ctx.Err() == nil && kgo.IsRetryableBrokerErr(err) && !isTimeout(err) {
		resp, err = seeds[0].Request(ctx, req)
	}
	return resp, err
}

// askBroker sends a request to a broker by its id.
func (c *Cluster) askBroker(ctx context.Context, broker int32, req kmsg.Request) (kmsg.Response, error) {
	address, err := c.addressOf(ctx, broker)
	if err != nil {
		return nil, err
	}
	return c.ask(ctx, address, req)
}

func (c *Cluster) addressOf(ctx context.Context, broker int32) (string, error) {
	c.mu.Lock()
	address, ok := c.brokers[broker]
	c.mu.Unlock()
	if ok {
		return address, nil
	}
	if _, err := c.metadata(ctx, []string{}); err != nil {
		return "", err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if address, ok = c.brokers[broker]; ok {
		return address, nil
	}
	return "", kafka.Errorf(kafka.BrokerNotAvailable, "broker %d of the other cluster is not in its metadata, so it may be down", broker)
}

// askAny sends a request to one broker after another until one responds, with a short delay between them: first to those in the last
// metadata, then to bootstrap.servers. A failed authentication ends it, because it would fail everywhere.
func (c *Cluster) askAny(ctx context.Context, req func() kmsg.Request) (kmsg.Response, error) {
	if broker, is := ctx.Value(pinned{}).(int32); is {
		return c.askBroker(context.WithValue(ctx, pinned{}, nil), broker, req()) // any broker can name its address
	}
	type answer struct {
		resp    kmsg.Response
		err     error
		address string
	}
	ctx, cancel := context.WithTimeout(ctx, c.cfg.APITimeout)
	defer cancel()
	addresses := c.inTurn(ctx, c.candidates())
	answers := make(chan answer, len(addresses))
	start := func(address string) {
		resp, err := c.ask(ctx, address, req())
		answers <- answer{resp, err, address}
	}
	timer := time.NewTimer(0)
	defer timer.Stop()
	var failure error
	for started, ended := 0, 0; ended < len(addresses); {
		wake := timer.C
		if started == len(addresses) {
			wake = nil
		}
		select {
		case <-wake:
			go start(addresses[started])
			started++
			timer.Reset(raceDelay)
		case a := <-answers:
			ended++
			if a.err == nil {
				c.mu.Lock()
				c.last = a.address
				c.mu.Unlock()
				c.noteAnswering(ctx, a.address)
				return a.resp, nil
			}
			failure = worse(failure, a.err)
			if known, ok := errors.AsType[*Error](a.err); ok && known.Class == Auth {
				return nil, a.err
			}
			timer.Reset(0)
		case <-ctx.Done():
			if failure == nil {
				failure = &Error{Class: Timeout, Address: addresses[0], Err: fmt.Errorf("no broker responded: %w", ctx.Err()), Hint: hints[Timeout]}
			}
			return nil, failure
		}
	}
	return nil, failure
}

// worse returns the more useful error: that of a broker that was reached.
func worse(a, b error) error {
	rank := func(err error) int {
		var known *Error
		if !errors.As(err, &known) {
			return 0
		}
		return map[Class]int{Unresolvable: 1, Refused: 2, Timeout: 3, Other: 4, TLS: 5, Auth: 6, OtherCluster: 7}[known.Class]
	}
	if a == nil || rank(b) > rank(a) {
		return b
	}
	return a
}

// candidates returns the addresses to ask: some of the known brokers, the remembered ones, and all of bootstrap.servers.
func (c *Cluster) candidates() []string {
	const brokersAsked = 4
	remembered := c.remembered()
	bootstrap := slices.DeleteFunc(slices.Clone(c.cfg.Bootstrap), func(address string) bool { return len(remembered) > 0 && c.retired(address) })
	c.mu.Lock()
	defer c.mu.Unlock()
	var list []string
	seen := make(map[string]bool)
	add := func(address string) {
		if !seen[address] {
			seen[address] = true
			list = append(list, address)
		}
	}
	for _, address := range c.brokers { // the random order of a map spreads the requests
		add(address)
		if len(list) == brokersAsked {
			break
		}
	}
	for _, address := range slices.Concat(remembered, bootstrap) {
		add(address)
	}
	// A bootstrap server that the cluster does not advertise comes last. If it is retired, another cluster may have its address.
	if len(list) > 1 && len(remembered) != 1 && list[0] == c.last { // a second response should come from another broker
		list[0], list[1] = list[1], list[0]
	}
	return list
}

// metadata requests topics (all of them for nil), and updates the known brokers.
func (c *Cluster) metadata(ctx context.Context, topics []string) (*kmsg.MetadataResponse, error) {
	resp, err := c.askAny(ctx, func() kmsg.Request {
		req := kmsg.NewPtrMetadataRequest()
		req.AllowAutoTopicCreation = false
		if topics != nil {
			req.Topics = make([]kmsg.MetadataRequestTopic, 0, len(topics))
		}
		for _, name := range topics {
			topic := kmsg.NewMetadataRequestTopic()
			topic.Topic = kmsg.StringPtr(name)
			req.Topics = append(req.Topics, topic)
		}
		return req
	})
	if err != nil {
		return nil, err
	}
	answer := resp.(*kmsg.MetadataResponse)
	c.learn(answer)
	return answer, nil
}

// learn replaces the known brokers by those in the response.
func (c *Cluster) learn(answer *kmsg.MetadataResponse) {
	brokers := make(map[int32]string, len(answer.Brokers))
	keep := make(map[string]bool)
	for _, broker := range answer.Brokers {
		address := net.JoinHostPort(broker.Host, strconv.Itoa(int(broker.Port)))
		brokers[broker.NodeID] = address
		keep[address] = true
	}
	if len(brokers) == 0 {
		return // a broker that is starting may return none
	}
	c.remember(brokers)
	for _, address := range c.cfg.Bootstrap {
		keep[address] = true
	}
	c.mu.Lock()
	c.brokers, c.id = brokers, kafka.OrEmpty(answer.ClusterID)
	c.anonymous.Store(c.id == "")
	var gone []*kgo.Client
	for address, peer := range c.peers {
		if !keep[address] {
			gone = append(gone, peer)
			delete(c.peers, address)
		}
	}
	for address, own := range c.callers {
		if !keep[address] {
			gone = append(gone, own.all...)
			delete(c.callers, address)
		}
	}
	router := c.router
	c.mu.Unlock()
	for _, peer := range gone {
		peer.Close()
	}
	if router != nil && len(gone) > 0 {
		if err := router.client.UpdateSeedBrokers(c.candidates()...); err != nil {
			c.cfg.Logger.Warn("cannot use the new brokers of the source", "error", err)
		}
	}
}

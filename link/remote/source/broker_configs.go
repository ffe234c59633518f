package source

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/parallel"
	"github.com/hawserio/hawser/kafka"
)

const (
	// brokersAtOnce limits the brokers that describe their configs at the same time.
	brokersAtOnce = 16
	// brokerConfigsMax is how long a frozen broker can delay the configs of the others.
	brokerConfigsMax = 10 * time.Second
	// shownValueMax limits a value in bytes. A longer one counts as hidden.
	shownValueMax = 4096
)

// BrokerConfigs returns the configs of all brokers that answer, combined.
func (c *Cluster) BrokerConfigs(ctx context.Context, brokers []Broker) (config.Described, error) {
	ctx, cancel := context.WithTimeout(ctx, brokerConfigsMax)
	defer cancel()
	all := make([]config.Described, len(brokers))
	err := parallel.All(brokersAtOnce, brokers, func(i int, b Broker) (err error) {
		all[i], err = c.describeBroker(ctx, b.ID)
		return err
	})
	if combined := config.Combine(all...); len(combined) > 0 {
		return combined, nil
	}
	return nil, cmp.Or(err, errors.New("no broker lists any"))
}

func (c *Cluster) describeBroker(ctx context.Context, id int32) (config.Described, error) {
	resp, err := c.askBroker(ctx, id, describeConfigs(kmsg.ConfigResourceTypeBroker, []string{strconv.Itoa(int(id))}))
	if err != nil {
		return nil, err
	}
	found := config.Described{}
	for _, r := range resp.(*kmsg.DescribeConfigsResponse).Resources {
		if err := answered(r.ErrorCode, "the configs of broker %d", id); err != nil {
			return nil, err
		}
		for _, entry := range r.Configs {
			shown := config.Shown{Value: strings.TrimSpace(kafka.OrEmpty(entry.Value)), Set: entry.Source != kmsg.ConfigSourceDefaultConfig}
			if shown.Set && entry.IsSensitive || len(shown.Value) > shownValueMax {
				shown = config.Shown{Set: true, Hidden: true}
			}
			found[entry.Name] = shown
		}
	}
	return found, nil
}

// Age is what the requests that a cluster offers say about its version.
type Age struct {
	// OldFormats says that it has the requests for the record formats before Kafka 0.11. Only Fetch tells, because Kafka 4 still lists the
	// versions of Produce that it refuses.
	OldFormats bool
	// OldCommits says that it stores commits in version 3 or lower. Version 4 came with Kafka 4.1, as did DescribeShareGroupOffsets.
	OldCommits bool
}

// Age asks any broker.
func (c *Cluster) Age(ctx context.Context) (Age, error) {
	const firstWithBatches = 4
	keys, err := c.apiVersions(ctx)
	age := Age{OldCommits: err == nil}
	for _, k := range keys {
		switch kmsg.Key(k.ApiKey) {
		case kmsg.Fetch:
			age.OldFormats = k.MinVersion < firstWithBatches
		case kmsg.DescribeShareGroupOffsets:
			age.OldCommits = false
		}
	}
	return age, err
}

// MayDescribeTransaction reports whether the user has DESCRIBE on a transactional ID. Any broker can tell, because it checks the permission first.
// It needs Kafka 3.0.
func (c *Cluster) MayDescribeTransaction(ctx context.Context, id string) (bool, error) {
	resp, err := c.askAny(ctx, func() kmsg.Request { return &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{id}} })
	if err != nil {
		return false, err
	}
	states := resp.(*kmsg.DescribeTransactionsResponse).TransactionStates
	if len(states) != 1 {
		return false, errors.New("the response does not include the transactional ID")
	}
	code := kafka.ErrorCode(states[0].ErrorCode)
	return code == kafka.None || code == kafka.TransactionalIDNotFound || code.Retriable(), nil
}

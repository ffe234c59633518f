package source

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/configplan"
)

// SafeReplicas is for a lost topic whose replication factor is unknown. The default is 1 on a Kafka that was just built.
const SafeReplicas = 3

// A quota on the controller refuses changes for a while. They are repeated throttledTries times.
const (
	throttledTries = 60
	throttledPause = time.Second
)

func unthrottled(ctx context.Context, change func() error) error {
	for try := 1; ; try++ {
		err := change()
		if kafka.CodeOf(err) != kafka.ThrottlingQuotaExceeded || try == throttledTries || !backoff.Sleep(ctx, throttledPause) {
			return err
		}
	}
}

// CreateTopic creates a topic, and waits out a quota.
func CreateTopic(ctx context.Context, target Target, name string, t configplan.NewTopic) error {
	return unthrottled(ctx, func() error { return target.CreateTopic(ctx, name, t.Partitions, t.Replicas, t.Configs) })
}

// FitTopic returns as much of a topic as a cluster would create, and what it has left out. It asks with the real topic, because a policy can
// refuse a bare one. Only a lack of brokers lowers the replication factor.
func FitTopic(ctx context.Context, target Target, name string, want configplan.NewTopic) (got configplan.NewTopic, left []string, err error) {
	var lost error // an unanswered request says nothing about a config
	try := func(t configplan.NewTopic) error {
		return unthrottled(ctx, func() error {
			refused, err := target.TryTopics(ctx, map[string]configplan.NewTopic{name: t})
			lost = cmp.Or(lost, err)
			return cmp.Or(err, refused[name])
		})
	}
	if !want.MayRefuseWrites() && try(want) == nil {
		return want, nil, nil
	}
	fewer := want
	for ; ; fewer.Replicas-- {
		got, left, err = configplan.Fit(fewer, true, try)
		if fewer.Replicas <= 1 || kafka.CodeOf(err) != kafka.InvalidReplicationFactor {
			break
		}
	}
	if fewer.Replicas < want.Replicas {
		left = append(left, fmt.Sprintf("%d replicas", want.Replicas))
	}
	return got, left, cmp.Or(lost, err)
}

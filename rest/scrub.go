package rest

import (
	"context"
	"net/http"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest/api"
)

// Scrubs finds damage in the bucket.
type Scrubs interface {
	// Scrub returns the state of all brokers. With start, each of them first starts a scrub.
	Scrub(ctx context.Context, start bool) ([]api.BrokerScrub, []api.DamagedObject)
	// SkipLost gives up the lost records of a partition, and returns them.
	SkipLost(ctx context.Context, tp kafka.TopicPartition, validateOnly bool) ([]api.LostRecords, error)
}

var errNoBucket error = kafka.Errorf(kafka.InvalidRequest, "This broker keeps its records on its disk, so there is no bucket to check.")

func getScrub(c *call) error   { return c.scrub(false, http.StatusOK) }
func startScrub(c *call) error { return c.scrub(true, http.StatusAccepted) }

func (c *call) scrub(start bool, status int) error {
	if c.Scrubs == nil {
		return errNoBucket
	}
	brokers, damaged := c.Scrubs.Scrub(c.r.Context(), start)
	return c.json(status, api.Scrub{Kind: api.KindScrub, Metadata: api.Metadata{Self: c.self("scrub")},
		Brokers: brokers, Damaged: append([]api.DamagedObject{}, damaged...)})
}

func skipLost(c *call) error {
	partition, err := c.pathInt("partition_id", "partition id")
	if err != nil {
		return err
	}
	if c.audited.dryRun, err = c.validateOnly(); err != nil {
		return err
	}
	if c.Scrubs == nil {
		return errNoBucket
	}
	lost, err := c.Scrubs.SkipLost(c.r.Context(), kafka.TopicPartition{Topic: c.r.PathValue("topic_name"), Partition: partition}, c.audited.dryRun)
	if err != nil {
		return err
	}
	return c.json(http.StatusOK, api.Skipped{Lost: append([]api.LostRecords{}, lost...)})
}

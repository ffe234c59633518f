package rest

import (
	"cmp"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// listTopics lists the topics that the caller may DESCRIBE.
func listTopics(c *call) error {
	if names := c.r.URL.Query().Get("size_of"); names != "" {
		return listSizes(c, strings.Split(names, ","))
	}
	topics, err := c.Topics.Topics(c.r.Context())
	if err != nil {
		return err
	}
	topics = slices.SortedFunc(slices.Values(topics), func(a, b Topic) int { return cmp.Compare(a.Name, b.Name) })
	var out []api.Topic
	for _, topic := range topics {
		if c.allowed(Describe, topicResource(topic.Name)) {
			out = append(out, c.topicJSON(topic))
		}
	}
	return list(c, api.KindTopicList, c.self("topics"), out)
}

func createTopic(c *call) error {
	var rq api.CreateTopicRequest
	if err := c.body(&rq, bodyRequired); err != nil {
		return err
	}
	validateOnly, err := c.validateOnly()
	if err != nil {
		return err
	}
	spec, err := topicSpec(rq)
	if err != nil {
		return err
	}
	spec.ValidateOnly = validateOnly
	if err := c.mayCreate(spec.Name); err != nil {
		return err
	}
	topic, err := c.Topics.CreateTopic(c.r.Context(), spec)
	if err != nil {
		return err
	}
	if brokers := len(c.Cluster.Brokers()); int(spec.ReplicationFactor) > brokers {
		// Clients for other clusters request 3 replicas. The number is stored and shown, so a warning must say that there is only
		// one copy.
		c.w.Header().Set("Warning",
			fmt.Sprintf(`299 hawser "replication_factor is %d, and there are %d brokers: each partition has one copy on disk"`,
				spec.ReplicationFactor, brokers))
	}
	if spec.ValidateOnly {
		return c.json(http.StatusOK, c.topicJSON(topic))
	}
	return c.created(c.self("topics", escape(topic.Name)), c.topicJSON(topic))
}

// mayCreate requires CREATE on the cluster or on the topic, as in Kafka.
func (c *call) mayCreate(topic string) error {
	if c.allowed(Create, Resource{Type: "CLUSTER"}) {
		return nil
	}
	return c.allow(Create, topicResource(topic))
}

// partitionsMax is the largest number in a request. Topics have a lower limit.
const partitionsMax = 100_000

func topicSpec(rq api.CreateTopicRequest) (TopicSpec, error) {
	spec := TopicSpec{Name: rq.TopicName}
	if rq.TopicName == "" {
		return spec, badRequest("The field 'topic_name' is missing. Set the name of the new topic.")
	}
	if err := kafka.CheckTopicName(rq.TopicName); err != nil {
		return spec, err
	}
	var err error
	if spec.Partitions, err = count("partitions_count", rq.PartitionsCount, partitionsMax); err != nil {
		return spec, err
	}
	if spec.ReplicationFactor, err = count("replication_factor", rq.ReplicationFactor, math.MaxInt16); err != nil {
		return spec, err
	}
	spec.Configs, err = settings(rq.Configs)
	return spec, err
}

// count reads a number. If it is missing or -1, the result is 0, which means the default.
func count(field string, n *int32, limit int32) (int32, error) {
	switch {
	case n == nil || *n == -1:
		return 0, nil
	case *n < 1 || *n > limit:
		return 0, badRequest("The field '%s' is %d. It must be 1 to %d, or -1 for the default.", field, *n, limit)
	}
	return *n, nil
}

func getTopic(c *call) error {
	topic, err := c.Topics.Topic(c.r.Context(), c.r.PathValue("topic_name"))
	if err != nil {
		return err
	}
	operations, err := c.operationsOn(topicResource(topic.Name), Alter, AlterConfigs, Delete, Describe, DescribeConfigs, Read, Write)
	if err != nil {
		return err
	}
	c.sendVersion(topicLines(topic))
	out := c.topicJSON(topic)
	out.AuthorizedOperations = append(out.AuthorizedOperations, operations...)
	return c.json(http.StatusOK, out)
}

func patchTopic(c *call) error {
	var rq api.UpdatePartitionsRequest
	if err := c.body(&rq, bodyRequired); err != nil {
		return err
	}
	if rq.PartitionsCount == nil || *rq.PartitionsCount < 1 || *rq.PartitionsCount > partitionsMax {
		return badRequest("The field 'partitions_count' is not valid. Set the new number of partitions, from 1 to %d.", partitionsMax)
	}
	name := c.r.PathValue("topic_name")
	if err := c.Topics.AddPartitions(c.r.Context(), name, *rq.PartitionsCount); err != nil {
		return err
	}
	return getTopic(c)
}

func deleteTopic(c *call) error {
	if err := c.Topics.DeleteTopic(c.r.Context(), c.r.PathValue("topic_name")); err != nil {
		return err
	}
	return c.noContent()
}

func (c *call) topicJSON(topic Topic) api.Topic {
	at := func(rest ...string) string { return c.self(append([]string{"topics", escape(topic.Name)}, rest...)...) }
	return api.Topic{
		Kind:                   api.KindTopic,
		Metadata:               c.metadata(at(), "/topic="+topic.Name),
		ClusterID:              c.Cluster.ID(),
		TopicName:              topic.Name,
		IsInternal:             topic.Internal,
		IsQuarantine:           meta.IsQuarantine(topic.Name),
		ReplicationFactor:      topic.ReplicationFactor,
		PartitionsCount:        int32(len(topic.Partitions)),
		Partitions:             api.Related{Related: at("partitions")},
		Configs:                api.Related{Related: at("configs")},
		PartitionReassignments: api.Related{Related: at("partitions", "-", "reassignment")},
		AuthorizedOperations:   []string{},
	}
}

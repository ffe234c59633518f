package handler

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
)

// A name takes a few bytes in a request, and its description can take megabytes. So a repeated name is answered once. Requests that are
// not in this file refuse a repeated name as Kafka does, or need no more work and bytes for it than the client has sent.

// variantsMax limits how often a request can ask about one group in different ways. Kafka answers each of them.
const variantsMax = 8

func dropRepeats(rq kmsg.Request) (err error) {
	switch rq := rq.(type) {
	case *kmsg.FetchRequest:
		dropRepeatedFetches(rq)
	case *kmsg.MetadataRequest:
		rq.Topics = uniqueBy(rq.Topics, func(t kmsg.MetadataRequestTopic) fetchKey {
			if kafka.TopicID(t.TopicID).IsZero() {
				return fetchKey{topic: kafka.OrEmpty(t.Topic)}
			}
			return fetchKey{id: t.TopicID}
		})
	case *kmsg.OffsetFetchRequest:
		return dropRepeatedOffsets(rq)
	case *kmsg.FindCoordinatorRequest:
		rq.CoordinatorKeys = unique(rq.CoordinatorKeys)
	case *kmsg.DescribeGroupsRequest:
		rq.Groups = unique(rq.Groups)
	case *kmsg.ListGroupsRequest:
		rq.StatesFilter = unique(rq.StatesFilter)
		rq.TypesFilter = unique(rq.TypesFilter)
	case *kmsg.DescribeConfigsRequest:
		rq.Resources = uniqueBy(rq.Resources, func(r kmsg.DescribeConfigsRequestResource) string {
			return fmt.Sprintf("%d %q %q", r.ResourceType, r.ResourceName, r.ConfigNames)
		})
	case *kmsg.DescribeLogDirsRequest:
		rq.Topics = mergeTopics(rq.Topics, func(t *kmsg.DescribeLogDirsRequestTopic) (string, *[]int32) { return t.Topic, &t.Partitions })
	case *kmsg.DeleteGroupsRequest:
		rq.Groups = unique(rq.Groups)
	case *kmsg.ListPartitionReassignmentsRequest:
		rq.Topics = mergeTopics(rq.Topics, func(t *kmsg.ListPartitionReassignmentsRequestTopic) (string, *[]int32) { return t.Topic, &t.Partitions })
	case *kmsg.DescribeProducersRequest:
		rq.Topics = mergeTopics(rq.Topics, func(t *kmsg.DescribeProducersRequestTopic) (string, *[]int32) { return t.Topic, &t.Partitions })
	case *kmsg.DescribeTransactionsRequest:
		rq.TransactionalIDs = unique(rq.TransactionalIDs)
	case *kmsg.ListTransactionsRequest:
		rq.StateFilters = unique(rq.StateFilters)
		rq.ProducerIDFilters = unique(rq.ProducerIDFilters)
	case *kmsg.ConsumerGroupDescribeRequest:
		rq.Groups = unique(rq.Groups)
	case *kmsg.ShareGroupDescribeRequest:
		rq.GroupIDs = unique(rq.GroupIDs)
	case *kmsg.StreamsGroupDescribeRequest:
		rq.Groups = unique(rq.Groups)
	case *kmsg.DescribeShareGroupOffsetsRequest:
		rq.Groups, err = uniqueGroups(rq.Groups, func(g kmsg.DescribeShareGroupOffsetsRequestGroup) string { return g.GroupID })
	case *kmsg.DeleteShareGroupOffsetsRequest:
		rq.Topics = uniqueBy(rq.Topics, func(t kmsg.DeleteShareGroupOffsetsRequestTopic) string { return t.Topic })
	}
	return err
}

// dropRepeatedFetches keeps the order, which decides what fits into the response.
func dropRepeatedFetches(rq *kmsg.FetchRequest) {
	if rq.SessionEpoch > sessionFirstEpoch {
		return // its session has each partition once
	}
	seen := keySet[fetchKey]{}
	for i := range rq.Topics {
		t := &rq.Topics[i]
		t.Partitions = slices.DeleteFunc(t.Partitions, func(p kmsg.FetchRequestTopicPartition) bool {
			return !seen.add(fetchKey{t.Topic, t.TopicID, p.Partition})
		})
	}
}

func dropRepeatedOffsets(rq *kmsg.OffsetFetchRequest) (err error) {
	rq.Topics = mergeTopics(rq.Topics, func(t *kmsg.OffsetFetchRequestTopic) (string, *[]int32) { return t.Topic, &t.Partitions })
	for i := range rq.Groups {
		rq.Groups[i].Topics = mergeTopics(rq.Groups[i].Topics, func(t *kmsg.OffsetFetchRequestGroupTopic) (string, *[]int32) {
			return string(t.TopicID[:]) + t.Topic, &t.Partitions
		})
	}
	rq.Groups, err = uniqueGroups(rq.Groups, func(g kmsg.OffsetFetchRequestGroup) string { return g.Group })
	return err
}

type keySet[K comparable] map[K]struct{}

// add reports whether the key is new.
func (s keySet[K]) add(key K) bool {
	before := len(s)
	s[key] = struct{}{}
	return len(s) > before
}

func unique[K comparable](list []K) []K { return uniqueBy(list, func(key K) K { return key }) }

// uniqueBy keeps the first entry with each key. Here and below, a null list stays null, because that often means all.
func uniqueBy[T any, K comparable](list []T, keyOf func(T) K) []T {
	seen := keySet[K]{}
	return slices.DeleteFunc(list, func(one T) bool { return !seen.add(keyOf(one)) })
}

// mergeTopics leaves one entry for each topic, with each of its partitions once.
func mergeTopics[T any](list []T, parts func(*T) (topic string, partitions *[]int32)) []T {
	list = mergeLists(list, parts)
	for i := range list {
		_, partitions := parts(&list[i])
		*partitions = unique(*partitions)
	}
	return list
}

// mergeLists leaves one entry for each topic, with the partitions of all.
func mergeLists[T, P any](list []T, parts func(*T) (topic string, partitions *[]P)) []T {
	merged := list[:0]
	first := map[string]*[]P{}
	for i := range list {
		topic, partitions := parts(&list[i])
		if into := first[topic]; into != nil {
			*into = append(*into, *partitions...)
			continue
		}
		merged = append(merged, list[i])
		_, first[topic] = parts(&merged[len(merged)-1])
	}
	return merged
}

// uniqueGroups removes the entries that are equal to an earlier one.
func uniqueGroups[T any](list []T, nameOf func(T) string) ([]T, error) {
	kept := list[:0]
	variants := map[string][]T{}
	for _, one := range list {
		name := nameOf(one)
		if slices.ContainsFunc(variants[name], func(other T) bool { return reflect.DeepEqual(one, other) }) {
			continue
		}
		if len(variants[name]) == variantsMax {
			return nil, fmt.Errorf("a request names the group %.100q more than %d times. Name it once, with all topics", name, variantsMax)
		}
		variants[name] = append(variants[name], one)
		kept = append(kept, one)
	}
	return kept, nil
}

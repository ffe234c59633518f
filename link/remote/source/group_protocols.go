package source

import (
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
)

// Kafka 4 has three group protocols beside the classic one. Each needs a version, a feature level and a broker config, so a cluster can lack any.

// ConsumerKind is the type of the groups with group.protocol=consumer.
const ConsumerKind = "consumer"

// NewerGroups returns the groups that do not use the classic protocol, sorted, by their type. With an error, it has those of the other brokers.
func (c *Cluster) NewerGroups(ctx context.Context) (byType map[string][]string, failure error) {
	byType = map[string][]string{}
	for _, broker := range c.BrokerIDs() {
		resp, err := c.askBroker(ctx, broker, kmsg.NewPtrListGroupsRequest())
		if err != nil {
			failure = err
			continue
		}
		for _, g := range resp.(*kmsg.ListGroupsResponse).Groups {
			if kind := strings.ToLower(g.GroupType); kind == ConsumerKind || kind == ShareKind || kind == StreamsKind {
				byType[kind] = append(byType[kind], g.Group)
			}
		}
	}
	for _, groups := range byType {
		slices.Sort(groups)
	}
	return byType, failure
}

// LacksGroupProtocol tries a type of NewerGroups by describing a group. A broker says that it lacks the protocol before it looks at permissions or
// for the group, so the trial needs neither, and changes nothing.
func (c *Cluster) LacksGroupProtocol(ctx context.Context, kind, group string) (bool, error) {
	request := func() kmsg.Request {
		switch kind {
		case ShareKind:
			return &kmsg.ShareGroupDescribeRequest{GroupIDs: []string{group}}
		case StreamsKind:
			return &kmsg.StreamsGroupDescribeRequest{Groups: []string{group}}
		}
		return &kmsg.ConsumerGroupDescribeRequest{Groups: []string{group}}
	}
	offered, err := c.apiVersions(ctx)
	if err != nil {
		return false, err
	}
	if !slices.ContainsFunc(offered, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == request().Key() }) {
		return true, nil
	}
	resp, err := c.askAny(ctx, request)
	return err == nil && describedCode(resp) == kafka.UnsupportedVersion, err
}

// describedCode returns the error code of the only group in a response.
func describedCode(resp kmsg.Response) kafka.ErrorCode {
	var code int16
	switch r := resp.(type) {
	case *kmsg.ShareGroupDescribeResponse:
		for _, g := range r.Groups {
			code = g.ErrorCode
		}
	case *kmsg.StreamsGroupDescribeResponse:
		for _, g := range r.Groups {
			code = g.ErrorCode
		}
	case *kmsg.ConsumerGroupDescribeResponse:
		for _, g := range r.Groups {
			code = g.ErrorCode
		}
	}
	return kafka.ErrorCode(code)
}

package source

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/pushplan"
)

// An answer that hawser does not understand, or that lacks what was asked, is never taken for "no members", "no offsets" or "done" (rule G16).

// errLacking is for a response that leaves out something that was asked.
func (c *Cluster) errLacking(format string, args ...any) error {
	return kafka.Errorf(kafka.UnknownServerError, "the response of the %s does not include %s", c.side(), fmt.Sprintf(format, args...))
}

// undescribed returns what is known of a group that a cluster refuses to describe. The error is for a code that passes by itself. Such a
// coordinator withholds the offsets too, so the group can concern any topic.
func undescribed(name string, code kafka.ErrorCode) (none offsetplan.TargetGroup, _ error) {
	switch {
	case code == kafka.GroupAuthorizationFailed:
		return offsetplan.TargetGroup{Denied: true, Hidden: true}, nil
	case code == kafka.TopicAuthorizationFailed: // Kafka then leaves out the members of all groups but the classic ones
		return mayRun("it also reads a topic that hawser's user may not describe. Stop the group, or give that user DESCRIBE on all its topics"), nil
	case code.Retriable():
		return none, answered(int16(code), "group %q", name)
	}
	return mayRun(fmt.Sprintf("its coordinator answers %v. Look for the cause in the log of that broker", code)), nil
}

func mayRun(because string) offsetplan.TargetGroup {
	return offsetplan.TargetGroup{Active: true, Hidden: true, Unknown: because}
}

// unmentioned is a group that a response has left out.
var unmentioned = mayRun("its coordinator leaves it out of its answer. Look for the cause in the log of that broker")

// isEmptyGroup reports whether a coordinator lists a group as one without members. That needs no permission on its topics.
func (c *Cluster) isEmptyGroup(ctx context.Context, coordinator int32, name string) (bool, error) {
	resp, err := c.askBroker(ctx, coordinator, kmsg.NewPtrListGroupsRequest())
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(resp.(*kmsg.ListGroupsResponse).Groups, func(g kmsg.ListGroupsResponseGroup) bool {
		return g.Group == name && g.GroupState == "Empty"
	}), nil
}

// unreadConfigsError is the error of Describe if only the configs of some topics are missing.
type unreadConfigsError struct {
	error
	found map[string]pushplan.Target
}

func (e *unreadConfigsError) Unwrap() error { return e.error }

// DescribeEach is Describe for a caller that goes on with the other topics if the configs of one are Unread.
func DescribeEach(ctx context.Context, target Target, topics []string) (map[string]pushplan.Target, error) {
	found, err := target.Describe(ctx, topics)
	if partly, ok := errors.AsType[*unreadConfigsError](err); ok {
		return partly.found, nil
	}
	return found, err
}

// mayLackGroup reports whether the client library may have made up the only group of a response. It does so if the response has none.
func mayLackGroup(resp *kmsg.OffsetFetchResponse) bool {
	const firstWithGroups = 8
	if resp.Version < firstWithGroups || len(resp.Groups) != 1 {
		return false
	}
	g := resp.Groups[0]
	return g.Group != "" && g.ErrorCode == 0 && len(g.Topics) == 0
}

// checkMentioned asks a coordinator directly, so that the library leaves its response as it is.
func (c *Cluster) checkMentioned(ctx context.Context, coordinator int32, group string) error {
	asked := kmsg.NewOffsetFetchRequestGroup()
	asked.Group = group
	resp, err := c.askBroker(ctx, coordinator, &kmsg.OffsetFetchRequest{Groups: []kmsg.OffsetFetchRequestGroup{asked}})
	if err == nil && len(resp.(*kmsg.OffsetFetchResponse).Groups) == 0 {
		return c.errLacking("the offsets of group '%s'", group)
	}
	return err
}

package source

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
)

// ScramUsers returns the SCRAM mechanisms of each user that has any. It needs DESCRIBE on the cluster, and Kafka 2.7.
func (c *Cluster) ScramUsers(ctx context.Context) (map[string][]string, error) {
	// Both a null and an empty list mean all users. Kafka 4.1 never responds if it refuses a null list.
	answer, err := c.askAny(ctx, func() kmsg.Request {
		return &kmsg.DescribeUserSCRAMCredentialsRequest{Users: []kmsg.DescribeUserSCRAMCredentialsRequestUser{}}
	})
	if err != nil {
		return nil, err
	}
	resp, users := answer.(*kmsg.DescribeUserSCRAMCredentialsResponse), map[string][]string{}
	names := map[int8]string{1: "SCRAM-SHA-256", 2: "SCRAM-SHA-512"}
	for _, result := range resp.Results {
		if code := kafka.ErrorCode(result.ErrorCode); code != kafka.None && code != kafka.ResourceNotFound {
			return nil, answered(result.ErrorCode, "the SCRAM user '%s'", result.User)
		}
		for _, info := range result.CredentialInfos {
			if name := names[info.Mechanism]; name != "" && !slices.Contains(users[result.User], name) {
				users[result.User] = append(users[result.User], name)
			}
		}
		slices.Sort(users[result.User])
	}
	return users, answered(resp.ErrorCode, "the SCRAM users")
}

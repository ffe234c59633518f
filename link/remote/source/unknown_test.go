package source

import (
	"errors"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/test/stubtest"
)

func TestAnswersThatAreNotUnderstood(t *testing.T) {
	ctx := t.Context()
	k := stubtest.NewCluster(t, 1)
	k.Authorize()
	k.IgnoreACLs()
	c, err := Dial(Config{Bootstrap: k.Bootstrap()})
	if err := errors.Join(err, k.CreateTopic("t", 1, nil)); err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	k.JoinModern("modern", "t")
	k.Leave("modern")
	k.Join("classic", false, "t")
	k.Leave("classic")

	for code, runs := range map[kafka.ErrorCode]bool{kafka.None: false, kafka.GroupIDNotFound: false, kafka.UnsupportedVersion: false,
		kafka.TopicAuthorizationFailed: true, kafka.UnknownServerError: true, 999: true} {
		k.Lie(func(resp kmsg.Response) {
			if r, is := resp.(*kmsg.ConsumerGroupDescribeResponse); is {
				r.Groups[0].ErrorCode = int16(code)
			}
		})
		found, err := c.Members(ctx, []string{"classic", "modern"})
		if g := found["modern"]; err != nil || g.Active != runs || (g.Unknown != "") != runs || found["classic"].Active {
			t.Errorf("with %v: %+v, %v", code, found, err)
		}
	}

	k.Lie(func(resp kmsg.Response) {
		if r, is := resp.(*kmsg.DescribeGroupsResponse); is {
			r.Groups[0].ErrorCode = int16(kafka.CoordinatorLoadInProgress)
		}
	})
	if found, err := c.Members(ctx, []string{"classic"}); err == nil {
		t.Errorf("a group that can concern any topic stops none: %+v", found)
	}

	k.Lie(func(resp kmsg.Response) {
		switch r := resp.(type) {
		case *kmsg.DescribeGroupsResponse:
			r.Groups = nil
		case *kmsg.OffsetFetchResponse:
			r.Groups = nil
		case *kmsg.OffsetCommitResponse:
			r.Topics = nil
		case *kmsg.DescribeShareGroupOffsetsResponse:
			r.Groups = nil
		case *kmsg.AlterClientQuotasResponse:
			r.Entries = nil
		case *kmsg.IncrementalAlterConfigsResponse:
			r.Resources = nil
		case *kmsg.DescribeConfigsResponse:
			r.Resources = nil
		case *kmsg.DeleteACLsResponse:
			r.Results[0].MatchingACLs = []kmsg.DeleteACLsResponseResultMatchingACL{{ErrorCode: int16(kafka.UnknownServerError)}}
		}
	})
	groups := []string{"classic"}
	if found, err := c.Members(ctx, groups); err != nil || !found["classic"].Active {
		t.Errorf("a group that is left out: %+v, %v", found, err)
	}
	change := map[string]map[string]*string{"t": {"retention.ms": new("5")}}
	offsets, _ := c.GroupOffsets(ctx, groups, nil)
	shares, _ := c.Shares(ctx, groups, nil)
	unconfigured, _ := c.Configure(ctx, change)
	_, unsettled := c.Settled(ctx, change, nil)
	for what, err := range map[string]error{
		"offsets":       offsets["classic"].Err,
		"start offsets": shares["classic"].Err,
		"a commit":      c.Commit(ctx, "classic", []offsetplan.Commit{{TopicPartition: kafka.TopicPartition{Topic: "t"}}}, nil),
		"a quota":       c.AlterQuotas(ctx, aclplan.Quotas{{User: "app"}: {"producer_byte_rate": 1}}),
		"a config":      unconfigured["t"],
		"shown configs": unsettled,
		"a deleted ACL": c.DeleteACLs(ctx, []aclplan.ACL{aclplan.DenyAll("t")}),
	} {
		if err == nil {
			t.Errorf("%s: an answer without a result counts as a success", what)
		}
	}
}

func TestNetworksOfAClusterWithoutAVersion(t *testing.T) {
	k := stubtest.NewCluster(t, 1)
	k.Authorize()
	k.IgnoreACLs()
	deny := aclplan.DenyAll("t")
	deny.Host = "192.0.2.0/24"
	allow := deny
	allow.Permission = "ALLOW"
	k.Grant(allow, deny)
	c, err := Dial(Config{Bootstrap: k.Bootstrap()})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, usesZooKeeper := range []bool{false, true} {
		k.Lie(func(resp kmsg.Response) {
			if r, is := resp.(*kmsg.ApiVersionsResponse); is && len(r.FinalizedFeatures) > 0 {
				r.FinalizedFeatures = nil
				if usesZooKeeper {
					r.ApiKeys[kmsg.LeaderAndISR].MaxVersion = 5
				}
			}
		})
		list, err := c.ACLs(t.Context())
		if err != nil || len(list) != 2 || slices.Contains(list, allow) || slices.Contains(list, deny) == usesZooKeeper {
			t.Errorf("with ZooKeeper %v: %v, %v", usesZooKeeper, list, err)
		}
	}
}

package handler

import (
	"fmt"
	"strings"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// auditedMax limits the number of names in one entry of the audit log.
const auditedMax = 1000

// audit records a request that changes something. Producing, commits, and the work of groups and transactions are not recorded.
func (c *call) audit(api string, rq kmsg.Request, resp kmsg.Response) {
	if c.Audit == nil || resp == nil {
		return
	}
	o := event.AuditEntry{At: c.Now(), Principal: c.from.Principal, Client: strings.TrimPrefix(c.from.Host, "/"), Interface: "kafka", Verb: api}
	if !aboutTopics(&o, rq) && !aboutConfigs(&o, rq) && !aboutOthers(&o, rq) {
		return
	}
	if fails := failuresOf(resp, &o); len(fails) > 0 {
		o.Err = fmt.Sprintf("%d refused: %s", len(fails), fails[0])
	}
	for _, names := range []*[]string{&o.Topics, &o.Configs, &o.Users, &o.ACLs, &o.Groups, &o.Brokers} {
		*names = (*names)[:min(len(*names), auditedMax)]
	}
	c.Audit(o)
}

// aboutTopics fills in the audit entry of a request about topics, and reports whether it is one.
func aboutTopics(o *event.AuditEntry, rq kmsg.Request) bool {
	switch rq := rq.(type) {
	case *kmsg.CreateTopicsRequest:
		o.DryRun = rq.ValidateOnly
		for _, t := range rq.Topics {
			o.Topics = append(o.Topics, t.Topic)
			for _, cfg := range t.Configs {
				o.Configs = append(o.Configs, cfg.Name)
				if cfg.Name == MirrorLinkConfig && cfg.Value != nil {
					o.Verb, o.Link = "create-mirror", *cfg.Value
				}
			}
		}
	case *kmsg.DeleteTopicsRequest: // the response has their names
	case *kmsg.CreatePartitionsRequest:
		o.DryRun = rq.ValidateOnly
		for _, t := range rq.Topics {
			o.Topics = append(o.Topics, t.Topic)
		}
	case *kmsg.DeleteRecordsRequest:
		for _, t := range rq.Topics {
			o.Topics = append(o.Topics, t.Topic)
		}
	default:
		return false
	}
	return true
}

// aboutConfigs is aboutTopics for configs. Some of them are commands for mirror topics.
func aboutConfigs(o *event.AuditEntry, rq kmsg.Request) bool {
	switch rq := rq.(type) {
	case *kmsg.AlterConfigsRequest:
		o.DryRun = rq.ValidateOnly
		for _, r := range rq.Resources {
			noteResource(o, r.ResourceType, r.ResourceName)
			for _, cfg := range r.Configs {
				o.Configs = append(o.Configs, cfg.Name)
			}
		}
	case *kmsg.IncrementalAlterConfigsRequest:
		o.DryRun = rq.ValidateOnly
		for _, r := range rq.Resources {
			noteResource(o, r.ResourceType, r.ResourceName)
			for _, cfg := range r.Configs {
				o.Configs = append(o.Configs, cfg.Name)
				if cfg.Name == MirrorCommandConfig && cfg.Value != nil {
					o.Verb = *cfg.Value
				}
			}
		}
	default:
		return false
	}
	return true
}

// aboutOthers is aboutTopics for all other changes.
func aboutOthers(o *event.AuditEntry, rq kmsg.Request) bool {
	switch rq := rq.(type) {
	case *kmsg.CreateACLsRequest:
		for _, a := range rq.Creations {
			o.ACLs = append(o.ACLs, event.ACLText(a.PermissionType.String(), a.Principal, a.Host, a.Operation.String(), a.ResourceType.String(),
				a.ResourceName, a.ResourcePatternType.String()))
		}
	case *kmsg.DeleteACLsRequest:
		for _, a := range rq.Filters {
			o.ACLs = append(o.ACLs, event.ACLText(a.PermissionType.String(), kafka.OrEmpty(a.Principal), kafka.OrEmpty(a.Host), a.Operation.String(),
				a.ResourceType.String(), kafka.OrEmpty(a.ResourceName), a.ResourcePatternType.String()))
		}
	case *kmsg.AlterUserSCRAMCredentialsRequest:
		for _, d := range rq.Deletions {
			o.Users = append(o.Users, d.Name)
		}
		for _, u := range rq.Upsertions {
			o.Users = append(o.Users, u.Name)
		}
	case *kmsg.AlterClientQuotasRequest:
		o.DryRun = rq.ValidateOnly
		for _, entry := range rq.Entries {
			for _, part := range entry.Entity {
				o.Users = append(o.Users, part.Type+" "+kafka.OrEmpty(part.Name))
			}
			for _, op := range entry.Ops {
				o.Configs = append(o.Configs, op.Key)
			}
		}
	case *kmsg.DeleteGroupsRequest:
		o.Groups = append(o.Groups, rq.Groups...)
	case *kmsg.OffsetDeleteRequest:
		o.Groups = append(o.Groups, rq.Group)
		for _, t := range rq.Topics {
			o.Topics = append(o.Topics, t.Topic)
		}
	case *kmsg.AlterShareGroupOffsetsRequest:
		o.Groups = append(o.Groups, rq.GroupID)
		for _, t := range rq.Topics {
			o.Topics = append(o.Topics, t.Topic)
		}
	case *kmsg.DeleteShareGroupOffsetsRequest:
		o.Groups = append(o.Groups, rq.GroupID)
		for _, t := range rq.Topics {
			o.Topics = append(o.Topics, t.Topic)
		}
	case *kmsg.ElectLeadersRequest, *kmsg.AlterPartitionAssignmentsRequest:
	default:
		return false
	}
	return true
}

func noteResource(o *event.AuditEntry, kind kmsg.ConfigResourceType, name string) {
	switch {
	case kind == kmsg.ConfigResourceTypeTopic:
		o.Topics = append(o.Topics, name)
	case kind == kmsg.ConfigResourceTypeGroupConfig:
		o.Groups = append(o.Groups, name)
	case name != "" && (kind == kmsg.ConfigResourceTypeBroker || kind == kmsg.ConfigResourceTypeBrokerLogger):
		o.Brokers = append(o.Brokers, name)
	}
}

// failedName is one part of a request that was rejected.
type failedName struct {
	name string
	code int16
	text *string
}

func (f failedName) String() string {
	words := kafka.ErrorCode(f.code).String()
	if f.text != nil && *f.text != "" {
		words += ": " + *f.text
	}
	if f.name != "" {
		words = f.name + ": " + words
	}
	return words
}

// failuresOf returns the errors in a response. It also adds the names of topics that were deleted by id.
func failuresOf(resp kmsg.Response, o *event.AuditEntry) []failedName {
	var fails []failedName
	note := func(name string, code int16, text *string) {
		if kafka.ErrorCode(code) != kafka.None {
			fails = append(fails, failedName{name, code, text})
		}
	}
	switch resp := resp.(type) {
	case *kmsg.CreateTopicsResponse:
		for _, t := range resp.Topics {
			note(t.Topic, t.ErrorCode, t.ErrorMessage)
		}
	case *kmsg.DeleteTopicsResponse:
		o.Topics = nil
		for _, t := range resp.Topics {
			name := kafka.TopicID(t.TopicID).String()
			if t.Topic != nil {
				name = *t.Topic
			}
			o.Topics = append(o.Topics, name)
			note(name, t.ErrorCode, t.ErrorMessage)
		}
	case *kmsg.CreatePartitionsResponse:
		for _, t := range resp.Topics {
			note(t.Topic, t.ErrorCode, t.ErrorMessage)
		}
	case *kmsg.AlterConfigsResponse:
		for _, r := range resp.Resources {
			note(r.ResourceName, r.ErrorCode, r.ErrorMessage)
		}
	case *kmsg.IncrementalAlterConfigsResponse:
		for _, r := range resp.Resources {
			note(r.ResourceName, r.ErrorCode, r.ErrorMessage)
		}
	case *kmsg.CreateACLsResponse:
		for _, r := range resp.Results {
			note("", r.ErrorCode, r.ErrorMessage)
		}
	case *kmsg.DeleteACLsResponse:
		for _, r := range resp.Results {
			note("", r.ErrorCode, r.ErrorMessage)
		}
	case *kmsg.DeleteGroupsResponse:
		for _, g := range resp.Groups {
			note(g.Group, g.ErrorCode, nil)
		}
	case *kmsg.DeleteShareGroupOffsetsResponse:
		note("", resp.ErrorCode, resp.ErrorMessage)
		for _, t := range resp.Topics {
			note(t.Topic, t.ErrorCode, t.ErrorMessage)
		}
	case *kmsg.AlterUserSCRAMCredentialsResponse:
		for _, r := range resp.Results {
			note(r.User, r.ErrorCode, r.ErrorMessage)
		}
	case *kmsg.AlterClientQuotasResponse:
		for _, e := range resp.Entries {
			note("", e.ErrorCode, e.ErrorMessage)
		}
	default:
		notePartitions(resp, note)
	}
	return fails
}

// notePartitions passes on the error codes of a response that has a result for each partition.
func notePartitions(resp kmsg.Response, note func(name string, code int16, text *string)) {
	name := func(topic string, number int32) string {
		return kafka.TopicPartition{Topic: topic, Partition: number}.String()
	}
	switch resp := resp.(type) {
	case *kmsg.DeleteRecordsResponse:
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				note(name(t.Topic, p.Partition), p.ErrorCode, nil)
			}
		}
	case *kmsg.OffsetDeleteResponse:
		note("", resp.ErrorCode, nil)
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				note(name(t.Topic, p.Partition), p.ErrorCode, nil)
			}
		}
	case *kmsg.AlterShareGroupOffsetsResponse:
		note("", resp.ErrorCode, resp.ErrorMessage)
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				note(name(t.Topic, p.Partition), p.ErrorCode, p.ErrorMessage)
			}
		}
	case *kmsg.AlterPartitionAssignmentsResponse:
		note("", resp.ErrorCode, resp.ErrorMessage)
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				note(name(t.Topic, p.Partition), p.ErrorCode, p.ErrorMessage)
			}
		}
	case *kmsg.ElectLeadersResponse: // partitions that the request names are never changed
		note("", resp.ErrorCode, nil)
	}
}

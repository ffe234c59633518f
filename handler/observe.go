package handler

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
)

// Observed is what one request has done, for the report of a rehearsal and the status of a link. Its strings belong to the receiver.
type Observed struct {
	Principal, API string
	Group          string   // that the client has joined, or committed for
	Read, Wrote    []string // topics
	Errors         []ObservedError
}

// ObservedError is an error in a response, with the topic or group that it is about.
type ObservedError struct {
	Resource string
	Code     kafka.ErrorCode
}

func (c *call) observeRequest(api string, rq kmsg.Request, resp kmsg.Response) {
	sighted := c.isSighted(kmsg.Key(rq.Key()))
	if c.Observe == nil && !sighted {
		return
	}
	o := Observed{Principal: c.from.Principal, API: api}
	group := ""
	switch rq := rq.(type) {
	case *kmsg.JoinGroupRequest:
		group = rq.Group
	case *kmsg.ConsumerGroupHeartbeatRequest:
		group = rq.Group
	case *kmsg.ShareGroupHeartbeatRequest:
		group = rq.GroupID
	case *kmsg.StreamsGroupHeartbeatRequest:
		group = rq.Group
	case *kmsg.OffsetCommitRequest:
		group = rq.Group
	case *kmsg.TxnOffsetCommitRequest:
		group = rq.Group
	}
	switch answer := resp.(type) {
	case *fetchAnswer:
		sent, fetched := answer.slices, answer.FetchResponse
		for _, t := range fetched.Topics {
			for range t.Partitions {
				if sent[0].Length > 0 {
					o.Read = append(o.Read, c.nameOf(t.Topic, t.TopicID))
				}
				sent = sent[1:]
			}
		}
		resp = fetched
	case *kmsg.ShareFetchResponse:
		for _, t := range answer.Topics {
			if slices.ContainsFunc(t.Partitions, func(p kmsg.ShareFetchResponseTopicPartition) bool { return len(p.AcquiredRecords) > 0 }) {
				o.Read = append(o.Read, c.nameOf("", t.TopicID))
			}
		}
	case *kmsg.ProduceResponse:
		for _, t := range answer.Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode == 0 {
					o.Wrote = append(o.Wrote, c.nameOf(t.Topic, t.TopicID))
				}
			}
		}
	}
	c.findErrors(reflect.ValueOf(resp), group, &o)
	if len(o.Errors) == 0 {
		o.Group = strings.Clone(group)
	}
	if sighted {
		c.sight(rq, o)
	}
	if c.Observe != nil {
		c.Observe(o)
	}
}

func (c *call) nameOf(topic string, id kafka.TopicID) string {
	if t := c.Topics.ByID(id); topic == "" && t != nil {
		return t.Name
	}
	return strings.Clone(topic)
}

// findErrors adds the error codes in any response. All of them name their fields alike.
func (c *call) findErrors(v reflect.Value, resource string, o *Observed) {
	v = reflect.Indirect(v)
	switch {
	case v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Struct:
		for i := range v.Len() {
			c.findErrors(v.Index(i), resource, o)
		}
	case v.Kind() == reflect.Struct:
		if id := v.FieldByName("TopicID"); id.IsValid() && id.CanConvert(reflect.TypeFor[kafka.TopicID]()) {
			known, _ := id.Convert(reflect.TypeFor[kafka.TopicID]()).Interface().(kafka.TopicID)
			resource = cmp.Or(c.nameOf("", known), resource)
		}
		for _, field := range []string{"Topic", "Group", "Key", "ResourceName"} {
			if name := reflect.Indirect(v.FieldByName(field)); name.Kind() == reflect.String {
				resource = cmp.Or(name.String(), resource)
			}
		}
		for i := range v.NumField() {
			if field := v.Type().Field(i); field.Name == "ErrorCode" && v.Field(i).CanInt() && v.Field(i).Int() != 0 {
				o.Errors = append(o.Errors, ObservedError{strings.Clone(resource), kafka.ErrorCode(v.Field(i).Int())})
			} else if field.IsExported() && (field.Anonymous || field.Type.Kind() == reflect.Slice) {
				c.findErrors(v.Field(i), resource, o)
			}
		}
	}
}

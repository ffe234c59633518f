package wire_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka/wire"
)

const placeholder = "PLACEHOLDER"

// stretched encodes a request of a flexible version, with a string of some size for its placeholder. An encoder may refuse such a string.
func stretched(rq kmsg.Request, size int) []byte {
	compact := func(text string) []byte { return append(binary.AppendUvarint(nil, uint64(len(text)+1)), text...) }
	return bytes.Replace(rq.AppendTo([]byte{0}), compact(placeholder), compact(strings.Repeat("x", size)), 1)
}

func TestLongStringsAreRefusedExceptRecordsAndPEM(t *testing.T) {
	altering := func(name string) kmsg.Request {
		return &kmsg.IncrementalAlterConfigsRequest{Version: 1, Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: name, Value: kmsg.StringPtr(placeholder)}}}}}
	}
	for name, c := range map[string]struct {
		rq       kmsg.Request
		isExempt bool
	}{
		"an ACL":             {rq: &kmsg.CreateACLsRequest{Version: 3, Creations: []kmsg.CreateACLsRequestCreation{{}, {ResourceName: placeholder}}}},
		"a list of names":    {rq: &kmsg.DeleteGroupsRequest{Version: 2, Groups: []string{"g", placeholder}}},
		"a transactional ID": {rq: &kmsg.InitProducerIDRequest{Version: 4, TransactionalID: kmsg.StringPtr(placeholder)}},
		"a config":           {rq: altering("cleanup.policy")},
		"certificates":       {altering("listener.name.ssl.ssl.truststore.certificates"), true},
		"records": {&kmsg.ProduceRequest{Version: 9, Topics: []kmsg.ProduceRequestTopic{{Topic: "t",
			Partitions: []kmsg.ProduceRequestTopicPartition{{Records: []byte(placeholder)}}}}}, true},
	} {
		for _, size := range []int{wire.StringMax, wire.StringMax + 1} {
			got := kmsg.RequestForKey(c.rq.Key())
			got.SetVersion(c.rq.GetVersion())
			err := wire.Decode(got, stretched(c.rq, size))
			if wantsRefusal := size > wire.StringMax && !c.isExempt; errors.Is(err, wire.ErrMalformed) != wantsRefusal {
				t.Errorf("%s of %d bytes: %v", name, size, err)
			}
		}
	}
}

func TestAStoredLongStringDoesNotBreakAResponse(t *testing.T) {
	long := strings.Repeat("é", 20_000)
	for _, version := range []int16{1, 3} {
		sent := &kmsg.DescribeACLsResponse{Version: version, ErrorMessage: &long, Resources: []kmsg.DescribeACLsResponseResource{
			{ResourceName: long, ACLs: []kmsg.DescribeACLsResponseResourceACL{{Principal: "User:a"}}},
			{ResourceName: "orders", ACLs: []kmsg.DescribeACLsResponseResourceACL{{Principal: long}, {Principal: "User:b"}}},
		}}
		header := len(wire.AppendResponseHeader(nil, 1, sent.Key(), sent.IsFlexible()))
		got := &kmsg.DescribeACLsResponse{Version: version}
		if err := got.ReadFrom(wire.AppendResponse(nil, 1, sent)[header:]); err != nil {
			t.Fatalf("version %d: %v", version, err)
		}
		var listed []string
		for _, resource := range got.Resources {
			for _, acl := range resource.ACLs {
				listed = append(listed, resource.ResourceName+" "+acl.Principal)
			}
		}
		if !slices.Equal(listed, []string{"orders User:b"}) || *got.ErrorMessage != long[:wire.StringMax-1] {
			t.Errorf("version %d lists %.30q, with a message of %d bytes", version, listed, len(*got.ErrorMessage))
		}
		if len(sent.Resources) != 2 || sent.Resources[1].ACLs[0].Principal != long || len(long) != 40_000 {
			t.Errorf("version %d: the original has changed", version)
		}
	}
}

package clients

import (
	"context"
	"math/rand/v2"
	"net"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
)

// signpostID is the first broker ID of a signpost. No cluster uses it, and Java derives no ID of a coordinator's connection from it that one does.
const signpostID = 1 << 29

// Signpost redirects clients that use another listener of the source than the link, whose addresses the link does not learn. It lists their
// bootstrap servers as brokers that lead nothing, so that the clients ask there.
type Signpost struct {
	Servers []string
	// Read returns the metadata that the link gets.
	Read func(ctx context.Context, topics []string) (*kmsg.MetadataResponse, error)
}

func (s Signpost) brokers() (list []kmsg.MetadataResponseBroker) {
	for i, address := range s.Servers {
		if _, bare, is := strings.Cut(address, "://"); is {
			address = bare
		}
		host, port, _ := net.SplitHostPort(address) // the table of configs has checked it
		number, _ := strconv.ParseUint(port, 10, 16)
		list = append(list, kmsg.MetadataResponseBroker{NodeID: signpostID + int32(i), Host: host, Port: int32(number)})
	}
	return list
}

// ClientMetadata returns the topics of the source without leaders.
func (s Signpost) ClientMetadata(ctx context.Context, topics []string) (*kmsg.MetadataResponse, error) {
	resp, err := s.Read(ctx, topics)
	if err != nil {
		return nil, err
	}
	resp.Brokers = s.brokers()
	AsSignpost(resp)
	return resp, nil
}

// AsSignpost removes the leaders from a response, and gives its brokers IDs that no cluster has.
func AsSignpost(resp *kmsg.MetadataResponse) {
	for i := range resp.Brokers {
		resp.Brokers[i].NodeID = signpostID + int32(i)
	}
	resp.ControllerID = -1
	for _, t := range resp.Topics {
		for i, p := range t.Partitions {
			t.Partitions[i] = kmsg.MetadataResponseTopicPartition{Partition: p.Partition, ErrorCode: int16(kafka.LeaderNotAvailable), Leader: -1, LeaderEpoch: -1}
		}
	}
}

// Coordinator names any of the servers. If that is not the coordinator, the client asks again.
func (s Signpost) Coordinator(context.Context, int8, string) (kmsg.MetadataResponseBroker, error) {
	brokers := s.brokers()
	if len(brokers) == 0 {
		return kmsg.MetadataResponseBroker{}, kafka.CoordinatorNotAvailable
	}
	return brokers[rand.IntN(len(brokers))], nil
}

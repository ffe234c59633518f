package agent

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka/wire"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/remote/source"
)

// The destination can send any request with the agent's credentials, so the agent passes only those that links use.
var (
	reads = []kmsg.Key{kmsg.ApiVersions, kmsg.Metadata, kmsg.Fetch, kmsg.ListOffsets, kmsg.OffsetForLeaderEpoch, kmsg.FindCoordinator,
		kmsg.OffsetFetch, kmsg.ListGroups, kmsg.DescribeGroups, kmsg.ConsumerGroupDescribe, kmsg.DescribeConfigs, kmsg.DescribeACLs,
		kmsg.DescribeClientQuotas, kmsg.DescribeUserSCRAMCredentials, kmsg.DescribeLogDirs, kmsg.DescribeCluster, kmsg.DescribeProducers,
		kmsg.ShareGroupDescribe, kmsg.DescribeShareGroupOffsets, kmsg.StreamsGroupDescribe, kmsg.ListConfigResources, kmsg.DescribeQuorum,
		kmsg.ListTransactions, kmsg.DescribeTransactions,
		kmsg.Key(protocol.Hello), kmsg.Key(protocol.DescribeMirrors), kmsg.Key(protocol.Chain), kmsg.Key(protocol.DescribeACLs),
		kmsg.Key(protocol.DescribeAncestors)}
	// writes are those of failbacks, fences and forwarding.
	writes = []kmsg.Key{kmsg.Produce, kmsg.WriteTxnMarkers, kmsg.OffsetCommit, kmsg.CreateTopics, kmsg.DeleteTopics, kmsg.CreatePartitions,
		kmsg.DeleteRecords, kmsg.IncrementalAlterConfigs, kmsg.CreateACLs, kmsg.DeleteACLs, kmsg.AlterShareGroupOffsets, kmsg.AlterClientQuotas,
		kmsg.ShareFetch, kmsg.ShareAcknowledge, kmsg.ReadShareGroupStateSummary, kmsg.WriteShareGroupState, kmsg.StreamsGroupHeartbeat, kmsg.LeaveGroup,
		kmsg.CreateDelegationToken, kmsg.OffsetDelete, kmsg.DeleteShareGroupOffsets}
)

// inspectedMax is the largest request that is decoded, in bytes. A Fetch of 200,000 partitions fits.
const inspectedMax = 8 << 20

var errRefused = errors.New("the agent does not pass this request")

// pass copies requests until one is not allowed, or a connection ends. No byte of that request reaches the source. relay answers the
// requests for the agent itself. It is nil unless writes are allowed.
func pass(ctx context.Context, to io.Writer, from io.Reader, relay func(ctx context.Context, frame []byte) error) error {
	in, out, allowWrites := bufio.NewReader(from), bufio.NewWriter(to), relay != nil
	for {
		const sizeAndKey = 6
		head, err := in.Peek(sizeAndKey)
		if err != nil {
			return err
		}
		size, key := int64(int32(binary.BigEndian.Uint32(head))), kmsg.Key(binary.BigEndian.Uint16(head[4:]))
		switch {
		case allowWrites && isForRelay(in, key, size):
			var frame bytes.Buffer // it grows only as the bytes arrive
			if _, err = io.CopyN(&frame, in, 4+size); err == nil {
				err = whileOpen(ctx, in, func(ctx context.Context) error { return relay(ctx, frame.Bytes()) })
			}
		case size < sizeAndKey || !slices.Contains(reads, key) && !(allowWrites && slices.Contains(writes, key)):
			return fmt.Errorf("%w: API key %d (%s). Failbacks, fences and forwarding need --allow-writes", errRefused, key, key.Name())
		case key == kmsg.Metadata, key == kmsg.Fetch, key == kmsg.CreateDelegationToken:
			err = passInspected(out, in, size)
		default:
			_, err = io.CopyN(out, in, 4+size)
		}
		if err == nil {
			err = out.Flush()
		}
		if err != nil {
			return err
		}
	}
}

// whileOpen ends the context of do when hawser closes the connection. It does that when a push is canceled, and then lifts the lock. Without an
// error, whileOpen returns when the next request begins or the connection ends. After one, in must not be used.
func whileOpen(ctx context.Context, in *bufio.Reader, do func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	next := make(chan error, 1)
	go func() {
		_, err := in.Peek(1)
		if err != nil {
			cancel()
		}
		next <- err
	}()
	if err := do(ctx); err != nil {
		return err
	}
	return <-next
}

func isForRelay(in *bufio.Reader, key kmsg.Key, size int64) bool {
	if key != kmsg.ApiVersions || size < 0 || size > int64(in.Size()-4) {
		return key == kmsg.Key(protocol.Relay) && size > 0 && size <= source.RelayBytesMax
	}
	frame, err := in.Peek(int(4 + size))
	return err == nil && source.IsRelayProbe(frame)
}

// passInspected passes a request that reads, unless one of its fields makes it change something.
func passInspected(out io.Writer, in io.Reader, size int64) error {
	if size > inspectedMax {
		return fmt.Errorf("%w: it has %d bytes, more than %d", errRefused, size, inspectedMax)
	}
	frame := make([]byte, 4+size)
	if _, err := io.ReadFull(in, frame); err != nil {
		return err
	}
	header, rest, err := wire.ParseHeader(frame[4:])
	if err != nil {
		return fmt.Errorf("%w: %w", errRefused, err)
	}
	rq := kmsg.RequestForKey(header.Key)
	rq.SetVersion(header.Version)
	if header.Version < 0 || header.Version > rq.MaxVersion() {
		return fmt.Errorf("%w: version %d of %s is unknown. Upgrade the agent", errRefused, header.Version, kmsg.NameForKey(header.Key))
	}
	if err := wire.Decode(rq, rest); err != nil {
		return fmt.Errorf("%w: %w", errRefused, err)
	}
	switch rq := rq.(type) {
	case *kmsg.MetadataRequest:
		if len(rq.Topics) > 0 && (rq.Version < 4 || rq.AllowAutoTopicCreation) {
			return fmt.Errorf("%w: it could create topics", errRefused)
		}
	case *kmsg.CreateDelegationTokenRequest:
		if !source.IsPrincipalProbe(rq) {
			return fmt.Errorf("%w: it could create a token", errRefused)
		}
	case *kmsg.FetchRequest:
		if rq.ReplicaID >= 0 || rq.ReplicaState.ID >= 0 {
			return fmt.Errorf("%w: it fetches as a replica, which could move the high watermark", errRefused)
		}
	}
	_, err = out.Write(frame)
	return err
}

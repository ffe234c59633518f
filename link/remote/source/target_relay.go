package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/kafka/wire"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/state/pushplan"
)

// A partition must wait before and after its markers. An agent beside the target can do that waiting: it gets many appends at once, and relays
// them one by one. It decides nothing, and keeps nothing.

const (
	// relayTimeMax limits the time in which an agent begins the appends of one request.
	relayTimeMax = 2 * time.Second
	// relayFlight is how many batches of a partition an agent sends without waiting.
	relayFlight = 16
	// An agent counts as gone if it gives no connection within agentDialMax, or no response within agentPatience and the time for sending the
	// request at agentRateLeast bytes per second. Hawser then writes alone, which is safe, so it does not wait as long as for a broker.
	agentDialMax, agentPatience, agentRateLeast = 5 * time.Second, 10 * time.Second, 256 << 10
	// agentAddress stands for any agent among the addresses of brokers.
	agentAddress = "agent"
	// RelayBytesMax is the largest request to relay.
	RelayBytesMax = 256 << 20
	// relayProbe is the client ID of an ApiVersions request that an agent answers itself if it can relay. Others pass it on, so it harms nobody.
	relayProbe = "hawser-relay"
)

// Agents are the agents beside a cluster that a link reaches directly. They get only appends. All else, including the comparison, stays direct.
type Agents interface {
	HasWritingAgent() bool
	DialWriter(ctx context.Context, network, address string) (net.Conn, error)
}

// Append is a batch, or some markers, and the offset at which that must land.
type Append struct {
	Base    kafka.Offset
	Batch   batch.Batch
	Markers []pushplan.Marker
	Awaited bool // the batch must have landed before the next one is sent
}

var errSurprise = kafka.Errorf(kafka.OffsetNotAvailable, "the target's log does not end where the agent expects it")

// Perform carries out the appends of calls in waves, until over reports true after one. A partition stops at its first error or surprise.
func Perform(broker Exchanger, calls []*Call, over func() bool) {
	for more := true; more; more = !over() {
		calls = slices.DeleteFunc(slices.Clone(calls), func(c *Call) bool { return c.Err != nil || c.Done == len(c.Appends) })
		if len(calls) == 0 {
			return
		}
		wave := make([]*Call, len(calls))
		for i, c := range calls {
			wave[i] = c.nextAppends()
		}
		broker.Exchange(wave)
		for i, c := range calls {
			c.confirm(wave[i])
		}
	}
}

// nextAppends returns either markers or batches (rule F2).
func (c *Call) nextAppends() *Call {
	rest, next := c.Appends[c.Done:], &Call{Partition: c.Partition}
	if rest[0].Batch == nil {
		next.Step, next.Markers = WriteMarkers, rest[0].Markers
		return next
	}
	for _, a := range rest[:min(len(rest), relayFlight)] {
		if a.Batch == nil {
			break
		}
		next.Batches, next.Landings = append(next.Batches, a.Batch), append(next.Landings, Landing{})
		if a.Awaited {
			break
		}
	}
	return next
}

func (c *Call) confirm(sent *Call) {
	if sent.Step == WriteMarkers {
		landed := Landing{sent.High - kafka.Offset(len(sent.Markers)), sent.Err}
		if sent.Refusal != kafka.None {
			landed.Err = kafka.Errorf(sent.Refusal, "the other cluster refuses transaction markers for %s", c.Partition)
		}
		sent.Landings = []Landing{landed}
	}
	for _, landed := range sent.Landings {
		if landed.Err == nil && landed.Base != c.Appends[c.Done].Base {
			landed.Err = errSurprise
		}
		if landed.Err != nil && !plant.On("relay-continues") {
			c.Err = landed.Err
			return
		}
		c.Done++
	}
}

// relayed is a request to relay, or its response. Only an agent reads it.
type relayed struct{ body []byte }

func (*relayed) Key() int16                   { return int16(protocol.Relay) }
func (*relayed) MaxVersion() int16            { return 0 }
func (*relayed) SetVersion(int16)             {}
func (*relayed) GetVersion() int16            { return 0 }
func (*relayed) IsFlexible() bool             { return false }
func (*relayed) RequestKind() kmsg.Request    { return &relayed{} }
func (*relayed) ResponseKind() kmsg.Response  { return &relayed{} }
func (m *relayed) AppendTo(dst []byte) []byte { return append(dst, m.body...) }

func (m *relayed) ReadFrom(src []byte) error {
	m.body = src
	return nil
}

// probeRelay asks whether an agent on the way relays.
func (p *pipe) probeRelay() {
	usual := p.format
	p.format = kmsg.NewRequestFormatter(kmsg.FormatterClientID(relayProbe))
	p.exchange([]kmsg.Request{&kmsg.ApiVersionsRequest{}}, func(_ int, resp kmsg.Response, err error) {
		p.relays = err == nil && slices.ContainsFunc(resp.(*kmsg.ApiVersionsResponse).ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool {
			return k.ApiKey == int16(protocol.Relay) && k.MinVersion == 0
		})
	})
	p.format, p.probed = usual, true
}

func (l *leader) Relays() bool {
	agents := l.cluster.cfg.Agents
	return l.relays || agents != nil && agents.HasWritingAgent()
}

// relay has a round trip of its own. The agent writes its response between those of the broker, so none of them may be on its way.
func (l *leader) relay(calls []*Call) {
	if len(calls) == 0 {
		return
	}
	send := l.askAgent
	if l.relays {
		send = l.call
	}
	response, err := send(encodeAppends(l.id, calls))
	if err == nil {
		l.contact.noteAnswer()
		err = decodeDone(response, calls)
	}
	for _, c := range calls {
		c.Err = cmp.Or(err, c.Err)
	}
}

// call sends a request to relay, and returns the response.
func (p *pipe) call(request []byte) (response []byte, failed error) {
	p.exchange([]kmsg.Request{&relayed{request}}, func(_ int, resp kmsg.Response, err error) { response, failed = resp.(*relayed).body, err })
	return response, failed
}

// askAgent is call over a connection of its own. The request names the broker by its ID, so the agent may use another listener than the link.
func (l *leader) askAgent(request []byte) ([]byte, error) {
	p := l.cluster.openPipe(agentAddress)
	if p == nil {
		dialing, cancel := context.WithTimeout(l.ctx, agentDialMax)
		defer cancel()
		conn, err := l.cluster.cfg.Agents.DialWriter(dialing, "tcp", "")
		if err != nil {
			if known, ok := errors.AsType[*Error](err); ok {
				err = known.Err // its hint is for links that depend on their agents
			}
			return nil, kafka.Errorf(kafka.NetworkException, "reach the agent: %v", err)
		}
		p = l.cluster.newPipe(agentAddress, conn)
	}
	p.patience = agentPatience + time.Duration(len(request)/agentRateLeast)*time.Second
	stop := context.AfterFunc(l.ctx, func() { p.conn.Close() })
	response, err := p.call(request)
	if stop() {
		p.release()
	}
	return response, err
}

func encodeAppends(broker int32, calls []*Call) []byte {
	limit := slices.MaxFunc(calls, func(a, b *Call) int { return cmp.Compare(a.Time, b.Time) }).Time
	b := kbin.AppendArrayLen(kbin.AppendInt32(kbin.AppendInt32(nil, broker), int32(limit.Milliseconds())), len(calls))
	for _, c := range calls {
		b = kbin.AppendArrayLen(kbin.AppendInt32(kbin.AppendString(b, c.Partition.Topic), c.Partition.Partition), len(c.Appends))
		for _, a := range c.Appends {
			b = kbin.AppendNullableBytes(kbin.AppendBool(kbin.AppendInt64(b, int64(a.Base)), a.Awaited), a.Batch)
			b = kbin.AppendArrayLen(b, len(a.Markers))
			for _, m := range a.Markers {
				b = kbin.AppendInt32(kbin.AppendInt16(kbin.AppendInt64(b, int64(m.Producer)), m.Epoch), m.CoordinatorEpoch)
			}
		}
	}
	return b
}

func decodeAppends(body []byte) (broker int32, limit time.Duration, calls []*Call, _ error) {
	in := kbin.Reader{Src: body}
	broker, limit = in.Int32(), min(time.Duration(in.Int32())*time.Millisecond, relayTimeMax)
	for n := in.ArrayLen(); n > 0 && in.Ok(); n-- {
		c := &Call{Partition: kafka.TopicPartition{Topic: in.String(), Partition: in.Int32()}}
		for n := in.ArrayLen(); n > 0 && in.Ok(); n-- {
			a := Append{Base: kafka.Offset(in.Int64()), Awaited: in.Bool(), Batch: in.NullableBytes()}
			for n := in.ArrayLen(); n > 0 && in.Ok(); n-- {
				a.Markers = append(a.Markers, pushplan.Marker{Producer: kafka.ProducerID(in.Int64()), Epoch: in.Int16(), CoordinatorEpoch: in.Int32()})
			}
			if (a.Batch == nil) == (a.Markers == nil) || a.Batch != nil && len(a.Batch) < batch.HeaderSize {
				return 0, 0, nil, errors.New("an append must have a batch or markers")
			}
			c.Appends = append(c.Appends, a)
		}
		if len(c.Appends) == 0 || len(calls) >= partitionsMax {
			return 0, 0, nil, errors.New("a partition has no appends, or there are too many partitions")
		}
		calls = append(calls, c)
	}
	return broker, limit, calls, in.Complete()
}

func encodeDone(calls []*Call) (b []byte) {
	for _, c := range calls {
		code, text := kafka.CodeOf(c.Err), ""
		if _, ok := errors.AsType[*Error](c.Err); ok {
			code = kafka.NetworkException
		}
		if c.Err != nil {
			text = fmt.Sprintf("%.500s", *kafka.MessageOf(c.Err))
		}
		b = kbin.AppendString(kbin.AppendInt16(kbin.AppendInt32(b, int32(c.Done)), int16(code)), text)
	}
	return b
}

func decodeDone(body []byte, calls []*Call) error {
	in := kbin.Reader{Src: body}
	for _, c := range calls {
		done, code, text := int(in.Int32()), kafka.ErrorCode(in.Int16()), in.String()
		if !in.Ok() || done < 0 || done > len(c.Appends) || done == 0 && code == kafka.None {
			return kafka.Errorf(kafka.UnknownServerError, "the response of the agent is damaged")
		}
		c.Done = done
		if code != kafka.None {
			c.Err = kafka.Errorf(code, "through the agent: %.500s", text)
		}
	}
	return nil
}

// IsRelayProbe reports whether an ApiVersions request, with its size, is one for AnswerRelay.
func IsRelayProbe(frame []byte) bool {
	return len(frame) > requestHead && string(frame[requestHead:]) == string(kbin.AppendString(nil, relayProbe))
}

// AnswerRelay is the part of an agent. It takes a request to relay or its probe, and returns the response. Both begin with their size. When ctx
// ends, it sends nothing more.
func (c *Cluster) AnswerRelay(ctx context.Context, frame []byte) ([]byte, error) {
	in := kbin.Reader{Src: frame}
	_, key, version, correlation, _ := in.Int32(), in.Int16(), in.Int16(), in.Int32(), in.NullableString()
	if !in.Ok() || version != 0 {
		return nil, errors.New("its header is damaged, or its version is unknown. Upgrade the agent")
	}
	if key == kmsg.ApiVersions.Int16() {
		keys := []kmsg.ApiVersionsResponseApiKey{{ApiKey: int16(protocol.Relay)}}
		return wire.AppendResponse(nil, correlation, &kmsg.ApiVersionsResponse{ApiKeys: keys}), nil
	}
	id, limit, calls, err := decodeAppends(in.Src)
	if err != nil {
		return nil, fmt.Errorf("decode the appends: %w", err)
	}
	err = c.performFor(ctx, id, calls, limit)
	for _, call := range calls {
		call.Err = cmp.Or(err, call.Err)
	}
	return wire.AppendResponse(nil, correlation, &relayed{encodeDone(calls)}), nil
}

// performFor carries out appends for about a time. It does not wait for the quota of writes, because only hawser can tell whether a write is still
// allowed after that.
func (c *Cluster) performFor(ctx context.Context, id int32, calls []*Call, limit time.Duration) error {
	if c.throttles.holdsWrites(id) {
		return errThrottled(id, WriteQuota)
	}
	until := time.Now().Add(limit)
	broker, err := c.Broker(ctx, id)
	if err != nil {
		return err
	}
	defer broker.Close()
	Perform(broker, calls, func() bool { return time.Now().After(until) || ctx.Err() != nil || c.throttles.holdsWrites(id) })
	return nil
}

package handler

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/wire"
	"github.com/hawserio/hawser/link/remote/protocol"
)

// Peers handles requests of the other cluster of a link, which uses private API keys. The broker implements it with package link.
type Peers interface {
	// Answer is called after the caller's permissions on the cluster and on every topic in rq were checked. It must not use other
	// topics. Errors are kafka.Error, with a text for the operator of the other cluster.
	Answer(ctx context.Context, principal string, rq *protocol.Request) (body []byte, err error)
	// Connect handles protocol.Connect. ctx ends with the connection, and the response can take as long as the request allows. If take
	// is not nil, it is called once: with the connection after the response was sent, which the callee must use and close, or with
	// the error that prevented the response.
	Connect(ctx context.Context, principal string, rq *protocol.Request) (body []byte, take func(net.Conn, error), err error)
	// IsAgent reports whether a link lets a principal make this request without a permission on the cluster.
	IsAgent(principal string, rq *protocol.Request) bool
}

// peerAnswerMax limits the time for a response. It is less than request.timeout.ms of links.
const peerAnswerMax = 25 * time.Second

// privateRows returns the API rows for the table of package peer.
func privateRows() []api {
	var list []api
	for _, row := range protocol.Rows() {
		handle := private(row)
		if row.Key == protocol.Connect {
			handle = connect(row)
		}
		list = append(list, api{key: int16(row.Key), name: row.Name, min: row.Min, max: row.Max, handle: handle, note: row.Doc})
	}
	return list
}

// private handles an API of package peer. It checks the permissions in the row and passes the request on.
func private(row protocol.Row) handle {
	return on(func(ctx context.Context, c *call, rq *protocol.Request) (kmsg.Response, error) {
		ctx, cancel := context.WithTimeout(ctx, peerAnswerMax)
		defer cancel()
		err := c.mayAsk(row, rq)
		var body []byte
		if err == nil {
			body, err = c.Peers.Answer(ctx, c.from.Principal, rq)
		}
		return c.peerAnswer(row, rq, body, err), nil
	})
}

// peerAnswer builds the envelope of a response.
func (c *call) peerAnswer(row protocol.Row, rq *protocol.Request, body []byte, err error) *protocol.Answer {
	resp := rq.ResponseKind().(*protocol.Answer)
	resp.Cluster, resp.Body = c.ClusterID, body
	if err == nil && len(resp.Body) > protocol.BodyMax {
		err = kafka.Errorf(kafka.MessageTooLarge, "The response to %s has %d bytes, more than %d. Request fewer topics at once.",
			row.Name, len(resp.Body), protocol.BodyMax)
	}
	if err != nil {
		resp.Code, resp.Words, resp.Body = kafka.CodeOf(err), *kafka.MessageOf(err), nil
	}
	return resp
}

// connect handles protocol.Connect. After a certain response, this cluster sends requests on the connection (reverse connection).
func connect(row protocol.Row) handle {
	return on(func(ctx context.Context, c *call, rq *protocol.Request) (kmsg.Response, error) {
		if err := c.mayAsk(row, rq); err != nil {
			return c.peerAnswer(row, rq, nil, err), nil
		}
		waiting, cancel := context.WithCancel(ctx)
		defer cancel()
		permitted := func() error { return c.mayAsk(row, rq) }
		go func() {
			defer cancel()
			_ = c.whilePermitted(permitted, waiting.Done()) // the next offer gets the error
		}()
		defer c.conn.watchGone(cancel)()
		body, take, err := c.Peers.Connect(waiting, c.from.Principal, rq)
		answer := c.peerAnswer(row, rq, body, err)
		if take == nil {
			return answer, nil
		}
		return &handedOver{answer, take, permitted}, nil
	})
}

// handedOver is the last response on a connection that becomes a reverse connection.
type handedOver struct {
	*protocol.Answer
	take      func(net.Conn, error)
	permitted func() error
}

func (h *handedOver) writeTo(c *conn, correlationID int32) error {
	c.out = wire.AppendResponse(takeBuffer(), correlationID, h.Answer)
	err := c.write(c.out)
	switch {
	case err != nil:
	case c.r.Buffered() > 0:
		err = errors.New("the client sent data on a reverse connection")
	default:
		err = c.net.SetDeadline(time.Time{})
	}
	if err != nil {
		h.take(nil, err)
		return err
	}
	reverse := &reverseConn{Conn: c.net, permitted: h.permitted, ended: make(chan struct{})}
	h.take(reverse, nil)
	return c.server.whilePermitted(h.permitted, reverse.ended) // the server still counts it, and then closes it
}

// permittedEvery is how often the permission for an idle reverse connection is checked. Its client sends no more requests that could be refused.
const permittedEvery = time.Second

// whilePermitted returns the error of permitted as soon as there is one, or io.EOF when ended is closed or the server stops.
func (s *Server) whilePermitted(permitted func() error, ended <-chan struct{}) error {
	tick := time.NewTicker(permittedEvery)
	defer tick.Stop()
	for {
		select {
		case <-ended:
			return io.EOF
		case <-s.stopping:
			return io.EOF
		case <-tick.C:
		}
		if err := permitted(); err != nil {
			return err
		}
	}
}

// reverseConn is a reverse connection.
type reverseConn struct {
	net.Conn
	once      sync.Once
	ended     chan struct{}
	permitted func() error
}

// Read implements net.Conn. It drops what arrives after the client has lost its permission.
func (l *reverseConn) Read(p []byte) (int, error) {
	n, err := l.Conn.Read(p)
	if l.permitted() != nil {
		return 0, io.EOF // as if the client had left. The link must not take the error for one of the source
	}
	return n, err
}

// Close implements net.Conn.
func (l *reverseConn) Close() error {
	l.once.Do(func() { close(l.ended) })
	return l.Conn.Close()
}

// mayAsk checks the cluster id and the permissions (rule R9).
func (c *call) mayAsk(row protocol.Row, rq *protocol.Request) error {
	if rq.Callee != "" && rq.Callee != c.ClusterID {
		return kafka.Errorf(kafka.InconsistentClusterID, "This is cluster %s, not %s. Check the bootstrap.servers of the link.",
			c.ClusterID, rq.Callee)
	}
	needsCluster := row.Cluster != kmsg.ACLOperationUnknown && !c.Peers.IsAgent(c.from.Principal, rq)
	if needsCluster && c.asksClosedLink(rq) {
		return errClosedLink
	}
	if needsCluster && !c.hasClusterACL(row.Cluster) {
		return kafka.Errorf(kafka.ClusterAuthorizationFailed, "%s needs %s on cluster %s. Grant it to the link's principal, %s.",
			row.Name, row.Cluster, c.ClusterID, c.from.Principal)
	}
	if row.Topic == kmsg.ACLOperationUnknown {
		if len(rq.Topics) > 0 {
			return kafka.Errorf(kafka.InvalidRequest, "%s has no topics.", row.Name)
		}
		return nil
	}
	if len(rq.Topics) == 0 {
		return kafka.Errorf(kafka.InvalidRequest, "%s must have a list of topics.", row.Name)
	}
	for _, topic := range rq.Topics {
		if !c.topicAllowed(row.Topic, topic) {
			return kafka.Errorf(kafka.TopicAuthorizationFailed,
				"%s needs %s on topic '%s' of cluster %s. Grant it to the link's principal, %s.",
				row.Name, row.Topic, topic, c.ClusterID, c.from.Principal)
		}
	}
	return nil
}

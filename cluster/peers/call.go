package peers

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
)

const (
	// callMost bounds the time of one call.
	callMost = 10 * time.Minute
	// aliveEvery is how often a call checks that the called broker is still alive.
	aliveEvery = time.Second
)

// Method answers a call of another broker of the cluster. The result is sent as JSON. Errors are sent with their Kafka code and text.
type Method func(ctx context.Context, in json.RawMessage) (out any, err error)

// Methods are what a broker answers, by name. A name always keeps its meaning, because brokers of several versions can run together.
type Methods map[string]Method

// On makes a Method of a function.
func On[In, Out any](answer func(context.Context, In) (Out, error)) Method {
	return func(ctx context.Context, raw json.RawMessage) (any, error) {
		var in In
		if err := json.Unmarshal(raw, &in); err != nil {
			return nil, kafka.Errorf(kafka.InvalidRequest, "The call cannot be read: %v.", err)
		}
		return answer(ctx, in)
	}
}

// Call has another broker answer a method. in and out are its JSON; out may be nil.
//
// It ends at the deadline of ctx, after Config.Timeout if there is none, and shortly after the broker is no longer alive. An error of the method is
// a kafka.Error with the code and the text that the other broker gave it. If the broker does not respond, the error is BROKER_NOT_AVAILABLE or
// that of the deadline. The method may have had its effect then, and the same call can succeed later.
func (p *Peers) Call(ctx context.Context, node int32, method string, in, out any) error {
	body, err := json.Marshal(in)
	if err != nil {
		return fmt.Errorf("call %s of broker %d: %w", method, node, err)
	}
	if len(body) > askMost {
		return kafka.Errorf(kafka.MessageTooLarge, "The call %s to broker %d has %d bytes, more than %d.", method, node, len(body), askMost)
	}
	timeout := p.cfg.Timeout
	if end, ok := ctx.Deadline(); ok {
		timeout = min(max(time.Until(end), 0), callMost)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	gone, stop := p.watch(ctx, node)
	defer stop()
	rq := &Request{Cluster: p.cfg.ClusterID, Node: node, Method: method, TimeoutMillis: int32(timeout.Milliseconds()), Body: body}
	answered, err := p.askWithin(gone, node, forQuestions, rq)
	if err != nil {
		return p.unanswered(gone, node, err)
	}
	resp := answered.(*Response)
	if resp.Code != kafka.None {
		return &kafka.Error{Code: resp.Code, Message: resp.Text}
	}
	if out == nil {
		return nil
	}
	if err := json.Unmarshal(resp.Body, out); err != nil {
		return fmt.Errorf("read the response of broker %d to %s: %w", node, method, err)
	}
	return nil
}

var errGone = errors.New("it is no longer alive")

// watch returns a context that ends when the broker is no longer alive. A broker that is paused would otherwise block a call until its deadline.
func (p *Peers) watch(ctx context.Context, node int32) (context.Context, context.CancelFunc) {
	address, err := p.cfg.Address(node)
	if err != nil {
		return ctx, func() {} // the request fails for the same reason
	}
	ctx, cancel := context.WithCancelCause(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for range backoff.Ticks(ctx, aliveEvery) {
			if now, err := p.cfg.Address(node); err != nil || now != address {
				cancel(errGone)
				return
			}
		}
	}()
	return ctx, func() { cancel(nil); <-done }
}

// unanswered explains why a broker did not respond.
func (p *Peers) unanswered(ctx context.Context, node int32, err error) error {
	cause := context.Cause(ctx)
	switch {
	case kafka.CodeOf(err) == kafka.BrokerNotAvailable:
		return err
	case p.life.Err() != nil:
		return errClosed
	case errors.Is(cause, context.Canceled):
		return cause // the caller no longer waits
	case errors.Is(cause, errGone):
		err = errGone
	case errors.Is(cause, context.DeadlineExceeded):
		err = errors.New("it did not respond in time")
	}
	return kafka.Errorf(kafka.BrokerNotAvailable, "Broker %d does not answer: %v. Try again.", node, err)
}

// Answer responds to a call of another broker. It ends with ctx.
func (m Methods) Answer(ctx context.Context, node int32, rq *Request) *Response {
	out, err := m.answer(ctx, node, rq)
	resp := &Response{}
	if err == nil {
		resp.Body, err = json.Marshal(out)
	}
	if err == nil && len(resp.Body) > replyMost {
		err = kafka.Errorf(kafka.MessageTooLarge, "The response of broker %d to %s has %d bytes, more than %d.", node, rq.Method, len(resp.Body),
			replyMost)
	}
	if err != nil {
		resp.Code, resp.Text, resp.Body = kafka.CodeOf(err), *kafka.MessageOf(err), nil
	}
	return resp
}

func (m Methods) answer(ctx context.Context, node int32, rq *Request) (any, error) {
	method := m[rq.Method]
	switch {
	case rq.Node != node:
		return nil, kafka.Errorf(kafka.BrokerNotAvailable, "Broker %d does not answer: broker %d has its address now. Try again.", rq.Node, node)
	case method == nil:
		return nil, kafka.Errorf(kafka.BrokerNotAvailable, "Broker %d does not answer: its version does not know %s. Upgrade it, and try again.", node, rq.Method)
	}
	ctx, cancel := context.WithTimeout(ctx, min(time.Duration(rq.TimeoutMillis)*time.Millisecond, callMost))
	defer cancel()
	out, err := method(ctx, rq.Body)
	if ctx.Err() != nil && errors.Is(err, ctx.Err()) {
		// This response can arrive just before the caller's own deadline, and must mean the same.
		return nil, kafka.Errorf(kafka.BrokerNotAvailable, "Broker %d does not answer: it did not respond in time. Try again.", node)
	}
	return out, err
}

// Package failure has the errors with which a command to a link fails, as users get them.
package failure

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/meta"
)

// Kind is what the failure of a command means to a program. Package rest maps it to a status code.
type Kind string

// The kinds.
const (
	BadRequest  Kind = "bad request" // 400
	NotFound    Kind = "not found"   // 404
	Exists      Kind = "exists"      // 409 for links; 400/40002 for topics
	InUse       Kind = "in use"      // 409/40903: a link with live mirrors
	WrongState  Kind = "wrong state" // per-topic 400
	Unreachable Kind = "unreachable" // 400: the source cannot be reached
	Forbidden   Kind = "forbidden"   // 403/40301: the link's principal lacks a permission on the source
	Internal    Kind = "internal"
)

// Error is a failed command: what failed, why, and what to do next.
type Error struct {
	Kind Kind
	Code string // an error code of docs/codes.md, such as AUTHENTICATION_ERROR, or empty
	Text string
	Hint string
	Err  error `json:"-"` // brokers send each other only the text
}

// Error is the sentence with its hint.
func (e *Error) Error() string {
	if e.Hint != "" {
		return e.Text + " " + e.Hint
	}
	return e.Text
}

// Unwrap gives the cause.
func (e *Error) Unwrap() error { return e.Err }

// ReasonCode implements errcode.Reasoned.
func (e *Error) ReasonCode() string { return e.Code }

// OfRequest is the error for a command that is not valid.
func OfRequest(format string, args ...any) *Error {
	return &Error{Kind: BadRequest, Text: fmt.Sprintf(format, args...)}
}

// NoLink is the error for a link that does not exist.
func NoLink(name string) *Error {
	return &Error{Kind: NotFound, Code: string(mirror.LinkNotFound), Text: "Cluster link '" + name + "' does not exist.",
		Hint: "To list the links, use 'hawser link list' or GET …/links."}
}

// NotRunning is the error for a link that has not started on this broker yet.
func NotRunning(name string) *Error {
	return &Error{Kind: Internal, Code: string(mirror.InternalError), Text: "Cluster link '" + name + "' is not running yet.", Hint: "Try again."}
}

// OfSource returns the error for a source that does not respond. The text includes the error code, because not every API has a field for
// it.
func OfSource(what string, err error) *Error {
	out := &Error{Kind: Unreachable, Code: errcode.Of(err), Err: err}
	out.Text = fmt.Sprintf("Cannot %s: %s: %v.", what, out.Code, err)
	var wrong *errcode.WrongClusterError
	var se *source.Error
	switch {
	case errors.As(err, &wrong):
		out.Kind, out.Text = BadRequest, wrong.Text
	case errors.As(err, &se):
		// The error of the source already ends with its hint, which must not appear twice.
		out.Text = fmt.Sprintf("Cannot %s: %s: %s.", what, out.Code, strings.TrimSuffix(err.Error(), ". "+se.Hint))
		out.Hint = se.Hint
		if out.Hint == "" {
			out.Hint = mirror.Explain(mirror.Reason(out.Code)).Remedy
		}
	case errors.Is(err, context.DeadlineExceeded):
		out.Hint = mirror.Explain(mirror.Timeout).Remedy
	}
	return out
}

// OfBroker turns an error of this cluster into one for users.
func OfBroker(what string, err error) *Error {
	if given, ok := errors.AsType[*Error](err); ok {
		return given
	}
	hint := ""
	switch {
	case errors.Is(err, meta.ErrReadOnly):
		hint = "Free space in the metadata store first."
	case errors.Is(err, meta.ErrConflict):
		hint = "Try again."
	}
	return &Error{Kind: Internal, Code: string(mirror.InternalError), Text: fmt.Sprintf("Cannot %s: %v.", what, err), Hint: hint, Err: err}
}

// Refused is the error for a command that Kafka's rules or hawser's do not allow.
func Refused(err error) *Error {
	out := &Error{Kind: BadRequest, Code: string(errcode.KafkaReason(err)), Text: err.Error(), Err: err}
	if text := kafka.MessageOf(err); text != nil {
		out.Text = *text
	}
	return out
}

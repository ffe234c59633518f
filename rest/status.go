package rest

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/rest/api"
)

// Every error becomes an HTTP status here and nowhere else. 5xx is only for internal errors, because clients retry those five times
// within a quarter of a minute.

// failure is a response with an error.
type failure struct {
	status int
	code   int // error_code
	text   string
	allow  string // of a 405: the Allow header
}

// Error is the message that goes out.
func (f *failure) Error() string { return f.text }

func (f *failure) body() api.Error { return api.Error{Code: f.code, Message: f.text} }

// Error codes that are longer than an HTTP status.
const (
	codeInvalid      = 40002 // rejected because of a wrong value, a wrong state, or an existing topic
	codeUnsupported  = 40035
	codeNoLogin      = 40101
	codeForbidden    = 40301
	codeNoPartition  = 40403
	codeLinkExists   = 40902
	codeLinkInUse    = 40903
	codeThrottled    = 42901
	codeKafkaOther   = 50002
	codeKafkaRetry   = 50003
	codeNotAvailable = 50302
)

func badRequest(format string, args ...any) error {
	return &failure{status: 400, code: 400, text: fmt.Sprintf(format, args...)}
}

func notFound(format string, args ...any) error {
	return &failure{status: 404, code: 404, text: fmt.Sprintf(format, args...)}
}

func forbidden(principal string, op Operation, res Resource) error {
	on := res.Type
	if res.Name != "" {
		on = fmt.Sprintf("%s '%s'", res.Type, res.Name)
	}
	return &failure{status: 403, code: codeForbidden,
		text: fmt.Sprintf("%s is not allowed to %s on %s. Ask for an ALLOW ACL for this operation.", principal, op, on)}
}

// unauthenticated distinguishes wrong credentials from internal errors of the authentication.
func unauthenticated(err error) error {
	if !errors.Is(err, kafka.SaslAuthenticationFailed) {
		return err
	}
	return &failure{status: 401, code: codeNoLogin, text: textOf(err)}
}

// subject is what a request is about, for errors with two possible statuses.
type subject int

const (
	aboutLink   subject = iota
	aboutTopic          // also a mirror topic to create, because its topic may exist
	aboutMirror         // one mirror topic, by its name
)

// failureOf returns the response for an error.
func failureOf(err error, about subject) *failure {
	if own, ok := errors.AsType[*failure](err); ok {
		return own
	}
	if tooBig, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return &failure{status: 413, code: 413,
			text: fmt.Sprintf("The request body is longer than %d bytes. Split it into several requests.", tooBig.Limit)}
	}
	switch kafka.CodeOf(err) {
	case kafka.TopicAuthorizationFailed, kafka.GroupAuthorizationFailed, kafka.ClusterAuthorizationFailed,
		kafka.TransactionalIDAuthorizationFailed:
		return &failure{status: 403, code: codeForbidden, text: textOf(err)}
	}
	var linkErr *link.Error
	if errors.As(err, &linkErr) {
		if row, ok := linkFailure(linkErr, about); ok {
			return row
		}
	}
	return kafkaFailure(err)
}

// linkFailure returns the response for a failed command. Internal errors have none here, because they can have an error code of
// Kafka.
func linkFailure(linkErr *link.Error, about subject) (*failure, bool) {
	f := &failure{text: linkErr.Error()}
	switch linkErr.Kind {
	case link.BadRequest, link.WrongState, link.Unreachable:
		f.status, f.code = 400, codeInvalid
	case link.NotFound:
		f.status, f.code, f.text = 404, 404, absent(linkErr, about)
	case link.Forbidden:
		f.status, f.code = 403, codeForbidden
	case link.InUse:
		f.status, f.code = 409, codeLinkInUse
	case link.Exists:
		f.status, f.code = 409, codeLinkExists
		if about == aboutTopic {
			f.status, f.code = 400, codeInvalid
		}
	default:
		return nil, false
	}
	return f, true
}

// absent returns a message that begins like those of Confluent's servers, because some clients check for it.
func absent(linkErr *link.Error, about subject) string {
	switch {
	case linkErr.Code == "LINK_NOT_FOUND_ERROR":
		return "The cluster link doesn't exist: " + linkErr.Error()
	case about == aboutMirror:
		return "The mirror topic doesn't exist: " + linkErr.Error()
	}
	return linkErr.Error()
}

// kafkaFailure returns the response for a protocol error, with the statuses of Confluent's kafka-rest.
func kafkaFailure(err error) *failure {
	code := kafka.CodeOf(err)
	f := &failure{text: remedied(textOf(err), code)}
	switch code {
	case kafka.InvalidRequest, kafka.InvalidConfig, kafka.PolicyViolation, kafka.TopicAlreadyExists, kafka.InvalidReplicationFactor,
		kafka.InvalidPartitions, kafka.InvalidReplicaAssignment, kafka.InvalidTopicException, kafka.SecurityDisabled, kafka.TopicDeletionDisabled,
		kafka.InvalidGroupID, kafka.NonEmptyGroup, kafka.GroupSubscribedToTopic, kafka.ReassignmentInProgress,
		kafka.UnsupportedSaslMechanism, kafka.UnacceptableCredential, kafka.DuplicateResource, kafka.InvalidRecord, kafka.InvalidTimestamp:
		f.status, f.code = 400, codeInvalid
	case kafka.MessageTooLarge, kafka.RecordListTooLarge:
		f.status, f.code = 413, 413
	case kafka.UnsupportedVersion:
		f.status, f.code = 400, codeUnsupported
	case kafka.UnknownTopicOrPartition, kafka.UnknownTopicID:
		f.status, f.code = 404, codeNoPartition
	case kafka.GroupIDNotFound, kafka.ResourceNotFound:
		f.status, f.code = 404, 404
	case kafka.ThrottlingQuotaExceeded:
		f.status, f.code = 429, codeThrottled
	case kafka.RequestTimedOut:
		f.status, f.code = 408, 408
	case kafka.BrokerNotAvailable, kafka.CoordinatorNotAvailable, kafka.CoordinatorLoadInProgress, kafka.NotCoordinator:
		f.status, f.code = 503, codeNotAvailable
	case kafka.UnknownServerError:
		return internalFailure(err)
	default:
		f.status, f.code = 500, codeKafkaOther
		if code.Retriable() {
			f.code = codeKafkaRetry
		}
	}
	return f
}

// remedies says what to do after errors whose Kafka message says only what is wrong.
var remedies = map[kafka.ErrorCode]string{
	kafka.TopicAlreadyExists:        "Choose another name, or delete the existing topic.",
	kafka.UnknownTopicOrPartition:   "To list the topics, use GET …/topics or 'hawser topic list'.",
	kafka.GroupIDNotFound:           "To list the consumer groups, use GET …/consumer-groups or 'hawser group list'.",
	kafka.InvalidTopicException:     "Choose another name.",
	kafka.InvalidReplicationFactor:  "Set at most the number of brokers, or -1 for the default.",
	kafka.NonEmptyGroup:             "Stop the consumers of the group first.",
	kafka.ThrottlingQuotaExceeded:   "Wait a moment and try again.",
	kafka.RequestTimedOut:           "Try again.",
	kafka.CoordinatorNotAvailable:   "Try again in a moment.",
	kafka.CoordinatorLoadInProgress: "Try again in a moment.",
	kafka.NotCoordinator:            "Try again in a moment.",
}

func remedied(text string, code kafka.ErrorCode) string {
	if remedy := remedies[code]; remedy != "" {
		return strings.TrimRight(text, ". ") + ". " + remedy
	}
	return text
}

func internalFailure(err error) *failure {
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		return &failure{status: 408, code: 408, text: "The request was canceled before it was complete: " + err.Error()}
	}
	return &failure{status: 500, code: 500, text: "Internal Server Error: " + err.Error()}
}

// textOf returns the message of an error, without the name of its error code if there is other text.
func textOf(err error) string {
	if linkErr, ok := errors.AsType[*link.Error](err); ok {
		return linkErr.Error()
	}
	return *kafka.MessageOf(err)
}

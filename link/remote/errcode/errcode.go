// Package errcode finds the error code of docs/codes.md for an error of this cluster or of the other one.
package errcode

import (
	"context"
	"errors"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
)

// Reasoned is an error that knows its error code. An empty one means that the error's cause has it.
type Reasoned interface {
	error
	ReasonCode() string
}

// Of is the error code of an error of the other cluster, or of this one.
func Of(err error) string {
	var own Reasoned
	for cause := err; errors.As(cause, &own); cause = errors.Unwrap(own) {
		if code := own.ReasonCode(); code != "" {
			return code
		}
	}
	var known *source.Error
	switch {
	case errors.As(err, &known) && known.Class == source.Other:
		return string(mirror.Unknown)
	case errors.As(err, &known):
		return string(known.Class)
	case errors.Is(err, context.DeadlineExceeded):
		return string(mirror.Timeout)
	}
	return string(KafkaReason(err))
}

// KafkaReason is the error code for a protocol error.
func KafkaReason(err error) mirror.Reason {
	switch kafka.CodeOf(err) {
	case kafka.TopicAuthorizationFailed, kafka.GroupAuthorizationFailed, kafka.ClusterAuthorizationFailed:
		return mirror.Authorization
	case kafka.SaslAuthenticationFailed, kafka.IllegalSaslState, kafka.UnsupportedSaslMechanism:
		return mirror.Authentication
	case kafka.UnknownTopicOrPartition, kafka.UnknownTopicID:
		return mirror.UnknownTopicOrPartition
	case kafka.InvalidTopicException:
		return mirror.InvalidTopic
	case kafka.InvalidRequest, kafka.InvalidConfig, kafka.UnsupportedVersion:
		return mirror.InvalidRequest
	case kafka.TopicAlreadyExists:
		return mirror.TopicExists
	case kafka.PolicyViolation:
		return mirror.PolicyViolation
	case kafka.SecurityDisabled:
		return mirror.SecurityDisabled
	case kafka.RequestTimedOut, kafka.ThrottlingQuotaExceeded:
		return mirror.Timeout
	case kafka.NonEmptyGroup:
		return mirror.ConsumerGroupInUse
	case kafka.NetworkException, kafka.CoordinatorNotAvailable, kafka.CoordinatorLoadInProgress, kafka.NotCoordinator,
		kafka.LeaderNotAvailable, kafka.NotLeaderForPartition:
		return mirror.SourceUnreachable
	}
	return mirror.InternalError
}

// Answer is what an error of a question to the other cluster means.
type Answer int8

// The answers.
const (
	NoAnswer  Answer = iota // network, authentication, or the link is not connected: ask again later
	Refused                 // the other cluster said no and why: errors.As a *kafka.Error
	NotHawser               // it is an Apache Kafka, which has no private API keys: do not ask again
)

// AnswerOf tells the errors of a question to the other cluster apart.
func AnswerOf(err error) Answer {
	var unreached *source.Error
	var refused *kafka.Error
	switch {
	case errors.Is(err, protocol.ErrNotHawser):
		return NotHawser
	case errors.As(err, &unreached), !errors.As(err, &refused), refused.Code == kafka.NetworkException:
		return NoAnswer
	}
	return Refused
}

// OfPeer is the error code for an error of the other cluster's private API keys.
func OfPeer(err error) string {
	switch AnswerOf(err) {
	case NotHawser:
		return string(mirror.InvalidRequest)
	case Refused:
		switch kafka.CodeOf(err) {
		case kafka.ResourceNotFound:
			return string(mirror.RemoteLinkNotFound)
		case kafka.UnknownTopicOrPartition, kafka.UnknownTopicID:
			return string(mirror.RemoteMirrorNotFound)
		case kafka.FencedStateEpoch:
			return string(mirror.ReleasedFromRestore)
		}
	}
	return Of(err)
}

// PeerSays explains in a sentence why a step with the other cluster has failed.
func PeerSays(err error) string {
	switch answer := AnswerOf(err); {
	case Of(err) == string(mirror.BrokerUnavailable):
		return "error in this cluster: " + *kafka.MessageOf(err)
	case answer == NotHawser:
		return "the source cluster is not a hawser cluster, so its topics cannot be reversed. Use promote or failover."
	case answer == Refused:
		return "error from the other cluster: " + *kafka.MessageOf(err)
	}
	return "the source cluster does not respond: " + err.Error() + "."
}

// Malformed is the error for a message of the other cluster that cannot be read.
func Malformed(err error) error {
	return kafka.Errorf(kafka.InvalidRequest, "The other cluster does not understand the message: %v. Both should run the same "+
		"version of hawser.", err)
}

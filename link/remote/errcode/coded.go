package errcode

import (
	"errors"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/mirror"
)

type coded struct {
	reason mirror.Reason
	text   string
	final  bool
}

func (e *coded) Error() string      { return e.text }
func (e *coded) ReasonCode() string { return string(e.reason) }

// New returns an error with a code.
func New(reason mirror.Reason, text string) error { return &coded{reason, text, false} }

// Final returns an error that ends a push. No later attempt can repair it, because Kafka cannot truncate.
func Final(reason mirror.Reason, text string) error { return &coded{reason, text, true} }

// Differs is Final for a target that has other records than the push expects.
func Differs(format string, args ...any) error {
	return Final(mirror.TargetDiffers, fmt.Sprintf(format, args...))
}

// Invalid is Final for a push that finds what its command would have refused.
func Invalid(text string) error { return Final(mirror.InvalidRequest, text) }

// IsFinal reports whether an error comes from Final.
func IsFinal(err error) bool {
	e, is := errors.AsType[*coded](err)
	return is && e.final
}

// restarting has further errors that a writer gets while a broker of the other cluster restarts.
var restarting = []kafka.ErrorCode{kafka.BrokerNotAvailable, kafka.ReplicaNotAvailable, kafka.NotEnoughReplicas, kafka.NotEnoughReplicasAfterAppend,
	kafka.OffsetNotAvailable, kafka.NotController}

// Problem returns an error of a push as a status shows it.
func Problem(err error) mirror.Problem {
	code := Of(err)
	if code == string(mirror.InternalError) && slices.Contains(restarting, kafka.CodeOf(err)) {
		code = string(mirror.SourceUnreachable)
	}
	return mirror.Problem{Code: code, Text: err.Error()}
}

// OnTarget returns a Problem as a move shows it. Its pushes write to the target, while a failback writes to the source.
func OnTarget(problem mirror.Problem) mirror.Problem {
	if problem.Code == string(mirror.SourceUnreachable) {
		problem.Code = string(mirror.TargetUnreachable)
	}
	return problem
}

// Local marks an error of this cluster. The other cluster has the same Kafka error codes, and must not get the blame.
func Local(err error) error { return &localError{err} }

type localError struct{ error }

func (e *localError) Unwrap() error { return e.error }

func (e *localError) ReasonCode() string {
	if errors.Is(e.error, kafka.KafkaStorageError) {
		return string(mirror.StorageError)
	}
	return string(mirror.BrokerUnavailable)
}

// WrongClusterError says that another cluster than the link's answers.
type WrongClusterError struct{ Text string }

func (e *WrongClusterError) Error() string { return e.Text }

// ReasonCode implements Reasoned.
func (e *WrongClusterError) ReasonCode() string { return string(mirror.Misconfiguration) }

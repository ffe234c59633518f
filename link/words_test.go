package link

import (
	"testing"

	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/link/state/mirror"
)

// TestEveryWordIsInTheClosedList asks what REST, the command line and the log say for all that can be found at a source.
func TestEveryWordIsInTheClosedList(t *testing.T) {
	listed := map[string]bool{}
	for _, r := range mirror.Reasons() {
		listed[string(r.Reason)] = true
	}
	for _, class := range []source.Class{source.Unresolvable, source.Refused, source.Timeout, source.Auth, source.TLS, source.Other} {
		if code := errcode.Of(&source.Error{Class: class}); !listed[code] {
			t.Errorf("%s is shown as %s, which is not in the list", class, code)
		}
	}
	for _, f := range []fetchplan.Fault{
		fetchplan.SourceUnreachable, fetchplan.SourceAuth, fetchplan.SourceDenied, fetchplan.TopicMissing, fetchplan.TopicIDChanged, fetchplan.PartitionsFewer,
		fetchplan.EpochWentBack, fetchplan.AppendEpochBack, fetchplan.Truncated, fetchplan.OldFormat, fetchplan.CorruptBatch, fetchplan.OverlappingBatch, fetchplan.NoProgress,
		fetchplan.TargetOffline, fetchplan.TargetFull, fetchplan.TargetFailed,
	} {
		if code := fetchplan.CodeOf(f); !listed[code] || f != fetchplan.TargetFailed && code == string(mirror.InternalError) {
			t.Errorf("%s is shown as %s", f, code)
		}
	}
}

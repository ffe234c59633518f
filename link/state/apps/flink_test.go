package apps

import (
	"strings"
	"testing"
)

func TestPendingSinks(t *testing.T) {
	// The IDs are in the order of their last change. + has committed, and ~ is open.
	for name, c := range map[string]struct {
		ids     string
		pending bool
	}{
		"a savepoint with records":    {"my-job-0-2 +my-job-0-1", true},
		"an empty one after it":       {"job-0-2 +job-0-1 job-0-3", false},
		"one subtask has records":     {"+job-0-1 job-0-3 job-1-3 +job-1-2", true},
		"it writes again":             {"+job-0-1 job-0-2 ~job-0-3", true},
		"a checkpoint was skipped":    {"job-0-2 job-0-3 +job-0-1", true},
		"restarted, no checkpoint":    {"+job-0-1 job-0-3 job-0-4 job-0-2", true},
		"started again without state": {"+job-0-8 job-0-10 job-0-2 +job-0-1", true},
		"it has never written":        {"job-0-1 job-0-2", false},
		"another program":             {"+tx-0-0 +tx-0-1 ~tx-0-2", false},
		"other forms":                 {"job-2 +job-1 -0-2 +-0-1 job-x-2 +job-x-1 job-0- 7", false},
	} {
		sinks := Sinks{}
		for i, word := range strings.Fields(c.ids) {
			id, is := ParseSinkID(strings.TrimLeft(word, "+~"))
			use := SinkUse{Checkpoint: id.Checkpoint, AtMs: int64(i + 1), Open: word[0] == '~'}
			switch {
			case !is:
			case use.Open || word[0] == '+':
				sinks.Add(id.Prefix, id.Subtask, Subtask{Written: use})
			default:
				sinks.Add(id.Prefix, id.Subtask, Subtask{Unused: use})
			}
		}
		if got := sinks.Pending(); (len(got) > 0) != c.pending {
			t.Errorf("%s: %v are pending", name, got)
		}
	}
}

func TestASinkIsOneApplication(t *testing.T) {
	of := func(id string) Act {
		return Act{Client: Client{ID: "producer-" + id}, TransactionalID: id}.OfAnyCheckpoint()
	}
	if of("job-0-1") != of("job-3-27") || of("job-0-1") == of("other-0-1") || of("app-1").name() != "app-1" {
		t.Error(of("job-0-1"), of("job-3-27"), of("app-1"))
	}
}

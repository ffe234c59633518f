package push

import (
	"strings"
	"testing"

	"github.com/hawserio/hawser/link/pushing/writer"
)

func TestStakesWithoutACountWarnOfLoss(t *testing.T) {
	for _, s := range []stakes{{}, {known: true, foreign: writer.Count{N: 444, UpTo: true}}} {
		if text := s.String(); s.isCounted() || !strings.Contains(text, "can lose data") || strings.Contains(text, "444") {
			t.Errorf("%+v: got %q", s, text)
		}
	}
}

package invariant_test

import (
	"strings"
	"testing"

	"github.com/hawserio/hawser/internal/invariant"
)

func TestBrokenPanicsInTests(t *testing.T) {
	defer func() {
		got, _ := recover().(string)
		if !strings.HasPrefix(got, "BUG: ") || !strings.Contains(got, "offset 7") {
			t.Fatalf("panicked with %q", got)
		}
	}()
	invariant.Broken("offset %d", 7)
}

//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"testing"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/twmb/franz-go/pkg/kadm"
)

// TestConsole_IsAccessible runs axe-core on every page, on a wide dark screen and on a phone. Findings that are serious or critical fail it.
func TestConsole_IsAccessible(t *testing.T) {
	t.Parallel()
	axe, err := os.ReadFile(os.Getenv("HAWSER_AXE"))
	if err != nil {
		tier.CannotRun(t, "HAWSER_AXE does not name axe.min.js: "+err.Error())
	}
	src, h := StartHawser(t), StartHawser(t)
	source := byHand(t, src.Kafka)
	CreateTopic(t, source, "orders", 2, 1, nil)
	write(t, source, "orders", 0, 5, "v")
	h.CreateLink("east", src.Kafka, nil)
	h.CreateMirror("east", "orders")
	var committed kadm.Offsets
	committed.AddOffset("orders", 0, 3, -1)
	fatal(t, kadm.NewClient(byHand(t, h.Kafka)).CommitAllOffsets(testContext(t), "billing", committed))
	person := atPage(t, h.HTTP)
	person.sees("1 link")
	fatal(t, person.page.Run(string(axe)))
	screens := []struct {
		width  int
		scheme string
	}{{390, "light"}, {1240, "dark"}}
	if !tier.IsNightly() {
		screens = screens[:1]
	}
	for _, screen := range screens {
		fatal(t, person.page.Resize(screen.width, 900))
		fatal(t, person.page.Prefer(screen.scheme))
		for _, at := range []struct{ hash, shows string }{
			{"", "1 link"}, {"link/east", "Not being synced"}, {"new", "Where will the applications run?"}, {"new/standby", "Source brokers"}, {"trends", "Time"}, {"topics", "Create a topic"}, {"topics/orders", "Show records"},
			{"groups", "billing"}, {"groups/billing", "Preview the reset"}, {"permissions", "Save user"}, {"brokers", "Rack"}, {"brokers/1", "Configs of broker 1"},
		} {
			fatal(t, person.page.Run(fmt.Sprintf("location.hash = %q", at.hash)))
			person.sees(at.shows)
			if found := findings(t, person.page); found != "" {
				t.Errorf("#%s, %d pixels wide, %s:\n%s", at.hash, screen.width, screen.scheme, found)
			}
		}
	}
}

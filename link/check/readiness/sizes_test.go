package readiness

import (
	"context"
	"maps"
	"testing"

	"github.com/hawserio/hawser/link/state/pushplan"
)

// smallDisks is a source whose brokers have 100 bytes of each topic.
type smallDisks struct {
	Source
	isTiered map[string]string
}

func (s smallDisks) TopicBytes(context.Context) (map[string]int64, error) {
	sizes := map[string]int64{}
	for name := range s.isTiered {
		sizes[name] = 100
	}
	return sizes, nil
}

func (s smallDisks) Describe(_ context.Context, topics []string) (map[string]pushplan.Target, error) {
	found := map[string]pushplan.Target{}
	for _, name := range topics {
		found[name] = pushplan.Target{Configs: map[string]string{"remote.storage.enable": s.isTiered[name]}}
	}
	return found, nil
}

func TestSizesIncludeTieredRecords(t *testing.T) {
	src := smallDisks{isTiered: map[string]string{"tiered": "true", "local": "false", "not-begun": "true"}}
	tenth := Mirror{Bytes: 500, Offsets: 10, Lacks: 90}
	got, err := readSizes(t.Context(), src, map[string]Mirror{"tiered": tenth, "local": tenth, "not-begun": {Lacks: 100}})
	if want := map[string]int64{"tiered": 5000, "local": 100, "not-begun": 100}; err != nil || !maps.Equal(got, want) {
		t.Errorf("the sizes are %v, %v, want %v", got, err, want)
	}
}

package task

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// WaitingConfig is a config of a source topic that deletes more than the mirror topic's, from when config sync has read it until
// it is stored. The guard and a failover must not miss such a change meanwhile.
type WaitingConfig struct {
	Name, Value string
	Since       time.Time
}

// waitingConfigs is only in memory. After a restart, config sync reads the configs again.
type waitingConfigs struct {
	mu      sync.Mutex
	byTopic map[kafka.TopicID][]WaitingConfig // guarded by mu
}

// note remembers the changes that delete more. present returns the value that a config has now. matters reports whether the link keeps the
// records that it would delete.
func (w *waitingConfigs) note(m Mirror, present func(string) string, set map[string]string, now time.Time, matters func(name string) bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	var list []WaitingConfig
	for _, name := range slices.Sorted(maps.Keys(set)) {
		if !matters(name) || !configplan.DeletesMore(name, present(name), set[name]) {
			continue
		}
		one := WaitingConfig{name, set[name], now}
		for _, known := range w.byTopic[m.ID] {
			if known.Name == name && known.Value == one.Value {
				one = known
			}
		}
		list = append(list, one)
	}
	if w.byTopic == nil {
		w.byTopic = map[kafka.TopicID][]WaitingConfig{}
	}
	w.byTopic[m.ID] = list
}

// WaitingConfigs returns the configs of a source topic that delete more, and that its mirror topic does not have yet.
func (t *Tasks) WaitingConfigs(id kafka.TopicID) []WaitingConfig {
	topic := t.broker.Metadata.Image().Topics[id]
	t.waiting.mu.Lock()
	defer t.waiting.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(t.waiting.byTopic[id]), func(w WaitingConfig) bool { return topic == nil || topic.Configs[w.Name] == w.Value })
}

// HasReadConfigs reports whether WaitingConfigs knows a topic. After a start, it does not.
func (t *Tasks) HasReadConfigs(topic kafka.TopicID) bool {
	t.waiting.mu.Lock()
	defer t.waiting.mu.Unlock()
	_, has := t.waiting.byTopic[topic]
	return has
}

// end keeps a later stop of the topic from setting the same configs again. An operator may have changed them by then.
func (w *waitingConfigs) end(topic kafka.TopicID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.byTopic[topic]) > 0 {
		w.byTopic[topic] = nil
	}
}

// forget drops the configs of topics that are gone.
func (w *waitingConfigs) forget(img *meta.Image) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.byTopic) > len(img.Mirrors) {
		stored.ForgetGone(img, w.byTopic)
	}
}

func (t *Tasks) noteConfigs(m Mirror, set map[string]string) {
	img := t.broker.Metadata.Image()
	t.waiting.forget(img)
	if link := img.Links[t.id]; link != nil {
		t.waiting.note(m, t.valuesOf(m.Configs), set, t.broker.Now(), func(name string) bool {
			return settings.Window(link) > 0 || t.guard != nil && t.guard.Holds(m.ID, name, set[name])
		})
	}
}

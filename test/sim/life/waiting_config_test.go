package life

import (
	"maps"
	"testing"

	"github.com/hawserio/hawser/meta"
)

// Releases before 0.7 did not give a mirror topic a config that deletes more, but let the config wait in its record.
func TestAConfigThatAnEarlierReleaseLetWaitKeepsItsTime(t *testing.T) {
	t.Parallel()
	simulate(t, 0, func(w *world) {
		w.script("kafka create jobs 1 retention.ms=-1", "kafka create other 1", "kafka create third 1", "kafka write jobs a=1 b=2",
			"kafka write other o=1", "kafka write third o=1", "protect --config failover.offset.gap=20", "pass 1m",
			"kafka set jobs retention.ms=1234", "pass 1m", "skip 100h")
		img := w.image()
		topic, link := *img.TopicByName("jobs"), *img.LinkByName("prod")
		rec := *img.Mirrors[topic.ID]
		topic.Configs = maps.Clone(topic.Configs)
		topic.Configs["retention.ms"], rec.Replaced, link.HoldsRecords = "-1", nil, false
		w.put(meta.PutTopic(&topic), meta.PutMirror(&rec), meta.PutLink(&link))

		w.do("pass 1m")
		w.shows("here config jobs retention.ms", "1234")
		w.script("skip 67h", "pass 1m")
		w.shows("here read jobs", "[a=1 b=2]")
		w.script("skip 2h", "pass 1m")
		w.shows("here read jobs", "[]")
	})
}

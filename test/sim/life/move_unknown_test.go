package life

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
)

func TestUnreadConfigsStopOnlyTheirTopic(t *testing.T) {
	t.Parallel()
	simulate(t, 0, func(w *world) {
		to := w.startTarget()
		w.script("kafka create good 1", "kafka create bad 1", "kafka write good a=1", "kafka write bad a=1")
		w.script("move --auto-mirror * --yes", "pass 20s")
		to.Lie(func(resp kmsg.Response) {
			r, is := resp.(*kmsg.DescribeConfigsResponse)
			for i := 0; is && i < len(r.Resources); i++ {
				if r.Resources[i].ResourceName == "bad" {
					r.Resources[i].ErrorCode = int16(kafka.UnknownServerError)
				}
			}
		})
		w.script("crash", "kafka write good b=2", "pass 90s")
		if now := w.status().Migration; len(now.CanMove) != 1 || now.CanMove[0] != "good" {
			w.fail("the status has %+v", now)
		}
		w.script("hawser mirror promote good --link prod --wait", "target equals good")
		to.Lie(nil)
		w.script("pass 40s", "hawser mirror promote bad --link prod --wait", "target equals bad")
	})
}

func TestBatchesKeepTheirBordersWhileShareGroupsAreUnread(t *testing.T) {
	t.Parallel()
	simulate(t, 0, func(w *world) {
		w.script("target start", "kafka create jobs 1", "kafka write jobs a=1", "kafka finish jobs workers 1")
		w.script("kafka create first 1", "move --auto-mirror first --yes", "pass 10s")
		w.kafka.Lie(func(resp kmsg.Response) {
			if r, is := resp.(*kmsg.DescribeShareGroupOffsetsResponse); is {
				r.Groups = nil
			}
		})
		w.script("hawser mirror create jobs --link prod", "pass 60s", "hawser mirror pause jobs --link prod", "pass 5s")
		w.script("kafka write jobs b=2 c=3 d=4", "hawser mirror resume jobs --link prod", "pass 20s")
		w.shows("target batches jobs", "[0 1 2 3]")
	})
}

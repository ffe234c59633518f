package pushplan

import (
	"fmt"
	"testing"

	"github.com/hawserio/hawser/kafka"
)

func TestTopicsThatShareTransactionsGetOneDecision(t *testing.T) {
	topic := func(name string, producers ...kafka.ProducerID) Returning {
		return Returning{Topic: name, Producers: producers}
	}
	list := []Returning{topic("c", 2), topic("b", 1, 2), topic("a", 1), topic("other", 3), topic("plain")}
	list[2].Refused = true
	if got := fmt.Sprint(RefuseTogether(list, false)); got != "map[b:a c:a]" {
		t.Errorf("these wait: %s", got)
	}
	if got := RefuseTogether(list, true); len(got) != 4 {
		t.Errorf("with a bootstrap address, these wait: %s", got)
	}
	dropping := Returning{Topic: "d", Producers: []kafka.ProducerID{1}, Drops: true}
	list[2].Refused = false
	if dropping.Tears(list, nil).Reason == "" || dropping.Tears(list[:1], list[3:]).Reason != "" || dropping.Tears(list[:1], list[1:]).Reason == "" ||
		list[1].Tears(list, nil).Reason != "" || list[1].Tears([]Returning{dropping}, nil).Reason == "" {
		t.Error("only a topic with a common producer and another method tears transactions")
	}
}

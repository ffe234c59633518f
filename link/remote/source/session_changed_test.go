package source

import (
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/fetcher"
)

// The broker sometimes has no room for the session, and sometimes drops it.
func TestNamingTheChangedPartitionsGivesTheSameRequests(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	wanted := make([]fetcher.Want, 5)
	for i := range wanted {
		wanted[i].TopicPartition = kafka.TopicPartition{Topic: "t", Partition: int32(i)}
	}
	var told, comparing session
	for n := range 2000 {
		i := random.IntN(len(wanted))
		wanted[i].Offset = kafka.Offset(random.IntN(2))
		var ask fetcher.Ask
		if random.IntN(4) > 0 {
			ask.Changed = []int{i}
		}
		got, want := told.request(told.inTurn(wanted), ask), comparing.request(comparing.inTurn(wanted), fetcher.Ask{})
		if !reflect.DeepEqual(got, want) {
			t.Fatalf("request %d is %+v, want %+v", n, got, want)
		}
		fate := random.Int32N(15)
		for _, s := range []*session{&told, &comparing} {
			s.served = wanted[i].TopicPartition
			s.took(&kmsg.FetchResponse{SessionID: min(fate, 1)})
			if fate == 1 {
				s.reset()
			}
		}
	}
}

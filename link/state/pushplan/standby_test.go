package pushplan

import (
	"fmt"
	"testing"
	"time"

	"github.com/hawserio/hawser/link/state/configplan"
)

func TestAStandbyRemovesOnlyWhatBothClustersWould(t *testing.T) {
	type configs = map[string]string
	there := configs{configplan.CleanupPolicy: "delete", configplan.RetentionMs: "100", configplan.RetentionBytes: "-1"}
	for want, own := range map[string]configs{
		"map[]":                 {configplan.RetentionMs: "50", configplan.RetentionBytes: "9"},
		"map[retention.ms:200]": {configplan.RetentionMs: "200"},
		"map[retention.ms:-1]":  {configplan.CleanupPolicy: "compact"},
	} {
		if got := fmt.Sprint(StandbyConfigs(there, own, false)); got != want {
			t.Errorf("with %v: got %s, want %s", own, got, want)
		}
	}
}

func TestPurgesDeleteNoRecordsOfUsers(t *testing.T) {
	there := Target{Configs: map[string]string{configplan.RetentionMs: "-1"}}
	kept, empty := []Survey{{Start: 1e6, Target: Bounds{End: 5}}}, []Survey{{Start: 1e6, Target: Bounds{Start: 5, End: 5}}}
	got := fmt.Sprint(Purges("a-repartition", there, nil, kept), Purges("orders", there, nil, kept), Purges("orders", there, nil, empty),
		Purges("a-repartition", there, map[string]string{configplan.RetentionMs: "5"}, kept))
	if got != "true false true false" {
		t.Error(got)
	}
}

func TestTheOutlookOfAFailback(t *testing.T) {
	predict := func(perSecond int64, hasAgent bool) Outlook {
		return PredictFailback(map[string][]Backlog{"t": {{Bytes: 1, Holes: perSecond * 3600}}}, time.Hour, 50*time.Millisecond, hasAgent)
	}
	if o := predict(5, false); o.Least.Round(time.Second) != time.Hour {
		t.Errorf("a copy that is twice as fast as the producers: %+v", o)
	}
	if o := predict(20, false); o.Least != TimeUnknown || !o.AgentHelps || len(predict(20, true).TooBusy) > 0 {
		t.Errorf("a copy that is slower: %+v", o)
	}
}

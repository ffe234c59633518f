package apps

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
)

const now, recently, earlier = 1_000_000, 990_000, 1

func wrote(id string, refusal kafka.ErrorCode, atMs int64) Sighting {
	return Sighting{Act{Client: Client{ID: id, Host: "h"}, Writes: true, Refusal: refusal}, "t", atMs}
}

func TestLocate(t *testing.T) {
	here, there := []Group{{Name: "g"}}, []string{"g"}
	denied := kafka.TopicAuthorizationFailed
	for name, c := range map[string]struct {
		Facts
		want string
	}{
		"forgotten":             {Facts{OnSource: there, Before: there, SourceSinceMs: recently}, "g LEFT_BEHIND"},
		"its old session lasts": {Facts{Groups: here, OnSource: there, SourceSinceMs: recently}, "g ARRIVED"},
		"on both clusters":      {Facts{Groups: here, OnSource: there, SourceSinceMs: earlier}, "g LEFT_BEHIND"},
		"works in batches":      {Facts{Arrived: there}, "g ARRIVED"},
		"came and went back":    {Facts{Arrived: there, OnSource: there, SourceSinceMs: recently}, "g LEFT_BEHIND"},
		"gone":                  {Facts{Before: there, Unwritten: []string{"t"}}, "g MISSING, t MISSING"},
		"partly refused":        {Facts{Sightings: []Sighting{wrote("p", 0, now), wrote("p", denied, recently)}}, "p REFUSED, p ARRIVED"},
		"refused, then ended":   {Facts{Sightings: []Sighting{wrote("p", denied, earlier)}}, "p REFUSED"},
		"corrected":             {Facts{Sightings: []Sighting{wrote("p", 0, now), wrote("p", denied, earlier)}}, "p ARRIVED"},
		"returned":              {Facts{Returned: true, OnSource: there, SourceSinceMs: now, Sightings: []Sighting{wrote("p", 0, now)}}, "g ARRIVED"},
		"the source is silent":  {Facts{Returned: true, Before: there}, ""},
		"not returned":          {Facts{Returned: true, Groups: here, Sightings: []Sighting{wrote("p", kafka.InvalidRequest, now)}}, "g LEFT_BEHIND, p LEFT_BEHIND"},
	} {
		c.NowMs = now
		var got []string
		for _, a := range Locate(c.Facts).Data {
			got = append(got, a.Name+" "+a.Place)
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestPlanReturn(t *testing.T) {
	guest := func(id, transactional string, software Software) Sighting {
		return Sighting{Act: Act{Client: Client{ID: id, Host: "h", Software: software, Link: kafka.TopicID{1}}, Writes: true, TransactionalID: transactional}}
	}
	got := PlanReturn(Facts{Groups: []Group{{"stays", false}, {"moves", true}}, Sightings: []Sighting{
		wrote("direct", 0, now),
		guest("java", "", Software{"apache-kafka-java", "2.4.0"}),
		guest("java", "pay", Software{"apache-kafka-java", "4.1.0"}),
		guest("node", "", Software{"confluent-kafka-javascript", "2.1.0-librdkafka-2.11.1"}),
		guest("old", "", Software{"confluent-kafka-python", "2.3.0-rdkafka-2.3.0"}),
		guest("older", "", Software{"librdkafka", "2.0.2"}),
	}})
	if fmt.Sprint(got) != "{4 [stays] [direct at h] [pay] [old at h]}" {
		t.Errorf("%+v", got)
	}
}

func TestStreamsAtRisk(t *testing.T) {
	groups := []string{"bank", "bank-eu", "plain"}
	topics := []string{"bank-eu-daily-sums-changelog", "plain-input", "other-store-changelog"}
	if got := StreamsAtRisk(time.Minute, groups, topics); fmt.Sprint(got) != "[bank-eu the owner of other-store-changelog]" || StreamsAtRisk(time.Second, groups, topics) != nil {
		t.Errorf("%q", got)
	}
}

func TestChangelogOwners(t *testing.T) {
	topics := []string{"changelog__bank-eu--in--default", "changelog.other", "changelogs", "bank-sums-changelog"}
	if got := ChangelogOwners([]string{"bank", "bank-eu"}, topics); fmt.Sprint(got) != "[bank bank-eu the owner of changelog.other]" {
		t.Errorf("%q", got)
	}
}

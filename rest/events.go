package rest

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/rest/api"
)

// eventsMost is the maximum number of events in one response.
const eventsMost = 1000

// listEvents lists recent events (hawser only). The console shows them.
func listEvents(c *call) error {
	after, err := c.queryNumber("after", 0)
	if err != nil {
		return err
	}
	limit, err := c.queryNumber("limit", 100)
	if err != nil {
		return err
	}
	partitions, err := c.queryBool("partitions", true)
	if err != nil {
		return err
	}
	var out []api.Event
	missing := ""
	if c.Timeline != nil {
		most, link := int(min(max(limit, 1), eventsMost)), c.r.URL.Query().Get("link_name")
		search := EventSearch{After: after, Limit: most, Wide: !partitions}
		seesAll := c.allowed(Alter, Resource{Type: "CLUSTER"}) || c.describesAll()
		if link != "" || !seesAll {
			search.Limit = eventsMost
		}
		events, err := c.Timeline.Events(c.r.Context(), search)
		if missing, err = incomplete(err); err != nil {
			return err
		}
		reader := c.readerOfMoves()
		for _, e := range events {
			e, isShown := reader.event(e)
			if isShown && !seesAll {
				e, isShown = c.withoutHiddenNames(e)
			}
			if isShown && !c.hidesEvent(e) && (link == "" || e.Link == link) {
				out = append(out, eventJSON(e))
			}
		}
		out = out[max(len(out)-most, 0):]
	}
	return listPart(c, api.KindEventList, c.self("events"), out, missing)
}

// An event has its topic in a field, but other topics and groups only in its text. These lists say which texts can have such names.
var (
	// namelessEvents have no topic, and name none. Any other event without a topic is hidden, so that a new kind of event leaks nothing.
	namelessEvents = []string{"broker_ready", "broker_stopping", "certificate_expires", "metadata_read_only", "clients_moved", "writes_held",
		"link_created", "link_deleted", "link_configs_changed", "link_state_changed", "link_switched"}
	eventsOfGroups = []string{"offsets_replaced", "offsets_skipped"}
	// eventsWithReasons end with a colon and an error, which can name anything.
	eventsWithReasons = []string{"task_state_changed", "push_stage_changed", "mirror_state_changed"}
)

// withoutHiddenNames returns an event for a caller who may describe only some topics and groups.
func (c *call) withoutHiddenNames(e event.Entry) (_ event.Entry, isShown bool) {
	hasReason := slices.Contains(eventsWithReasons, e.Name)
	if change, _, isCut := strings.Cut(e.Text, ": "); isCut && hasReason {
		e.Text = change + ". The details need DESCRIBE on all topics and groups."
	}
	if e.Topic == "" {
		return e, hasReason || slices.Contains(namelessEvents, e.Name)
	}
	return e, !slices.Contains(eventsOfGroups, e.Name) && c.allowed(Describe, topicResource(e.Topic))
}

func eventJSON(e event.Entry) api.Event {
	return api.Event{Sequence: e.Seq, TimeMs: e.At.UnixMilli(), Name: e.Name, Level: e.Level, Text: e.Text, LinkName: e.Link,
		TopicName: e.Topic, PartitionID: e.Partition, BrokerID: e.Broker}
}

// queryNumber reads a number of 0 or more from the query. If it is missing, the result is otherwise.
func (c *call) queryNumber(name string, otherwise int64) (int64, error) {
	query := c.r.URL.Query()
	if !query.Has(name) {
		return otherwise, nil
	}
	text := query.Get(name)
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < 0 {
		return 0, &failure{status: http.StatusBadRequest, code: 400, text: "The query parameter " + name + " must be a whole number of 0 or more, not " +
			"'" + text + "'."}
	}
	return n, nil
}

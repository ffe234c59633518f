package rest

import (
	"net/http"
	"strconv"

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
		if link != "" {
			search.Limit = eventsMost
		}
		events, err := c.Timeline.Events(c.r.Context(), search)
		if missing, err = incomplete(err); err != nil {
			return err
		}
		reader := c.readerOfMoves()
		for _, e := range events {
			e, isShown := reader.event(e)
			if isShown && (link == "" || e.Link == link) {
				out = append(out, eventJSON(e))
			}
		}
		out = out[max(len(out)-most, 0):]
	}
	return listPart(c, api.KindEventList, c.self("events"), out, missing)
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

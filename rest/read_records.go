package rest

import (
	"encoding/base64"
	"net/http"
	"strings"
	"unicode/utf8"

	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/schema"
)

const (
	// readMost is the maximum number of records in one response.
	readMost = 100
	// dataShown is how much of a key, a value or all headers together is returned, in bytes. A record can be much larger than a page needs.
	dataShown = 64 << 10
	// headersShown is how many headers of a record are returned.
	headersShown = 20
	// headerShown is how much of a header's name is returned, and of its value after dataShown is used up, in bytes.
	headerShown = 1 << 10
)

// RecordSearch selects records of a partition.
type RecordSearch struct {
	Topic     string
	Partition int32
	From      int64  // lowest offset; one below the log start means the log start
	Since     *int64 // Unix ms; start at the first record that is not older, instead of From
	Key       []byte // nil: all records
	Contains  string // text in the value or in its decoded form; empty: all records
	Limit     int
	Before    *int64 `json:",omitempty"` // offset at which the search ends, exclusive; nil: the end of the partition
}

// RecordsRead is the result of a search and says where it ended. Next can be below End, the end of the readable records, exclusive: a search
// reads a limited amount of data.
type RecordsRead struct {
	Records   []api.Record
	Next, End int64
}

// readRecords shows records of a partition.
func readRecords(c *call) error {
	if c.Records == nil {
		return notFound("This port does not serve records. Use a Kafka client.")
	}
	p, err := c.partition()
	if err != nil {
		return err
	}
	search := RecordSearch{Topic: c.r.PathValue("topic_name"), Partition: p.ID}
	query := c.r.URL.Query()
	if search.From, err = c.queryNumber("offset", 0); err != nil {
		return err
	}
	if query.Has("timestamp") {
		if query.Has("offset") {
			return badRequest("The query parameters offset and timestamp cannot be used together. Remove one of them.")
		}
		since, err := c.queryNumber("timestamp", 0)
		if err != nil {
			return err
		}
		search.Since = &since
	}
	if query.Has("before_offset") {
		before, err := c.queryNumber("before_offset", 0)
		if err != nil {
			return err
		}
		search.Before = &before
	}
	if query.Has("key") {
		search.Key = []byte(query.Get("key"))
	}
	search.Contains = query.Get("value_contains")
	limit, err := c.queryNumber("limit", 50)
	if err != nil {
		return err
	}
	search.Limit = int(min(max(limit, 1), readMost))
	read, err := c.Records.Read(c.r.Context(), search)
	if err != nil {
		return err
	}
	if read.Records == nil {
		read.Records = []api.Record{}
	}
	self := c.self("topics", escape(search.Topic), "partitions", itoa(p.ID), "records")
	return c.json(http.StatusOK, api.RecordList{Kind: api.KindRecordList, Metadata: api.ListMetadata{Self: self}, Data: read.Records,
		NextOffset: read.Next, EndOffset: read.End})
}

// RecordJSON converts a record for a response. The result does not refer to the bytes of the record.
func RecordJSON(r batch.Record) api.Record {
	out := api.Record{Offset: int64(r.Offset), TimestampMs: r.Timestamp, Headers: []api.RecordHeader{}, Key: dataJSON(r.Key, dataShown),
		Value: dataJSON(r.Value, dataShown)}
	room := dataShown
	for _, h := range r.Headers[:min(len(r.Headers), headersShown)] {
		name := strings.ToValidUTF8(string(h.Key[:min(len(h.Key), headerShown)]), "?")
		out.Headers = append(out.Headers, api.RecordHeader{Name: name, Value: dataJSON(h.Value, max(room, headerShown))})
		room -= len(h.Value)
	}
	return out
}

// AddDecoded adds to a key or value what schema.Decoder has returned for it.
func AddDecoded(to *api.RecordData, decoded *schema.Decoded, err error) {
	if err != nil {
		to.DecodeError = err.Error()
	} else if decoded != nil {
		to.Decoded = &api.DecodedData{SchemaID: decoded.ID, SchemaGUID: decoded.GUID, SchemaType: decoded.Type, TypeName: decoded.Name,
			Truncated: len(decoded.JSON) > dataShown,
			JSON:      strings.ToValidUTF8(string(decoded.JSON[:min(len(decoded.JSON), dataShown)]), "")}
	}
}

// dataJSON converts a key or value. The result does not refer to raw.
func dataJSON(raw []byte, most int) *api.RecordData {
	if raw == nil {
		return nil
	}
	out, shown := &api.RecordData{Type: api.DataString, Size: int64(len(raw))}, raw
	if len(raw) > most {
		shown = raw[:most]
		for range utf8.UTFMax - 1 { // do not split a character
			if utf8.RuneStart(raw[len(shown)]) {
				break
			}
			shown = shown[:len(shown)-1]
		}
	}
	if utf8.Valid(shown) {
		out.Data = string(shown)
	} else {
		out.Type, out.Data = api.DataBinary, base64.StdEncoding.EncodeToString(shown)
	}
	return out
}

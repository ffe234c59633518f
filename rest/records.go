package rest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/rest/api"
)

const (
	// recordMax limits the size of one record in a request as JSON, in bytes. The number of records is not limited.
	recordMax = 8 << 20
	// recordsAhead is how many records can wait for the sync while more are read.
	recordsAhead = 256
	// recordsIdle is how long a request can be open without a new record.
	recordsIdle = 5 * time.Minute
)

// Records appends records to topics.
type Records interface {
	// Append writes a record with the same rules as for producers. Records of one caller keep their order in a partition.
	Append(ctx context.Context, topic string, r Record) (Appended, error)
	// Read returns the records of a partition that match, in order, up to the high watermark.
	Read(ctx context.Context, search RecordSearch) (RecordsRead, error)
}

// Record is one record to append.
type Record struct {
	Partition  *int32 // nil: by the key, otherwise any
	Key, Value []byte // nil is null
	Headers    []api.ProduceHeader
	Timestamp  time.Time
}

// Appended is a record on its way into a partition.
type Appended struct {
	Partition int32
	// Stored returns when the record is stored.
	Stored func(ctx context.Context) (Stored, error)
}

// Stored says where a record is.
type Stored struct {
	Offset    int64
	Timestamp time.Time
}

// outcome is the result of one record. It is complete when wait has returned.
type outcome struct {
	api.ProduceResponse
	wait func(context.Context) (Stored, error)
}

// produceRecords appends the records of a body that can be endless, and sends the result of each while it reads more.
func produceRecords(c *call) error {
	if c.Records == nil {
		return notFound("This port does not accept records. Use a Kafka client.")
	}
	if err := checkContentType(c.r); err != nil {
		return err
	}
	topic := c.r.PathValue("topic_name")
	if _, err := c.Topics.Topic(c.r.Context(), topic); err != nil {
		return err
	}
	body := &recordBody{body: c.r.Body, connection: http.NewResponseController(c.w)}
	decoder := json.NewDecoder(body)
	first, err := body.next(decoder)
	if errors.Is(err, io.EOF) {
		return badRequest("The request has no body. Send one JSON object for each record, as described in /openapi.yaml.")
	}
	if err != nil {
		return badRecord(err)
	}
	_ = body.connection.EnableFullDuplex() // HTTP/2 always has it
	results, done := make(chan outcome, recordsAhead), make(chan struct{})
	go func() {
		defer close(done)
		c.answerRecords(results)
	}()
	for rq := first; err == nil; rq, err = body.next(decoder) {
		results <- c.appendRecord(topic, rq)
	}
	if !errors.Is(err, io.EOF) {
		f := failureOf(badRecord(err), aboutTopic)
		results <- outcome{ProduceResponse: api.ProduceResponse{ErrorCode: f.code, Message: f.text}}
	}
	close(results)
	<-done
	return nil
}

func badRecord(err error) error {
	if errors.Is(err, errRecordLong) {
		return &failure{status: 413, code: 413, text: fmt.Sprintf("A record is longer than %d bytes of JSON. Use a Kafka client for larger records.", recordMax)}
	}
	return badJSON(err)
}

// answerRecords writes one line of JSON for each record, in order.
func (c *call) answerRecords(results <-chan outcome) {
	c.w.Header().Set("Content-Type", "application/json")
	c.w.Header().Set("Cache-Control", "no-store")
	c.w.Header().Set("X-Content-Type-Options", "nosniff")
	for r := range results {
		if r.wait != nil {
			if at, err := r.wait(c.r.Context()); err != nil {
				r.ProduceResponse = failedRecord(err)
			} else {
				stamp := at.Timestamp.UTC()
				r.Offset, r.Timestamp = &at.Offset, &stamp
			}
		}
		if r.Offset != nil {
			c.audited.noteOffset(event.AuditedOffset{Topic: r.TopicName, Partition: *r.PartitionID, New: r.Offset})
		} else {
			c.audited.failed = r.Message
		}
		line, err := json.Marshal(r.ProduceResponse)
		if err != nil { // a time that JSON cannot represent
			line = []byte(`{"error_code":500,"message":"The record is stored, but its result cannot be written as JSON."}`)
		}
		_, _ = c.w.Write(append(line, '\n')) // the client has closed the connection; its records stay
		if len(results) == 0 {
			_ = http.NewResponseController(c.w).Flush()
		}
	}
}

func (c *call) appendRecord(topic string, rq api.ProduceRequest) outcome {
	// A request can stay open for longer than its ACL exists.
	if err := c.allow(Write, topicResource(topic)); err != nil {
		return outcome{ProduceResponse: failedRecord(err)}
	}
	r := Record{Partition: rq.PartitionID, Headers: rq.Headers, Timestamp: time.Now()}
	if rq.Timestamp != nil {
		r.Timestamp = *rq.Timestamp
	}
	var key, value *api.ProduceResponseData
	var err error
	if r.Key, key, err = bytesOf("key", rq.Key); err == nil {
		r.Value, value, err = bytesOf("value", rq.Value)
	}
	if err != nil {
		return outcome{ProduceResponse: failedRecord(err)}
	}
	at, err := c.Records.Append(c.r.Context(), topic, r)
	if err != nil {
		return outcome{ProduceResponse: failedRecord(err)}
	}
	return outcome{wait: at.Stored, ProduceResponse: api.ProduceResponse{
		ErrorCode: http.StatusOK, ClusterID: c.Cluster.ID(), TopicName: topic, PartitionID: &at.Partition, Key: key, Value: value,
	}}
}

func failedRecord(err error) api.ProduceResponse {
	f := failureOf(err, aboutTopic)
	return api.ProduceResponse{ErrorCode: f.code, Message: f.text}
}

// bytesOf converts a key or value to bytes.
func bytesOf(what string, d *api.ProduceData) ([]byte, *api.ProduceResponseData, error) {
	if d == nil || len(d.Data) == 0 || string(d.Data) == "null" {
		return nil, nil, nil
	}
	var out []byte
	var err error
	kind := strings.ToUpper(d.Type)
	switch kind {
	case api.DataBinary:
		err = json.Unmarshal(d.Data, &out)
	case api.DataString:
		var text string
		err = json.Unmarshal(d.Data, &text)
		out = []byte(text)
	case api.DataJSON:
		var compact bytes.Buffer
		err = json.Compact(&compact, d.Data)
		out = compact.Bytes()
	default:
		return nil, nil, badRequest("The type of the %s is '%s'. It must be BINARY, STRING or JSON: hawser does not encode records with a schema.", what, d.Type)
	}
	if err != nil {
		return nil, nil, badRequest("The data of the %s does not match its type %s: %v.", what, kind, err)
	}
	return out, &api.ProduceResponseData{Size: len(out), Type: kind}, nil
}

var errRecordLong = errors.New("the record is too long")

// recordBody limits the size of each record in a body that can have any number of them.
type recordBody struct {
	body       io.Reader
	connection *http.ResponseController
	left       int
}

// next decodes the next record.
func (b *recordBody) next(decoder *json.Decoder) (rq api.ProduceRequest, err error) {
	b.left = recordMax
	_ = b.connection.SetReadDeadline(time.Now().Add(recordsIdle)) // not every connection supports deadlines
	err = decoder.Decode(&rq)
	return rq, err
}

// Read implements io.Reader.
func (b *recordBody) Read(p []byte) (int, error) {
	if b.left <= 0 {
		return 0, errRecordLong
	}
	n, err := b.body.Read(p[:min(len(p), b.left)])
	b.left -= n
	return n, err
}

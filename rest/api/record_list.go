package api

// KindRecordList is the kind of a response with records.
const KindRecordList = "HawserRecordList"

// RecordList is the response of GET …/partitions/{id}/records.
type RecordList struct {
	Kind       string       `json:"kind"`
	Metadata   ListMetadata `json:"metadata"`
	Data       []Record     `json:"data"`
	NextOffset int64        `json:"next_offset"` // where the next request continues
	EndOffset  int64        `json:"end_offset"`  // end of the readable records, exclusive
}

// Record is a record of a partition. A null key or value is nil.
type Record struct {
	Offset      int64          `json:"offset"`
	TimestampMs int64          `json:"timestamp_ms"`
	Headers     []RecordHeader `json:"headers"`
	Key         *RecordData    `json:"key"`
	Value       *RecordData    `json:"value"`
	Aborted     bool           `json:"aborted,omitempty"` // with its transaction, so consumers with read_committed skip it
}

// RecordHeader is a header of a record.
type RecordHeader struct {
	Name  string      `json:"name"`
	Value *RecordData `json:"value"`
}

// RecordData has the first bytes of a key or value, and the size of all of it. Type is DataString, or DataBinary if the bytes are
// not valid UTF-8.
type RecordData struct {
	Type string `json:"type"`
	Data string `json:"data"`
	Size int64  `json:"size"`
	// With a schema registry, one of these is set if the data begins with the ID of a schema.
	Decoded     *DecodedData `json:"decoded,omitempty"`
	DecodeError string       `json:"decode_error,omitempty"`
}

// DecodedData is a key or value as JSON text. If it is Truncated, the text is only the beginning.
type DecodedData struct {
	SchemaID   int    `json:"schema_id"`   // 0 if the record has a GUID instead
	SchemaType string `json:"schema_type"` // AVRO, PROTOBUF or JSON
	JSON       string `json:"json"`
	Truncated  bool   `json:"truncated,omitempty"`
	SchemaGUID string `json:"schema_guid,omitempty"`
	TypeName   string `json:"type_name,omitempty"` // of the Avro record or Protobuf message
}

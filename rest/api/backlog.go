package api

// Backlog is what mirror topics still have to copy. Its figures are estimates from the records that they have.
type Backlog struct {
	Bytes          int64  `json:"bytes"`
	BytesPerSecond int64  `json:"bytes_per_second"`
	LeftMs         *int64 `json:"left_ms"` // nil unless the copy is faster than the producers
}

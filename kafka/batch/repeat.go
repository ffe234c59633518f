package batch

// repeatedMax limits the decompressed size of a batch whose last record is repeated.
const repeatedMax = 64 << 20

// RepeatLast returns a batch with a copy of the last record, to end the gap of a table. Some readers of a table wait for a record at its last
// offset, and the copy changes no key. The result is nil after a transaction, because those readers are used to markers. It is also nil if
// the record cannot be decoded or has no key, which a compacted topic refuses.
func (b Batch) RepeatLast(spec Spec) (Batch, error) {
	if b.IsControl() || b.IsTransactional() {
		return nil, nil
	}
	var last Record
	for record, err := range b.Records(repeatedMax) {
		if err != nil {
			return nil, nil // such a batch must not keep its topic closed
		}
		last = record
	}
	if last.Key == nil {
		return nil, nil
	}
	last.Offset = spec.BaseOffset
	spec.Codec, spec.BaseSequence, spec.LogAppendTime = b.Codec(), -1, b.IsLogAppendTime()
	return Build(spec, []Record{last})
}

package meta

import (
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"

	"github.com/hawserio/hawser/kafka"
)

// storedStop is the stored form of a StopPoint. With 10,000 partitions and 64 fingerprints for each, it is a fifth of the size of plain
// JSON, which would be 30 MB.
type storedStop struct {
	stopFields
	LastBatches string `json:"last_batches,omitempty"`
}

// stopFields is StopPoint without its methods.
type stopFields StopPoint

// MarshalJSON packs the fingerprints.
func (s StopPoint) MarshalJSON() ([]byte, error) {
	packed := storedStop{stopFields: stopFields(s), LastBatches: packFingerprints(s.LastBatches)}
	packed.stopFields.LastBatches = nil
	return json.Marshal(packed)
}

// UnmarshalJSON unpacks the fingerprints.
func (s *StopPoint) UnmarshalJSON(data []byte) error {
	var packed storedStop
	if err := unmarshal(data, &packed); err != nil {
		return err
	}
	fingerprints, err := unpackFingerprints(packed.LastBatches)
	if err != nil {
		return err
	}
	*s = StopPoint(packed.stopFields)
	s.LastBatches = fingerprints
	return nil
}

// packFingerprints writes each fingerprint as the differences from the previous one (zigzag varints) and its CRC (4 bytes, big endian), all in
// base64.
func packFingerprints(fingerprints []Fingerprint) string {
	if len(fingerprints) == 0 {
		return ""
	}
	raw := make([]byte, 0, 8*len(fingerprints))
	var last Fingerprint
	for _, m := range fingerprints {
		raw = binary.AppendVarint(raw, int64(m.Base-last.Base))
		raw = binary.AppendVarint(raw, int64(m.Epoch-last.Epoch))
		raw = binary.BigEndian.AppendUint32(raw, m.CRC)
		last = m
	}
	return base64.RawStdEncoding.EncodeToString(raw)
}

var errFingerprints = errors.New("last batches of a stop point are damaged")

func unpackFingerprints(text string) ([]Fingerprint, error) {
	raw, err := base64.RawStdEncoding.DecodeString(text)
	if err != nil {
		return nil, errFingerprints
	}
	var fingerprints []Fingerprint
	var last Fingerprint
	for len(raw) > 0 {
		base, n := binary.Varint(raw)
		if n <= 0 {
			return nil, errFingerprints
		}
		epoch, k := binary.Varint(raw[n:])
		if k <= 0 || len(raw) < n+k+4 {
			return nil, errFingerprints
		}
		last.Base += kafka.Offset(base)
		last.Epoch += kafka.LeaderEpoch(epoch)
		last.CRC = binary.BigEndian.Uint32(raw[n+k:])
		raw = raw[n+k+4:]
		fingerprints = append(fingerprints, last)
	}
	return fingerprints, nil
}

// trimFingerprints keeps at most the newest n fingerprints of each stop point.
func (p *Partitions) trimFingerprints(n int) {
	for i := range p.List {
		if s := p.List[i].Stop; s != nil && len(s.LastBatches) > n {
			s.LastBatches = s.LastBatches[len(s.LastBatches)-n:]
		}
	}
}

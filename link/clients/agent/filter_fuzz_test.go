package agent

import (
	"bytes"
	"encoding/binary"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func FuzzOnlyReadsPass(f *testing.F) {
	for _, key := range []kmsg.Key{kmsg.Metadata, kmsg.Fetch, kmsg.ListOffsets, kmsg.Produce} {
		rq := key.Request()
		rq.SetVersion(rq.MaxVersion())
		f.Add(bytes.Repeat(kmsg.NewRequestFormatter().AppendRequest(nil, rq, 1), 2))
	}
	f.Fuzz(func(t *testing.T, sent []byte) {
		var passed bytes.Buffer
		if err := pass(t.Context(), &passed, bytes.NewReader(sent), nil); !bytes.HasPrefix(sent, passed.Bytes()) {
			t.Fatalf("the requests were changed: %v", err)
		}
		for rest := passed.Bytes(); len(rest) >= 6; rest = rest[min(len(rest), 4+int(binary.BigEndian.Uint32(rest))):] {
			if key := kmsg.Key(binary.BigEndian.Uint16(rest[4:])); !slices.Contains(reads, key) {
				t.Errorf("API key %d has passed", key)
			}
		}
	})
}

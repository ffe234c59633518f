package handler

import (
	"bytes"
	"testing"

	"github.com/hawserio/hawser/commitlog"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/store"
)

type bytesFile struct {
	store.File
	data []byte
}

func (f bytesFile) ReadAt(p []byte, at int64) (int, error) { return copy(p, f.data[at:]), nil }

func TestEpochsAreHiddenWhereverAReadEnds(t *testing.T) {
	const before = 7
	stored, want := make([]byte, before), []byte{}
	for _, size := range []int{1, 300, 20} {
		b, err := batch.Build(batch.Spec{}, []batch.Record{{Value: make([]byte, size)}})
		if err != nil {
			t.Fatal(err)
		}
		b.SetLeaderEpoch(4100)
		stored = append(stored, b...)
		b.SetLeaderEpoch(kafka.NoEpoch)
		want = append(want, b...)
	}
	for chunk := 1; chunk <= len(want); chunk++ {
		slice := withoutEpochs(commitlog.Slice{File: bytesFile{data: stored}, Position: before, Length: int64(len(want))})
		got := make([]byte, len(want))
		for at := 0; at < len(got); at += chunk {
			if err := readSlice(slice, got[at:min(at+chunk, len(got))], int64(at)); err != nil {
				t.Fatal(err)
			}
		}
		if !bytes.Equal(got, want) {
			t.Fatalf("reads of %d bytes give %x", chunk, got)
		}
	}
}

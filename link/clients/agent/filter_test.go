package agent

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/link/remote/protocol"
)

func framed(rq kmsg.Request, version int16) []byte {
	rq.SetVersion(version)
	return kmsg.NewRequestFormatter(kmsg.FormatterClientID("test")).AppendRequest(nil, rq, 1)
}

func TestOnlyRequestsOfLinksPass(t *testing.T) {
	topics := []kmsg.MetadataRequestTopic{{Topic: kmsg.StringPtr("new")}}
	replica := kmsg.NewPtrFetchRequest()
	replica.ReplicaID, replica.ReplicaState.ID = 2, 2
	first := framed(kmsg.NewPtrFetchRequest(), 12)
	for name, c := range map[string]struct {
		frame           []byte
		passes, written bool // without and with the flag
	}{
		"fetch":     {framed(kmsg.NewPtrFetchRequest(), 16), true, true},
		"versions":  {framed(kmsg.NewPtrApiVersionsRequest(), 0), true, true},
		"offsets":   {framed(kmsg.NewPtrListOffsetsRequest(), 7), true, true},
		"metadata":  {framed(&kmsg.MetadataRequest{Topics: topics}, 12), true, true},
		"produce":   {framed(kmsg.NewPtrProduceRequest(), 9), false, true},
		"ACLs":      {framed(kmsg.NewPtrCreateACLsRequest(), 2), false, true},
		"passwords": {framed(kmsg.NewPtrAlterUserSCRAMCredentialsRequest(), 0), false, false},
		"a token":   {framed(kmsg.NewPtrCreateDelegationTokenRequest(), 2), false, false},
		"its principal": {framed(&kmsg.CreateDelegationTokenRequest{MaxLifetimeMillis: 1,
			Renewers: []kmsg.CreateDelegationTokenRequestRenewer{{PrincipalType: "hawser.probe"}}}, 2), false, true},
		"another login":     {framed(kmsg.NewPtrSASLHandshakeRequest(), 1), false, false},
		"creating metadata": {framed(&kmsg.MetadataRequest{Topics: topics, AllowAutoTopicCreation: true}, 12), false, false},
		"old metadata":      {framed(&kmsg.MetadataRequest{Topics: topics}, 3), false, false},
		"replica":           {framed(replica, 12), false, false},
		"newer replica":     {framed(replica, 16), false, false},
		"unknown version":   {framed(kmsg.NewPtrFetchRequest(), 99), false, false},
		"negative size":     {[]byte{0xff, 0, 0, 0, 0, 2}, false, false},
		"large":             {[]byte{0x7f, 0, 0, 0, 0, 1}, false, false},
	} {
		for allowWrites, passes := range map[bool]bool{false: c.passes, true: c.written} {
			sent, want, end := slices.Concat(first, c.frame, first), first, errRefused
			if passes {
				want, end = sent, io.EOF
			}
			var got bytes.Buffer
			var relay func(context.Context, []byte) error
			if allowWrites {
				relay = func(context.Context, []byte) error { return errors.New("the request is not for the agent") }
			}
			if err := pass(t.Context(), &got, bytes.NewReader(sent), relay); !errors.Is(err, end) || !bytes.Equal(got.Bytes(), want) {
				t.Errorf("%s, with writes %v: %d of %d bytes have passed, %v", name, allowWrites, got.Len(), len(sent), err)
			}
		}
	}
}

func TestOnlyAnAgentThatWritesRelays(t *testing.T) {
	probe := kmsg.NewRequestFormatter(kmsg.FormatterClientID("hawser-relay")).AppendRequest(nil, &kmsg.ApiVersionsRequest{}, 1)
	appends := slices.Clone(probe)
	binary.BigEndian.PutUint16(appends[4:], uint16(protocol.Relay))
	sent := slices.Concat(probe, appends)
	var passed, relayed bytes.Buffer
	if err := pass(t.Context(), &passed, bytes.NewReader(sent), nil); !errors.Is(err, errRefused) || !bytes.Equal(passed.Bytes(), probe) {
		t.Errorf("without writes, %d bytes have passed: %v", passed.Len(), err)
	}
	passed.Reset()
	err := pass(t.Context(), &passed, bytes.NewReader(sent), func(_ context.Context, frame []byte) error {
		_, err := relayed.Write(frame)
		return err
	})
	if !errors.Is(err, io.EOF) || passed.Len() > 0 || !bytes.Equal(relayed.Bytes(), sent) {
		t.Errorf("with writes, %d bytes have passed, and %d were relayed: %v", passed.Len(), relayed.Len(), err)
	}
}

// Otherwise, it would go on writing after a canceled push has lifted its lock.
func TestARelayEndsWithItsConnection(t *testing.T) {
	appends := framed(&kmsg.ApiVersionsRequest{}, 0)
	binary.BigEndian.PutUint16(appends[4:], uint16(protocol.Relay))
	from, hawser := io.Pipe()
	go hawser.Write(appends)
	err := pass(t.Context(), io.Discard, from, func(ctx context.Context, _ []byte) error {
		if ctx.Err() != nil {
			t.Error("the relay has ended early")
		}
		hawser.Close()
		<-ctx.Done()
		return nil
	})
	if !errors.Is(err, io.EOF) {
		t.Error(err)
	}
}

package cli_test

import (
	"bytes"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/cli"
)

type fullDisk struct{}

func (fullDisk) Write([]byte) (int, error) { return 0, syscall.ENOSPC }

func TestConsumeCommitsOnlyWhatItHasWritten(t *testing.T) {
	_, url := aBroker(t, "")
	if r := piped(t, t.Context(), strings.NewReader("a\nb\nc\n"), "produce", "t", "--url", url); r.code != 0 {
		t.Fatalf("%+v", r)
	}
	one := []string{"consume", "t", "--group", "g", "--from-beginning", "--max-messages", "1", "--url", url}
	if code := cli.Main(t.Context(), one, fullDisk{}, &bytes.Buffer{}, cli.Hooks{}); code != 1 {
		t.Errorf("exit %d with a full disk", code)
	}
	if got := ok(t, url, one...) + ok(t, url, one...); got != "a\nb\n" {
		t.Errorf("the group continues with %q", got)
	}
}

// The last stable offset is directly after an aborted record, so the consumer gets neither the record nor its marker.
func TestConsumeEndsBetweenAnAbortedAndAnOpenTransaction(t *testing.T) {
	b, url := aBroker(t, "")
	if r := piped(t, t.Context(), strings.NewReader("plain\n"), "produce", "t", "--url", url); r.code != 0 {
		t.Fatalf("%+v", r)
	}
	begin := func(id string) *kgo.Client {
		c, err := kgo.NewClient(kgo.SeedBrokers(b.KafkaAddress()), kgo.DefaultProduceTopic("t"), kgo.TransactionalID(id))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)
		if err := c.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		if err := c.ProduceSync(t.Context(), kgo.StringRecord(id)).FirstErr(); err != nil {
			t.Fatal(err)
		}
		return c
	}
	aborted := begin("aborted")
	begin("open")
	if err := aborted.EndTransaction(t.Context(), kgo.TryAbort); err != nil {
		t.Fatal(err)
	}
	begin("aborted") // can start only after the marker is written
	if got := ok(t, url, "consume", "t", "--exit-at-end"); got != "plain\n" {
		t.Errorf("got %q", got)
	}
}

func TestConsumeTakesTheShortFlagForTheBeginning(t *testing.T) {
	for _, flag := range []string{"-b", "--b"} {
		var err bytes.Buffer
		cli.Main(t.Context(), []string{"consume", "t", flag, "--since", "1h"}, &bytes.Buffer{}, &err, cli.Hooks{})
		if !strings.Contains(err.String(), "--since cannot be used together with --offset or --from-beginning") {
			t.Errorf("%s: %s", flag, err.String())
		}
	}
}

func TestDeletingNoOffsetsPrintsAnEmptyList(t *testing.T) {
	_, url := aBroker(t, "")
	ok(t, url, "topic", "create", "other")
	ok(t, url, "group", "reset-offsets", "g", "--topic", "t", "--to-earliest")
	if got := ok(t, url, "group", "delete-offsets", "g", "--topic", "other", "-o", "json"); got != "[]\n" {
		t.Errorf("got %q", got)
	}
}

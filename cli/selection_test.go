package cli_test

import (
	"bytes"
	"context"
	"strings"
	"testing"

	"github.com/hawserio/hawser/cli"
	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/rest"
	"github.com/hawserio/hawser/rest/resttest"
)

// An unset shell variable makes a flag empty. An empty filter would match everything.
func TestAnEmptyFlagDeletesNothing(t *testing.T) {
	url := resttest.New(t, func(d *rest.Deps) { d.ACLs = &heldACLs{} }).Serve(t)
	if code := cli.Main(t.Context(), []string{"user", "add", "alice", "--url", url}, &bytes.Buffer{}, &bytes.Buffer{},
		cli.Hooks{In: strings.NewReader("secret\n")}); code != 0 {
		t.Fatalf("user add: exit %d", code)
	}
	for _, args := range []string{
		"acl delete --principal User:a --topic=",
		"acl delete --principal User:a --consumer-group=",
		"acl delete --principal User:a --transactional-id=",
		"acl delete --topic t --principal=",
		"acl delete --topic t --host=",
		"acl delete --topic t --operations=",
		"acl delete --topic t --operations=READ,",
		"acl revoke-role CloudClusterAdmin --principal=",
		"acl revoke-role CloudClusterAdmin --principal User:a --host=",
		"user delete alice --mechanism=",
	} {
		if r := hawser(t, url, strings.Fields(args)...); r.code != 1 || !strings.Contains(r.err, "has an empty value") {
			t.Errorf("%s: %+v", args, r)
		}
	}
	ok(t, url, "acl", "list", "--topic=")
	ok(t, url, "acl", "delete", "--topic", "t", "--operations", "READ,WRITE")
}

func TestKafkaMirrorsStopsOnlyWhatIsNamed(t *testing.T) {
	for _, flag := range []string{"--topics=", "--topic=", "--mirror-topic=orders", "--source-topic=orders", "--pending-stopped-only"} {
		_, url := aCluster(t)
		r := hawser(t, url, "kafka-mirrors", "--failover", "--link", "my-link", flag)
		if active := ok(t, url, "mirror", "list", "--mirror-status", "active"); r.code != 1 || !strings.Contains(active, "clicks") {
			t.Errorf("%s: %+v, active: %s", flag, r, active)
		}
	}
}

// stoppingLinks finishes the promotion of "clicks" just before a command arrives.
type stoppingLinks struct{ *resttest.Links }

func (ls stoppingLinks) Command(ctx context.Context, name string, cmd link.Command) ([]link.Outcome, error) {
	ls.PutMirror(link.MirrorInfo{Link: name, Topic: "clicks", SourceTopic: "clicks", Status: "STOPPED"})
	return ls.Links.Command(ctx, name, cmd)
}

func TestKafkaMirrorsLeavesOutATopicThatStopsMeanwhile(t *testing.T) {
	url := resttest.New(t, func(d *rest.Deps) { d.Links = stoppingLinks{d.Links.(*resttest.Links)} }).Serve(t)
	ok(t, url, "link", "create", "my-link", "--source-cluster", "src-1", "--source-bootstrap-server", "a:9092")
	for _, topic := range []string{"orders", "clicks"} {
		ok(t, url, "mirror", "create", topic, "--link", "my-link")
	}
	const want = "Request for stopping topic orders's mirror was successfully scheduled.\n"
	if got := ok(t, url, "kafka-mirrors", "--failover", "--link", "my-link"); got != want {
		t.Errorf("got %q", got)
	}
	if r := hawser(t, url, "kafka-mirrors", "--failover", "--topics", "clicks"); r.code != 1 {
		t.Errorf("a topic that is named: %+v", r)
	}
}

func TestKafkaMirrorsTakesTopicsFromBothFlags(t *testing.T) {
	_, url := aCluster(t)
	if got := ok(t, url, "kafka-mirrors", "--list", "--topics", "orders", "--topic", "clicks"); got != "clicks\norders\n" {
		t.Errorf("got %q", got)
	}
}

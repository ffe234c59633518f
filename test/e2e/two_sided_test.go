//go:build e2e

package e2e

import (
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/hawserio/hawser/internal/eventually"
)

// tryCreateLink creates the link on this cluster, and returns the status and the response.
func (h *Hawser) tryCreateLink(name, remote string, configs map[string]string) (int, map[string]any) {
	h.t.Helper()
	all := maps.Clone(fastLink)
	all["availability.check.ms"] = "1000"
	if configs["link.mode"] == "SOURCE" {
		all = map[string]string{"availability.check.ms": "1000"}
	}
	maps.Copy(all, configs)
	var list []map[string]string
	for key, value := range all {
		list = append(list, map[string]string{"name": key, "value": value})
	}
	body := map[string]any{"configs": list}
	if remote != "" {
		body["remote_cluster_id"] = remote
	}
	status, answer := h.Call("POST", h.path("/links?link_name=%s", name), body)
	if status == http.StatusCreated {
		h.allowAnonymous(name, configs)
	}
	return status, answer
}

// mustCreateLink creates the link on this cluster, and returns its id.
func (h *Hawser) mustCreateLink(name, remote string, configs map[string]string) string {
	h.t.Helper()
	status, body := h.tryCreateLink(name, remote, configs)
	if status != 201 {
		h.t.Fatalf("side of link %s: %d %v", name, status, body)
	}
	return body["cluster_link_id"].(string)
}

// linkIsRejected expects the command to fail with a status and these words.
func (h *Hawser) linkIsRejected(name, remote string, configs map[string]string, status int, words ...string) {
	h.t.Helper()
	got, body := h.tryCreateLink(name, remote, configs)
	for _, word := range words {
		if text := fmt.Sprint(body["message"]); got != status || !strings.Contains(text, word) {
			h.t.Errorf("side of link %s with %v: %d %s; want %d and %q", name, configs, got, text, status, word)
		}
	}
}

// linkIs waits until fields of the link have these values. A value after "~" need only be contained.
func (h *Hawser) linkIs(name string, want map[string]string) {
	h.t.Helper()
	eventually.Within(h.t, time.Minute, fmt.Sprintf("link %s has %v", name, want), func() (bool, string) {
		_, body := h.Call("GET", h.path("/links/%s", name), nil)
		for field, value := range want {
			got := fmt.Sprint(body[field])
			if part, is := strings.CutPrefix(value, "~"); is && !strings.Contains(got, part) || !is && got != value {
				return false, fmt.Sprint(body)
			}
		}
		return true, ""
	})
}

// TestTwoSided_SourceInitiated lets the source dial: its destination has no address of it.
func TestTwoSided_SourceInitiated(t *testing.T) {
	t.Parallel()
	a, b := StartHawser(t), StartHawser(t)
	source, mirror := byHand(t, a.Kafka), byHand(t, b.Kafka)
	CreateTopic(t, source, "orders", 4, 1, nil)
	for p := range int32(4) {
		write(t, source, "orders", p, 1000, "before")
	}
	out := map[string]string{"link.mode": "SOURCE", "connection.mode": "OUTBOUND", "bootstrap.servers": b.Kafka}
	in := map[string]string{"link.mode": "DESTINATION", "connection.mode": "INBOUND", "consumer.offset.sync.enable": "true", "consumer.offset.group.filters": everyGroup}
	a.linkIsRejected("l", "", out, 400, "the destination cluster does not have a link named l", "INBOUND")
	b.linkIsRejected("l", "", in, 400, "Give that id")
	b.linkIsRejected("l", a.Cluster, map[string]string{"link.mode": "SOURCE", "connection.mode": "INBOUND"}, 400, "OUTBOUND")
	if out, code := b.CLI("link", "create", "l", "--source-cluster", a.Cluster, "--config", "connection.mode=INBOUND", "--dry-run"); code != 0 {
		t.Errorf("link create with --dry-run: %s", out)
	}
	id := b.mustCreateLink("l", a.Cluster, in)
	b.linkIs("l", map[string]string{"link_error": "TIMEOUT_ERROR", "link_error_message": "~has offered no connection"})
	a.linkIsRejected("l", "", map[string]string{"link.mode": "SOURCE", "bootstrap.servers": b.Kafka, "auto.create.mirror.topics.enable": "true"}, 400, "mode SOURCE")
	a.linkIsRejected("l", "", map[string]string{"link.mode": "BIDIRECTIONAL", "bootstrap.servers": b.Kafka}, 400, "link.mode=DESTINATION")
	if got := a.mustCreateLink("l", "", out); got != id {
		t.Errorf("the sides have the ids %s and %s", id, got)
	}
	a.linkIs("l", map[string]string{"link_state": "ACTIVE", "destination_cluster_id": b.Cluster, "remote_link_state": "ACTIVE"})
	b.linkIs("l", map[string]string{"link_state": "ACTIVE", "source_cluster_id": a.Cluster, "remote_link_state": "ACTIVE"})
	b.CreateMirror("l", "orders")
	WaitCaughtUp(t, source, mirror, "orders", 4, time.Minute)
	if status, body := a.Call("POST", a.path("/links/l/mirrors"), map[string]any{"source_topic_name": "orders"}); status != 400 || !strings.Contains(fmt.Sprint(body), "SOURCE") {
		t.Errorf("a mirror on the SOURCE side: %d %v", status, body)
	}
	commitText(t, kadm.NewClient(source), "readers", "orders", 0, 700, "")
	waitCommittedAt(t, kadm.NewClient(mirror), "readers", "orders", 0, 700)

	// Either side is killed: the source dials again.
	for _, side := range []*Hawser{a, b} {
		side.Kill()
		side.Start()
		for p := range int32(4) {
			write(t, source, "orders", p, 500, "after")
		}
		WaitCaughtUp(t, source, mirror, "orders", 4, time.Minute)
	}
	SameAll(t, source, mirror, "orders", 4)
	a.Must("PUT", a.path("/links/l/configs/cluster.link.paused"), map[string]any{"value": "true"})
	b.linkIs("l", map[string]string{"link_state": "UNAVAILABLE"})
	write(t, source, "orders", 0, 10, "more")
	a.Must("PUT", a.path("/links/l/configs/cluster.link.paused"), map[string]any{"value": "false"})
	WaitCaughtUp(t, source, mirror, "orders", 4, time.Minute)
	b.Command("l", "promote", "orders")
	b.WaitStatus("l", "orders", "STOPPED", time.Minute)
}

// Apache Kafka is refused as the other cluster of a link that needs hawser on both sides.
func TestTwoSided_NeedsAHawserOnBothSides(t *testing.T) {
	t.Parallel()
	k := SharedKafka(t)
	h := StartHawser(t)
	for _, mode := range []string{"SOURCE", "BIDIRECTIONAL"} {
		h.linkIsRejected("l", "", map[string]string{"link.mode": mode, "bootstrap.servers": k.Bootstrap()}, 400, "not a hawser cluster", "DESTINATION")
	}
}

// groupFilter is consumer.offset.group.filters for one group and the topic types.
func groupFilter(group string, types ...string) string {
	return fmt.Sprintf(`{"groupFilters":[{"name":"%s","patternType":"LITERAL","filterType":"INCLUDE","topicTypes":["%s"]}]}`, group, strings.Join(types, `","`))
}

// TestTwoSided_Bidirectional has one link with mirrors and group offsets in both directions, and a prefix on each side.
func TestTwoSided_Bidirectional(t *testing.T) {
	t.Parallel()
	a, b := StartHawser(t), StartHawser(t)
	ca, cb := byHand(t, a.Kafka), byHand(t, b.Kafka)
	CreateTopic(t, ca, "east", 2, 1, nil)
	CreateTopic(t, cb, "west", 2, 1, nil)
	for p := range int32(2) {
		write(t, ca, "east", p, 300, "from a")
		write(t, cb, "west", p, 400, "from b")
	}
	both := func(other *Hawser, more map[string]string) map[string]string {
		set := map[string]string{"link.mode": "BIDIRECTIONAL", "bootstrap.servers": other.Kafka}
		maps.Copy(set, more)
		return set
	}
	a.linkIsRejected("l", "", both(b, map[string]string{"cluster.link.prefix": "x.", "consumer.group.prefix.enable": "true"}), 400, "invalid configuration")
	id := a.mustCreateLink("l", "", both(b, map[string]string{"consumer.offset.sync.enable": "true", "consumer.offset.group.filters": groupFilter("back", "REMOTE_MIRROR")}))
	a.linkIs("l", map[string]string{"link_state": "ACTIVE", "remote_link_state": "REMOTE_LINK_NOT_FOUND_ERROR"})
	if got := b.mustCreateLink("l", "", both(a, map[string]string{"cluster.link.prefix": "a.", "consumer.offset.sync.enable": "true",
		"consumer.offset.group.filters": groupFilter("there", "LOCAL_MIRROR")})); got != id {
		t.Errorf("the sides have the ids %s and %s", id, got)
	}
	for _, side := range []*Hawser{a, b} {
		side.linkIs("l", map[string]string{"link_state": "ACTIVE", "remote_link_state": "ACTIVE"})
	}
	a.CreateMirror("l", "west")
	b.Must("POST", b.path("/links/l/mirrors"), map[string]any{"source_topic_name": "east", "mirror_topic_name": "a.east"})
	WaitCaughtUp(t, cb, ca, "west", 2, time.Minute)
	eventually.Within(t, time.Minute, "the prefixed mirror is caught up", func() (bool, string) {
		_, end := Ends(t, cb, "a.east", 1)
		return end == 300, fmt.Sprint(end)
	})

	// Group "there" is consumed on A, "back" on B's mirror of A's topic: each comes over in its own direction only.
	onA, onB := kadm.NewClient(ca), kadm.NewClient(cb)
	commitText(t, onA, "there", "east", 0, 120, "")
	commitText(t, onB, "back", "a.east", 1, 250, "")
	waitCommittedAt(t, onB, "there", "a.east", 0, 120)
	waitCommittedAt(t, onA, "back", "east", 1, 250)
	commitText(t, onB, "back", "a.east", 1, 40, "") // back is back there, too
	waitCommittedAt(t, onA, "back", "east", 1, 40)

	// A group matched in both directions is refused by name, on both sides.
	a.Must("PUT", a.path("/links/l/configs/consumer.offset.group.filters"), map[string]any{"value": groupFilter("there", "REMOTE_MIRROR")})
	for _, side := range []*Hawser{a, b} {
		eventually.Within(t, time.Minute, "the task names the group", func() (bool, string) {
			body := side.Must("GET", side.path("/links/l?include_tasks=true"), nil)
			text := fmt.Sprint(body["tasks"])
			return strings.Contains(text, "group there matches the group filters of the link on both clusters"), text
		})
	}
	commitText(t, onA, "there", "east", 0, 130, "")
	if got := committedAt(t, onB, "there", "a.east", 0).At; got != 120 {
		t.Errorf("the offset of a refused group came over: %d", got)
	}
	a.Must("PUT", a.path("/links/l/configs/consumer.offset.group.filters"), map[string]any{"value": groupFilter("back", "REMOTE_MIRROR")})
	waitCommittedAt(t, onB, "there", "a.east", 0, 130)

	// No topic becomes a mirror of itself.
	if status, body := b.Call("POST", b.path("/links/l/mirrors"), map[string]any{"source_topic_name": "west", "mirror_topic_name": "a.west"}); status != 201 {
		t.Errorf("a mirror of a mirror under another name: %d %v", status, body)
	}
	// Either side deleted leaves the other one in use; both go.
	if status, body := a.Call("DELETE", a.path("/links/l?force=true"), nil); status != 204 {
		t.Fatalf("delete a's side: %d %v", status, body)
	}
	b.linkIs("l", map[string]string{"link_state": "ACTIVE", "remote_link_state": "REMOTE_LINK_NOT_FOUND_ERROR"})
}

// TestTwoSided_BidirectionalInbound has both directions over connections that only one side opens.
func TestTwoSided_BidirectionalInbound(t *testing.T) {
	t.Parallel()
	a, b := StartHawser(t), StartHawser(t)
	ca, cb := byHand(t, a.Kafka), byHand(t, b.Kafka)
	CreateTopic(t, ca, "east", 1, 1, nil)
	CreateTopic(t, cb, "west", 1, 1, nil)
	in := map[string]string{"link.mode": "BIDIRECTIONAL", "connection.mode": "INBOUND", "bootstrap.servers": "not-dialled:1"}
	if status, body := b.Call("POST", b.path("/links?link_name=l"), map[string]any{"remote_cluster_id": a.Cluster, "cluster_link_id": "AAAAAAAAAAAAAAAAAAAAAg", "configs": []map[string]string{
		{"name": "link.mode", "value": "BIDIRECTIONAL"}, {"name": "connection.mode", "value": "INBOUND"}}}); status != 400 || !strings.Contains(fmt.Sprint(body), "Unexpected cluster link id") {
		t.Errorf("an id for the side that gives it: %d %v", status, body)
	}
	b.mustCreateLink("l", a.Cluster, in)
	out, code := a.CLI("link", "create", "l", "--remote-cluster", b.Cluster, "--remote-bootstrap-server", b.Kafka,
		"--config", "availability.check.ms=1000,metadata.max.age.ms=1000,topic.config.sync.ms=1000,remote.link.connection.mode=INBOUND")
	if code != 0 {
		t.Fatalf("link create: %s", out)
	}
	b.linkIs("l", map[string]string{"link_state": "ACTIVE", "remote_link_state": "ACTIVE", "remote_cluster_id": a.Cluster})
	a.linkIs("l", map[string]string{"link_state": "ACTIVE", "remote_link_state": "ACTIVE"})
	if out, _ := a.CLI("link", "describe", "l"); !regexp.MustCompile(`(?m)Remote Link State.*ACTIVE`).MatchString(out) {
		t.Errorf("link describe: %s", out)
	}
	a.CreateMirror("l", "west")
	b.CreateMirror("l", "east")
	write(t, ca, "east", 0, 300, "from a")
	write(t, cb, "west", 0, 400, "from b")
	WaitCaughtUp(t, cb, ca, "west", 1, time.Minute)
	WaitCaughtUp(t, ca, cb, "east", 1, time.Minute)
	// A reversal needs questions in both directions, too.
	b.Command("l", "reverse-and-start-mirror", "east")
	b.WaitStatus("l", "east", "STOPPED", time.Minute)
	a.WaitStatus("l", "east", "ACTIVE", time.Minute)
	write(t, cb, "east", 0, 50, "from b now")
	WaitCaughtUp(t, cb, ca, "east", 1, time.Minute)
	SameAll(t, cb, ca, "east", 1)
}

// TestTwoSided_LentConnectionsBreak cuts, refuses and swallows the connections that the source opens, under load.
func TestTwoSided_LentConnectionsBreak(t *testing.T) {
	t.Parallel()
	a, b := StartHawser(t), StartHawser(t)
	way := NewProxy(t, b.Kafka)
	source, mirror := byHand(t, a.Kafka), byHand(t, b.Kafka)
	CreateTopic(t, source, "orders", 3, 1, nil)
	short := map[string]string{"request.timeout.ms": "2000", "replica.socket.timeout.ms": "2000", "replica.fetch.backoff.ms": "100"}
	in := map[string]string{"connection.mode": "INBOUND", "reverse.connection.setup.timeout.ms": "3000"}
	out := map[string]string{"link.mode": "SOURCE", "bootstrap.servers": way.Addr(), "bootstrap.address.map": b.Kafka + "=" + way.Addr(), "request.timeout.ms": "2000"}
	maps.Copy(in, short)
	b.mustCreateLink("l", a.Cluster, in)
	a.mustCreateLink("l", "", out)
	b.linkIs("l", map[string]string{"link_state": "ACTIVE"})
	b.CreateMirror("l", "orders")
	round := 0
	more := func() {
		round++
		for p := range int32(3) {
			write(t, source, "orders", p, 200, fmt.Sprintf("round %d", round))
		}
	}
	more()
	WaitCaughtUp(t, source, mirror, "orders", 3, time.Minute)
	if n, _ := b.Metric("hawser_link_lent_connections", `link="l"`, `use="in_use"`); n < 2 {
		t.Errorf("%v reverse connections are in use", n)
	}
	for range 5 {
		way.Cut()
		more()
		WaitCaughtUp(t, source, mirror, "orders", 3, time.Minute)
	}
	way.Refuse()
	way.Cut()
	more()
	b.linkIs("l", map[string]string{"link_state": "UNAVAILABLE", "link_error_message": "~has offered no connection"})
	a.linkIs("l", map[string]string{"link_state": "UNAVAILABLE"})
	way.Allow()
	WaitCaughtUp(t, source, mirror, "orders", 3, time.Minute)
	b.linkIs("l", map[string]string{"link_state": "ACTIVE"})
	// Nothing goes through and nobody is told: time-outs find it out.
	way.Swallow()
	more()
	b.linkIs("l", map[string]string{"link_state": "UNAVAILABLE"})
	way.Mend()
	way.Cut()
	WaitCaughtUp(t, source, mirror, "orders", 3, time.Minute)
	SameAll(t, source, mirror, "orders", 3)
}

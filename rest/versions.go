package rest

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/rest/api"
)

// A person looks at configs or at a plan, and confirms some time later. Somebody else can change the cluster in between. So a read or a dry run
// returns the version of what it shows in the header ETag, and a command that has this version in If-Match runs only if nothing has changed.

// versioned lists what a command depends on, as lines in any order.
type versioned func(*call) ([]string, error)

// versionedBy returns nil for a route without versions.
func versionedBy(rt route) versioned {
	isBelow := func(path string) bool {
		return rt.path == path || rt.path == path+"/{config_name}" || rt.path == path+":alter"
	}
	switch {
	case rt.path == atLink && rt.method == http.MethodDelete:
		return deletedLink
	case rt.path == atLink+"/fences:create":
		return fenceableTopics
	case rt.path == atLink+"/fences:delete":
		return fencedTopics
	case rt.path == atMirrors+":promote", rt.path == atMirrors+":failover", rt.path == atMirrors+":recover":
		return selectedMirrorStates
	case rt.path == atMirrors+":failback":
		return discardedEnds
	case rt.path == atTopic && rt.method == http.MethodDelete:
		return deletedTopic
	case rt.path == atGroup && rt.method == http.MethodDelete, rt.path == atGroup+"/offsets:reset":
		return committedOffsets
	case isBelow(atLinkConfigs):
		return linkConfigLines
	case isBelow(atConfigs):
		return topicConfigLines
	case isBelow(atBroker + "/configs"), isBelow(atCluster + "/broker-configs"):
		return brokerConfigLines
	}
	return nil
}

// checkVersion sends the version of a route, or compares it. It runs before the handler, so a version is never newer than its response.
func (c *call) checkVersion(rt route) error {
	lines, wanted := versionedBy(rt), c.r.Header.Get("If-Match")
	if lines == nil && wanted != "" && rt.method != http.MethodGet {
		return badRequest("This command has no versions, so nothing was changed. Remove the header If-Match.")
	}
	if lines == nil {
		return nil
	}
	onlyShows := rt.method == http.MethodGet
	if !onlyShows {
		onlyShows, _ = c.validateOnly() // the handler reports a wrong value
	}
	if !onlyShows && wanted == "" {
		return nil
	}
	list, err := lines(c)
	if err != nil && wanted == "" {
		return nil // the handler has the better message
	}
	if err != nil {
		return err
	}
	if wanted != "" && strings.TrimPrefix(wanted, "W/") != versionOf(list) { // a proxy that compresses adds that prefix
		return unconfirmed("Nothing was changed, because the cluster has changed since this request was planned. Look at it again, and repeat the request.")
	}
	if onlyShows {
		c.sendVersion(list)
	}
	return nil
}

// sendVersion is also for a handler that has read the lines anyway, and whose response is the plan of a command without a dry run.
func (c *call) sendVersion(lines []string) { c.w.Header().Set("ETag", versionOf(lines)) }

func versionOf(lines []string) string {
	return fmt.Sprintf(`"%.12x"`, sha256.Sum256(fmt.Appendf(nil, "%q", slices.Sorted(slices.Values(lines)))))
}

// unconfirmed refuses a command that would do more than its caller has agreed to.
func unconfirmed(text string) error {
	return &failure{status: http.StatusPreconditionFailed, code: http.StatusPreconditionFailed, text: text}
}

// deletedLink has what the deletion of a link fails over or deletes. The state counts, because a topic that was paused meanwhile loses more records.
func deletedLink(c *call) ([]string, error) {
	lines, err := c.statesOf(func(string) bool { return true })
	status, _ := c.Links.Status(c.r.Context(), c.linkName(), false) // a link that only hands out topics has none
	return append(lines, c.spareCopies(status)...), err
}

// fenceableTopics has the topics that have left their source, or are leaving it. A fence without names is for all of them.
func fenceableTopics(c *call) (names []string, _ error) {
	mirrors, err := c.Links.Mirrors(c.linkName(), "")
	for _, m := range mirrors {
		if m.Status == "STOPPED" || m.Status == "PENDING_STOPPED" {
			names = append(names, m.Topic)
		}
	}
	return names, err
}

func fencedTopics(c *call) (names []string, _ error) {
	fences, err := c.Links.Fences(c.linkName())
	for _, f := range fences {
		names = append(names, f.SourceTopic)
	}
	return names, err
}

// selectedMirrorStates has only the topics that a command names, so that other topics of a busy link do not delay a failover. A pattern can
// select any topic.
func selectedMirrorStates(c *call) ([]string, error) {
	var rq api.RecoveryRequest
	if err := c.body(&rq, bodyRequired); err != nil {
		return nil, err
	}
	isNamed := map[string]bool{}
	for _, name := range rq.MirrorTopicNames {
		isNamed[name] = true
	}
	return c.statesOf(func(topic string) bool {
		return (len(isNamed) == 0 || isNamed[topic]) && c.allowed(Describe, topicResource(topic))
	})
}

func (c *call) statesOf(counts func(topic string) bool) (lines []string, _ error) {
	mirrors, err := c.Links.Mirrors(c.linkName(), "")
	for _, m := range mirrors {
		if m.Status != "STOPPED" && counts(m.Topic) {
			lines = append(lines, m.Topic+" "+m.Status+growingLag(m))
		}
	}
	return lines, err
}

// growingLag describes what a topic that copies nothing would lose. Its source can be busy, so only the order of magnitude counts. Otherwise, nobody
// could confirm a plan in time.
func growingLag(m link.MirrorInfo) string {
	if !slices.Contains([]string{"PAUSED", "LINK_PAUSED", "FAILED"}, m.Status) {
		return ""
	}
	lag := link.MaxLag(m.Lags)
	if lag <= 0 {
		return fmt.Sprint(" lag ", lag)
	}
	return fmt.Sprint(" digits ", len(fmt.Sprint(lag)))
}

// discardedEnds has the log ends of the topics whose records a failback moves to quarantine. The other methods keep all records.
func discardedEnds(c *call) (lines []string, _ error) {
	var rq api.PushRequest
	if err := c.body(&rq, bodyRequired); err != nil || rq.Method != api.DiscardWrites {
		return nil, err
	}
	for _, name := range rq.TopicNames {
		topic, _ := c.Topics.Topic(c.r.Context(), name) // the command reports a topic that is missing
		for _, p := range topic.Partitions {
			if p.Log != nil && c.allowed(Describe, topicResource(name)) {
				lines = append(lines, fmt.Sprintln(name, p.ID, p.Log.End))
			}
		}
	}
	return lines, nil
}

func deletedTopic(c *call) ([]string, error) {
	topic, err := c.Topics.Topic(c.r.Context(), c.r.PathValue("topic_name"))
	return topicLines(topic), err
}

// topicLines change if another topic gets the name, or if a mirror topic stops, because it can then have the only copy of its records.
func topicLines(topic Topic) []string { return []string{fmt.Sprint(topic.ID, topic.IsMirror)} }

func committedOffsets(c *call) ([]string, error) {
	lags, err := c.lags()
	return offsetLines(lags), err
}

// offsetLines leaves out the value of an offset that a link syncs, because that changes faster than a person can confirm a plan.
func offsetLines(lags []GroupLag) (lines []string) {
	for _, lag := range lags {
		if lag.Committed >= 0 {
			lines = append(lines, fmt.Sprintln(lag.Topic, lag.Partition, cmp.Or(lag.SyncedBy, fmt.Sprint(lag.Committed))))
		}
	}
	return lines
}

func linkConfigLines(c *call) (lines []string, _ error) {
	entries, err := c.Links.Configs(c.linkName())
	for _, e := range entries {
		lines = append(lines, configLine(TopicConfig{Name: e.Name, Value: e.Value, Default: e.Default, Sensitive: e.Sensitive}))
	}
	return lines, err
}

func topicConfigLines(c *call) ([]string, error) {
	configs, err := c.Topics.TopicConfigs(c.r.Context(), c.r.PathValue("topic_name"))
	return configLines(configs), err
}

func brokerConfigLines(c *call) ([]string, error) {
	_, configs, err := c.brokerConfigs()
	return configLines(configs), err
}

func configLines(configs []TopicConfig) (lines []string) {
	for _, cfg := range configs {
		lines = append(lines, configLine(cfg))
	}
	return lines
}

// configLine leaves out a secret, because its hash would let a reader test guesses.
func configLine(cfg TopicConfig) string {
	if cfg.Sensitive || cfg.Value == nil {
		return fmt.Sprint(cfg.Name, cfg.Default)
	}
	return fmt.Sprint(cfg.Name, cfg.Default, "=", *cfg.Value)
}

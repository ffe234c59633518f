package rest

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"strings"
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
		return mirrorStates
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
	slices.Sort(list)
	version := fmt.Sprintf(`"%.12x"`, sha256.Sum256(fmt.Appendf(nil, "%q", list)))
	if wanted != "" && strings.TrimPrefix(wanted, "W/") != version { // a proxy that compresses adds that prefix
		return unconfirmed("Nothing was changed, because the cluster has changed since this request was planned. Look at it again, and repeat the request.")
	}
	if onlyShows {
		c.w.Header().Set("ETag", version)
	}
	return nil
}

// unconfirmed refuses a command that would do more than its caller has agreed to.
func unconfirmed(text string) error {
	return &failure{status: http.StatusPreconditionFailed, code: http.StatusPreconditionFailed, text: text}
}

// mirrorStates has what the deletion of a link fails over. The state counts, because a topic that was paused meanwhile loses more records.
func mirrorStates(c *call) (lines []string, _ error) {
	mirrors, err := c.Links.Mirrors(c.linkName(), "")
	for _, m := range mirrors {
		if m.Status != "STOPPED" {
			lines = append(lines, m.Topic+" "+m.Status)
		}
	}
	return lines, err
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

package rest

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/parallel"
	"github.com/hawserio/hawser/link/pushing/fence"
	"github.com/hawserio/hawser/link/state/purpose"
	"github.com/hawserio/hawser/rest/api"
)

const (
	// copiesAtOnce is how many copies of a standby are deleted at the same time.
	copiesAtOnce = 16
	// askLiveMax is how long the live Kafka may take to show that it has their topics.
	askLiveMax = 3 * time.Second
)

func deleteLink(c *call) error {
	force, err := c.queryBool("force", false)
	if err != nil {
		return err
	}
	validateOnly, err := c.validateOnly()
	if err != nil {
		return err
	}
	configs, _ := c.Links.Configs(c.linkName()) // Delete reports a link that is missing
	status, _ := c.Links.Status(c.r.Context(), c.linkName(), false)
	set := map[string]string{}
	for _, one := range configs {
		if one.Value != nil {
			set[one.Name] = *one.Value
		}
	}
	spare := c.spareCopies(status)
	fences, _ := c.Links.Fences(c.linkName())
	isFenced := slices.ContainsFunc(fences, func(f fence.Info) bool { return len(f.ACLs) > 0 && f.Problem.Code == "" })
	left := append(purpose.LeftByStandby(c.linkName(), set, status, spare, len(fences) > 0), purpose.LeftByMove(c.linkName(), set, isFenced)...)
	if err := c.Links.Delete(c.r.Context(), c.linkName(), force, validateOnly); err != nil {
		return err
	}
	for _, text := range append(status.DeletionWarnings(), left...) {
		c.warn(text)
	}
	for _, one := range configs {
		if text := config.DeletionWarning(one.Name, one.Value); text != "" {
			c.warn(text)
		}
	}
	if !validateOnly {
		c.deleteCopies(spare)
	}
	return c.noContent()
}

// spareCopies names hawser's own copies of a standby, if the live Kafka has their records and the caller may delete them all. They go with the link,
// because they would accept writes, and take the names that a new link needs.
func (c *call) spareCopies(status api.LinkStatus) (names []string) {
	standsBy := status.Standby != nil && status.LiveOn != api.OnSeveral && (status.State == api.Protected || status.State == api.NotProtected)
	if !standsBy || len(status.DeletionWarnings()) > 0 {
		return nil
	}
	mirrors, _ := c.Links.Mirrors(c.linkName(), "") // without an answer, they stay
	ctx, cancel := context.WithTimeout(c.r.Context(), askLiveMax)
	defer cancel()
	topics, _ := c.Links.SourceTopics(ctx, c.linkName()) // the status needs seconds to notice that a Kafka hangs
	isOnLive := map[string]bool{}
	for _, t := range topics {
		isOnLive[t.Name] = true
	}
	for _, m := range mirrors {
		if m.Status != "ACTIVE" || !isOnLive[m.SourceTopic] || !c.allowed(Delete, topicResource(m.Topic)) {
			return nil
		}
		names = append(names, m.Topic)
	}
	return names
}

// deleteCopies only warns of a failure, because the link is gone by now.
func (c *call) deleteCopies(names []string) {
	c.audited.topics = names[:min(len(names), auditedMax)]
	err := parallel.All(copiesAtOnce, names, func(_ int, name string) error { return c.Topics.DeleteTopic(c.r.Context(), name) })
	if err != nil {
		c.warn(fmt.Sprintf("Hawser could not delete all its own copies: %v. Delete the others with 'hawser topic delete'.", err))
	}
}

// warn adds a warning to a response that has no body.
func (c *call) warn(text string) {
	c.w.Header().Add("Warning", api.WarningPrefix+strconv.QuoteToASCII(text))
}

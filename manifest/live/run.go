package live

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/hawserio/hawser/manifest"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

// verbs are the commands to mirror topics by their names in REST.
var verbs = map[manifest.Action]string{
	manifest.PauseIt: "pause", manifest.ResumeIt: "resume", manifest.PromoteIt: "promote", manifest.FailoverIt: "failover",
	manifest.ReverseIt: "reverse-and-start-mirror", manifest.RestoreIt: "truncate-and-restore",
}

// Run carries out one step. With client.ValidateOnly it only asks whether the cluster would do it; a step that depends on an earlier
// one, which was not carried out then, is not asked about.
func Run(ctx context.Context, c *client.Client, step manifest.Step, mode client.Mode) error {
	if step.Action == manifest.WaitIt {
		return nil
	}
	switch step.Kind {
	case manifest.KindTopic:
		return runTopic(ctx, c, step, mode)
	case manifest.KindLink:
		return runLink(ctx, c, step, mode)
	case manifest.KindMirror:
		return runMirror(ctx, c, step, mode)
	case manifest.KindACL:
		return runACL(ctx, c, step, mode)
	case manifest.KindQuota:
		return c.AlterQuotas(ctx, []api.AlterClientQuota{step.Quota}, mode)
	}
	return fmt.Errorf("BUG: a plan has a step of unknown kind %q", step.Kind)
}

func runTopic(ctx context.Context, c *client.Client, step manifest.Step, mode client.Mode) error {
	switch step.Action {
	case manifest.CreateIt:
		body := api.CreateTopicRequest{TopicName: step.Name, Configs: step.Topic.Configs.Data(), ValidateOnly: mode == client.ValidateOnly}
		if n := step.Topic.Partitions; n > 0 {
			body.PartitionsCount = &n
		}
		if n := step.Topic.ReplicationFactor; n > 0 {
			body.ReplicationFactor = &n
		}
		_, err := c.CreateTopic(ctx, body)
		return err
	case manifest.DeleteIt:
		return deleteWith(ctx, c, step.Name, mode)
	}
	if changes := step.ConfigChanges(); len(changes) > 0 {
		if err := c.AlterTopicConfigs(ctx, step.Name, manifest.Alterations(changes), mode); err != nil {
			return err
		}
	}
	if step.Partitions == 0 || mode == client.ValidateOnly {
		return nil
	}
	_, err := c.AddPartitions(ctx, step.Name, step.Partitions)
	return err
}

func deleteWith(ctx context.Context, c *client.Client, name string, mode client.Mode) error {
	if mode == client.ValidateOnly {
		return nil
	}
	return DeleteTopic(ctx, c, name)
}

// DeleteTopic deletes a topic with its records. One that is not there is no error.
func DeleteTopic(ctx context.Context, c *client.Client, name string) error {
	return unlessAbsent(ctx, c, c.DeleteTopic(ctx, name))
}

func linkRequest(l manifest.Link) api.CreateLinkRequest {
	body := api.CreateLinkRequest{Configs: l.Configs.Data()}
	switch strings.ToUpper(l.Configs["link.mode"]) {
	case "SOURCE", "PUSH":
		body.DestinationClusterID = l.ClusterID
	case "BIDIRECTIONAL":
		body.RemoteClusterID = l.ClusterID
	default:
		body.SourceClusterID = l.ClusterID
	}
	return body
}

// createLink also works on a spare hawser while the target of a pair is live, and dead. The link to that Kafka alone is refused, because only the
// request for both links can find the note of the earlier hawser.
func createLink(ctx context.Context, c *client.Client, step manifest.Step, mode client.Mode) error {
	link := client.NewLink{Name: step.Name, Body: linkRequest(step.Link), ValidateOnly: mode == client.ValidateOnly}
	if t := step.NewTarget; t != nil && step.Link.IsPair() {
		if _, err := c.Link(ctx, t.Name); client.NotFound(err) {
			link.Body.Target = newTarget(*t)
		}
	}
	_, err := c.CreateLink(ctx, link)
	if step.MayWait {
		return nil
	}
	return err
}

func newTarget(l manifest.Link) *api.NewTarget {
	return &api.NewTarget{ClusterID: l.ClusterID, Configs: l.AllConfigs().Data()}
}

func runLink(ctx context.Context, c *client.Client, step manifest.Step, mode client.Mode) error {
	switch step.Action {
	case manifest.CreateIt:
		return createLink(ctx, c, step, mode)
	case manifest.DeleteIt:
		if mode == client.ValidateOnly {
			return nil // its mirror topics go first
		}
		awaitStops(ctx, c, step.Name)
		return unlessAbsent(ctx, c, c.DeleteLink(ctx, step.Name, client.DeleteOptions{}))
	case manifest.FailoverIt, manifest.FailbackIt, manifest.RecordIt:
		return runLive(ctx, c, step, mode)
	}
	if err := checkKeepsMove(ctx, c, step); err != nil {
		return err
	}
	// An address or a password with a slip in it would stop a link that works, so the cluster tries them first.
	return c.TryLinkConfigs(ctx, step.Name, manifest.Alterations(withSecrets(step)), mode)
}

func runMirror(ctx context.Context, c *client.Client, step manifest.Step, mode client.Mode) error {
	switch step.Action {
	case manifest.CreateIt:
		return createMirror(ctx, c, step.Mirror, mode)
	case manifest.DeleteIt:
		return deleteWith(ctx, c, step.Name, mode)
	case manifest.FailbackIt:
		return failBack(ctx, c, step.Mirror, mode)
	case manifest.ChangeIt:
		return c.AlterTopicConfigs(ctx, step.Name, manifest.Alterations(step.Changes), mode)
	}
	return commandMirror(ctx, c, step, mode)
}

func createMirror(ctx context.Context, c *client.Client, m manifest.Mirror, mode client.Mode) error {
	configs, err := c.LinkConfigs(ctx, m.Link)
	if client.NotFound(err) && mode == client.ValidateOnly {
		return nil // the link is created first
	}
	if err != nil {
		return err
	}
	source := m.SourceTopic
	for _, cfg := range configs {
		if cfg.Name == "cluster.link.prefix" && cfg.Value != nil && source == "" {
			source = strings.TrimPrefix(m.Topic, *cfg.Value)
		}
	}
	source = cmp.Or(source, m.Topic)
	body := api.CreateMirrorRequest{SourceTopicName: source, MirrorTopicName: m.Topic, Configs: m.Configs.Data()}
	if mode == client.ValidateOnly {
		return c.ValidateMirror(ctx, m.Link, body)
	}
	if _, err = c.CreateMirror(ctx, m.Link, body); err == nil {
		return nil
	}
	// A link that an earlier step has created may have been faster.
	if have, readErr := Mirror(ctx, c, m.Link, m.Topic); readErr != nil || have == nil || have.Status == stopped || have.SourceTopic != source {
		return err
	}
	var changes []manifest.Change
	for name, value := range m.Configs {
		changes = append(changes, manifest.Change{Name: name, To: value})
	}
	if len(changes) == 0 {
		return nil
	}
	return c.AlterTopicConfigs(ctx, m.Topic, manifest.Alterations(changes), mode)
}

// commandMirror sends a command to one mirror topic. One that is stopped already is what promote and failover want.
func commandMirror(ctx context.Context, c *client.Client, step manifest.Step, mode client.Mode) error {
	cmd := client.MirrorCommand{Verb: verbs[step.Action], Paused: step.Action == manifest.RestoreIt && step.Mirror.Status == manifest.Paused}
	done, err := c.AlterMirrors(ctx, step.Mirror.Link, cmd, api.AlterMirrorsRequest{MirrorTopicNames: []string{step.Name}}, mode)
	if err != nil {
		if mode == client.ValidateOnly && client.NotFound(err) {
			return nil // an earlier step creates it
		}
		return err
	}
	for _, one := range done {
		if one.ErrorMessage == nil || *one.ErrorMessage == "" || one.AlreadyStopped {
			continue
		}
		if mode == client.ValidateOnly && step.Action == manifest.PauseIt {
			return nil // it is created and paused at once
		}
		return errors.New(*one.ErrorMessage)
	}
	return nil
}

func runACL(ctx context.Context, c *client.Client, step manifest.Step, mode client.Mode) error {
	if mode == client.ValidateOnly {
		_, err := c.ACLs(ctx, step.ACL) // ACLs have no dry run, but a search refuses unknown words
		return err
	}
	if step.Action == manifest.CreateIt {
		return c.CreateACLs(ctx, []api.CreateACLRequest{step.ACL})
	}
	_, err := c.DeleteACLs(ctx, step.ACL)
	return err
}

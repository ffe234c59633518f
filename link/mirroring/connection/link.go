package connection

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/remote/reverseconn"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/meta"
)

// askMax limits the time for one question to the other cluster.
const askMax = 15 * time.Second

// remoteLink is the link on the other cluster, as that cluster last described it.
type remoteLink struct {
	info    *protocol.LinkInfo // nil if there is none, or if the cluster has not said
	problem mirror.Problem     // why there is none, or why that is unknown; empty if all is well
}

// Link returns what the other cluster last said of the link there, or nil, and what is wrong with it.
func (c *Cluster) Link() (*protocol.LinkInfo, mirror.Problem) {
	c.mu.Lock()
	defer c.mu.Unlock()
	problem := c.link.problem
	if problem.Code == "" {
		problem = c.openerProblem()
	}
	return c.link.info, problem
}

// MissingLink is the error for a link that needs one on the other cluster, if that has none.
func MissingLink(name string) error {
	return &missingLinkError{text: fmt.Sprintf("Cannot use cluster link '%s': the destination cluster does not have a link named %s. "+
		"Create it there first, with link.mode=DESTINATION and connection.mode=INBOUND.", name, name)}
}

type missingLinkError struct{ text string }

func (e *missingLinkError) Error() string { return e.text }

// ReasonCode implements errcode.Reasoned.
func (e *missingLinkError) ReasonCode() string { return string(mirror.RemoteLinkNotFound) }

// compareLinks asks the other cluster for the link there, and compares both. An error means that the link cannot be used as it is. What is only
// missing is noted, to be shown.
func (c *Cluster) compareLinks(ctx context.Context, src source.Client, rec *meta.Link) error {
	own := c.local.Link(rec)
	c.mu.Lock()
	known := c.greeted == src
	c.mu.Unlock()
	twoSided := own.TwoSided() && !(own.Connection == protocol.Inbound && c.accepted.ByAgents()) // the source of an agent has no link
	if known && !twoSided {
		return nil
	}
	answer, err := c.local.Hello(ctx, src, rec)
	if ctx.Err() != nil {
		return nil
	}
	var wrong *errcode.WrongClusterError
	if errors.As(err, &wrong) {
		return err
	}
	found := remoteLink{info: answer.Link}
	switch {
	case !twoSided:
		found = remoteLink{}
	case err != nil:
		c.mu.Lock()
		found.info = c.link.info
		c.mu.Unlock()
		found.problem = mirror.Problem{Code: errcode.Of(err), Text: "Cannot read the link on the other cluster: " + err.Error()}
	case answer.Link == nil:
		found.problem = mirror.Problem{Code: string(mirror.RemoteLinkNotFound),
			Text: fmt.Sprintf("Cluster %s has no cluster link '%s'. Create it there.", rec.RemoteClusterID, rec.Name)}
	default:
		if misfit := protocol.Fit(c.local.Metadata.Image().Cluster.ID, own, *answer.Link); misfit != nil {
			err = &errcode.WrongClusterError{Text: "The links on the two clusters do not match: " + misfit.Error() + "."}
			found.problem = mirror.Problem{Code: string(mirror.Misconfiguration), Text: err.Error()}
		}
	}
	defer c.owner.Wake()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.src != src {
		return nil
	}
	c.link = found
	switch fault := errcode.AnswerOf(err); {
	case err != nil && fault == errcode.NoAnswer: // it is asked again: it may be a copy of this cluster
	case err != nil && fault == errcode.NotHawser:
		c.greeted, c.foreign = src, src
	default:
		c.greeted = src
	}
	switch {
	case errors.As(err, &wrong):
		return err
	case own.Mode == protocol.Source && found.problem.Code == string(mirror.RemoteLinkNotFound):
		return MissingLink(own.Name)
	}
	return nil
}

// RemotePrefix is what the other cluster puts before the names of its mirror topics.
func (c *Cluster) RemotePrefix(ctx context.Context) (string, error) {
	src, err := c.Source()
	if err != nil {
		return "", err
	}
	c.mu.Lock()
	rec := c.rec
	c.mu.Unlock()
	answer, err := c.local.Hello(ctx, src, rec)
	if err != nil {
		return "", err
	}
	if answer.Link == nil {
		return "", kafka.Errorf(kafka.ResourceNotFound, "The other cluster has no cluster link '%s'.", c.name)
	}
	return answer.Link.Prefix, nil
}

// CheckPermissions refuses a reversal after which this cluster could not read its new source topic.
func (c *Cluster) CheckPermissions(ctx context.Context, topic string) error {
	src, err := c.Source()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	rights, err := src.Permissions(ctx, []string{topic})
	own := c.local.Metadata.Image().Cluster.ID
	if err != nil {
		return kafka.Errorf(kafka.NotEnoughReplicas, "Cluster %s cannot read its permissions for topic '%s' over cluster link '%s': %v",
			own, topic, c.name, err)
	}
	missing := rights[topic].Missing(source.Read, source.DescribeConfigs)
	if len(missing) == 0 {
		return nil
	}
	var list []string
	for _, right := range missing {
		list = append(list, string(right))
	}
	return kafka.Errorf(kafka.TopicAuthorizationFailed, "After a reversal, cluster %s could not mirror topic '%s'. Grant %s on the topic "+
		"to the user of cluster link '%s' on cluster %s.", own, topic, strings.Join(list, " and "), c.name, own)
}

// FindGroups lists the groups that have committed offsets for a topic on the other cluster.
func (c *Cluster) FindGroups(ctx context.Context, topic string) ([]string, error) {
	src, err := c.Source()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	all, err := src.Groups(ctx)
	if err != nil {
		return nil, err
	}
	offsets, err := src.GroupOffsets(ctx, all, []string{topic})
	all = slices.DeleteFunc(all, func(group string) bool { return offsets[group].Err == nil && len(offsets[group].List) == 0 })
	return append(all, src.Listed(source.ShareKind)...), err // the sync of share groups finds out which of them read the topic
}

// Start asks where a partition of the source begins.
func (c *Cluster) Start(ctx context.Context, partition kafka.TopicPartition) (kafka.Offset, error) {
	src, err := c.Source()
	if err != nil {
		return 0, err
	}
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	return src.ListOffset(ctx, partition, settings.StartEarliest)
}

// Accepted provides the connections that the other cluster opens.
func (c *Cluster) Accepted() *reverseconn.Acceptor { return c.accepted }

// HasAgent reports whether an agent can write the copies of the link now.
func (c *Cluster) HasAgent() bool { return c.accepted.HasWritingAgent() }

// OpenConnections starts and stops opening connections for the other cluster, as the links on both clusters ask for.
func (c *Cluster) OpenConnections(ctx context.Context) {
	c.mu.Lock()
	old, src, set, rec := c.opener, c.src, c.set, c.rec
	opens := src != nil && !set.Paused && (protocol.LinkInfo{Mode: set.Mode, Connection: set.Connection}).OpensFor(c.link.info)
	opens = opens && !c.local.Metadata.Image().Restore.Waits(c.id) // the other cluster would compare its mirror topics with old logs
	if !opens {
		c.openerErr = nil
	}
	c.mu.Unlock()
	if opens == (old != nil) && (old == nil || old.For(src)) {
		return
	}
	old.Close()
	var made *reverseconn.Opener
	var err error
	if opens {
		var near source.Client
		if near, err = c.local.Connect(set); err == nil {
			made = reverseconn.Open(ctx, reverseconn.Spec{Link: c.name, LinkID: c.id, Own: c.local.Metadata.Image().Cluster.ID,
				RemoteID: rec.RemoteClusterID, Remote: src, Local: near, Brokers: len(c.local.Others()) + 1, Settings: set, Logger: c.local.Logger})
		} else {
			c.local.Logger.Warn("cannot open reverse connections", "link", c.name, "error", err)
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.opener, c.openerErr = made, err
}

// openerProblem is why reverse connections cannot be opened that the other cluster needs. It needs mu.
func (c *Cluster) openerProblem() mirror.Problem {
	if c.openerErr != nil {
		return mirror.Problem{Code: errcode.Of(c.openerErr), Text: (&reverseconn.LocalError{Err: c.openerErr}).Error()}
	}
	return c.opener.Problem()
}

// openerFault is openerProblem as an error.
func (c *Cluster) openerFault() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.openerProblem(); p.Code != "" {
		return &openerError{p}
	}
	return nil
}

type openerError struct{ problem mirror.Problem }

func (e *openerError) Error() string { return e.problem.Text }

// ReasonCode implements errcode.Reasoned.
func (e *openerError) ReasonCode() string { return e.problem.Code }

// ReverseConnections counts the link's reverse connections, on either cluster: those that wait to be used, and those in use.
func (c *Cluster) ReverseConnections() (waiting, used int) {
	c.mu.Lock()
	opener := c.opener
	c.mu.Unlock()
	if opener != nil {
		return opener.Counts()
	}
	return c.accepted.Counts()
}

package link

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"net"
	"slices"
	"strings"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/clients"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/mirroring/connection"
	"github.com/hawserio/hawser/link/mirroring/create"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/rolechange"
	"github.com/hawserio/hawser/meta"
)

// question is a request of the other cluster of a link. Its permissions were checked, for this cluster and for every topic that it names. An answer
// concerns no others.
type question struct {
	*protocol.Request
	ls   *Links
	img  *meta.Image
	link *meta.Link // nil only for a request that needs no link here
}

// answers has the function that answers each key.
var answers = map[protocol.Key]func(question, context.Context) ([]byte, error){
	protocol.Hello:             question.hello,
	protocol.DescribeMirrors:   question.mirrors,
	protocol.Chain:             question.chain,
	protocol.DescribeACLs:      question.acls,
	protocol.DescribeAncestors: question.ancestors,
	protocol.DescribeSide:      question.side,
	protocol.DescribeCopies:    question.copies,
}

// Answer answers a request of the other cluster of a link. The caller has checked the permissions that package protocol lists. Errors are kafka.Error.
func (ls *Links) Answer(ctx context.Context, _ string, rq *protocol.Request) ([]byte, error) {
	q, err := ls.questionOf(rq)
	if err != nil {
		return nil, err
	}
	row, _ := protocol.RowOf(rq.Ask.Key)
	answer := answers[rq.Ask.Key]
	if rolechange.Answers(rq.Ask.Key) {
		answer = question.roleChange
	}
	if answer == nil {
		return nil, kafka.Errorf(kafka.UnsupportedVersion, "This cluster does not support %s yet. Upgrade it.", row.Name)
	}
	body, err := answer(q, ctx)
	var known *kafka.Error
	if err != nil && !errors.As(err, &known) {
		err = kafka.Errorf(kafka.UnknownServerError, "%s failed on cluster %s: %v", row.Name, q.img.Cluster.ID, err)
	}
	return body, err
}

// questionOf finds the link that a request is about. It refuses a request of another cluster than the link's.
func (ls *Links) questionOf(rq *protocol.Request) (question, error) {
	row, _ := protocol.RowOf(rq.Ask.Key)
	q := question{Request: rq, ls: ls, img: ls.env.Metadata.Image()}
	q.link = q.img.Links[rq.Link]
	switch {
	case q.link == nil && row.Link == protocol.WithLink:
		return q, kafka.Errorf(kafka.ResourceNotFound, "Cluster %s has no cluster link with the id %s. Create the link there too.",
			q.img.Cluster.ID, rq.Link)
	case q.link != nil && q.link.RemoteClusterID != "" && q.link.RemoteClusterID != rq.Caller:
		return q, kafka.Errorf(kafka.InconsistentClusterID, "Cluster link '%s' of cluster %s is linked with cluster %s, not with %s.",
			q.link.Name, q.img.Cluster.ID, q.link.RemoteClusterID, rq.Caller)
	}
	return q, nil
}

// Connect answers a LinkConnect, by which the cluster that opens connections offers one to the other.
func (ls *Links) Connect(ctx context.Context, _ string, rq *protocol.Request) ([]byte, func(net.Conn, error), error) {
	q, err := ls.questionOf(rq)
	if err != nil {
		return nil, nil, err
	}
	m, err := protocol.DecodeConnectRequest(rq.Body)
	if err != nil {
		return nil, nil, errcode.Malformed(err)
	}
	// The later phases need the token of an offer.
	if connection := settings.ConnectionOf(q.link.Configs); connection != protocol.Inbound && m.Phase == protocol.Offer && m.Code != protocol.WritingAgent {
		return nil, nil, kafka.Errorf(kafka.InvalidRequest, "Cluster link '%s' of cluster %s has %s=%s. It opens connections itself and accepts none, "+
			"except from an agent with --allow-writes.", q.link.Name, q.img.Cluster.ID, settings.KeyConnection, connection)
	}
	r := ls.runner(q.link.ID)
	if r == nil {
		return nil, nil, kafka.Errorf(kafka.CoordinatorLoadInProgress, "Cluster link '%s' is starting.", q.link.Name)
	}
	return r.remote.Accepted().Answer(ctx, m)
}

// IsAgent reports whether a request finds or serves a link whose agent.principals has this principal. The two links of a pair share their
// agents, because a reversal gives each link the Kafka of the other.
func (ls *Links) IsAgent(principal string, rq *protocol.Request) bool {
	img := ls.env.Metadata.Image()
	link := img.Links[rq.Link]
	byName := rq.Ask.Key == protocol.Hello || rq.Ask.Key == protocol.DescribeSide
	if m, err := protocol.DecodeHelloRequest(rq.Body); link == nil && byName && err == nil {
		link = img.LinkByName(m.Link.Name)
	}
	lists := func(link *meta.Link) bool {
		return link != nil &&
			slices.ContainsFunc(strings.Split(link.Configs[settings.KeyAgents], ";"), func(listed string) bool { return strings.TrimSpace(listed) == principal })
	}
	return (byName || rq.Ask.Key == protocol.Connect) && (lists(link) || lists(stored.OtherOfPair(img, link)))
}

// roleChange answers a request of a reversal or a restore.
func (q question) roleChange(ctx context.Context) ([]byte, error) {
	r := q.ls.runner(q.Link)
	if r == nil {
		return nil, kafka.Errorf(kafka.NotEnoughReplicas, "Cluster link '%s' of cluster %s is starting.", q.link.Name, q.img.Cluster.ID)
	}
	return r.roles.Answer(ctx, rolechange.Question{Request: q.Request, Image: q.img, LinkName: q.link.Name, TwoWay: settings.Bidirectional(q.link)})
}

func (q question) chain(ctx context.Context) ([]byte, error) {
	return create.AnswerChain(ctx, q.img, q.Request, func(link kafka.TopicID) *connection.Cluster {
		if r := q.ls.runner(link); r != nil {
			return r.remote
		}
		return nil
	})
}

func (q question) ancestors(context.Context) ([]byte, error) {
	return rolechange.AnswerAncestors(q.img, q.Request)
}

func (q question) copies(context.Context) ([]byte, error) {
	return rolechange.AnswerCopies(q.img, q.link, q.Body)
}

// hello returns who this cluster is, and its link with the given id or name. An agent can name either link of a pair, and gets the one that leads
// to its Kafka now.
func (q question) hello(context.Context) ([]byte, error) {
	m, err := protocol.DecodeHelloRequest(q.Body)
	if err != nil {
		return nil, errcode.Malformed(err)
	}
	rec := q.link
	if rec == nil {
		rec = stored.SideOfPair(q.img, q.img.LinkByName(m.Link.Name), q.Caller)
	}
	if rec != nil && rec.RemoteClusterID != "" && rec.RemoteClusterID != q.Caller {
		rec = nil // a link of that name with another cluster
	}
	answer := protocol.HelloAnswer{Self: q.ls.local.Self(q.img)}
	if rec != nil {
		linkInfo := q.ls.local.Link(rec)
		answer.Link = &linkInfo
	}
	return answer.Encode(), nil
}

// side tells an agent where clients belong.
func (q question) side(context.Context) ([]byte, error) {
	m, err := protocol.DecodeHelloRequest(q.Body)
	if err != nil {
		return nil, errcode.Malformed(err)
	}
	if cluster := q.ls.env.Cluster; cluster != nil {
		if err := leaders.CheckAlive(cluster); err != nil {
			return nil, err // its metadata may be older than a failover
		}
	}
	link := cmp.Or(q.link, q.img.LinkByName(m.Link.Name))
	side := clients.SideOf(link)
	switch {
	case link == nil:
		return nil, kafka.Errorf(kafka.ResourceNotFound, "Cluster %s has no cluster link '%s'.", q.img.Cluster.ID, m.Link.Name)
	case side == apps.NoSide:
		return nil, kafka.Errorf(kafka.InvalidConfig, "Cluster link '%s' moves no clients. Set its config %s.", link.Name, settings.KeyClientListener)
	case q.img.Restore.Waits(link.ID):
		return nil, kafka.Errorf(kafka.InvalidRequest, "Cluster link '%s' waits: %s.", link.Name, meta.RestoreWaits)
	case side == apps.SideSource && link.RemoteClusterID != q.Caller:
		return nil, kafka.Errorf(kafka.InconsistentClusterID, "The source of cluster link '%s' is not cluster %s.", link.Name, q.Caller)
	}
	return []byte(side), nil
}

// acls lists the ACLs and quotas that this cluster has copied from the calling one, over any link.
func (q question) acls(context.Context) ([]byte, error) {
	var answer protocol.ACLsAnswer
	for key, acl := range q.img.ACLs {
		if link := q.img.Links[acl.Link]; link != nil && link.RemoteClusterID == q.Caller {
			answer.Keys = append(answer.Keys, key)
		}
	}
	for entity, quota := range q.img.Quotas {
		if link := q.img.Links[quota.Link]; link != nil && link.RemoteClusterID == q.Caller {
			answer.Keys = append(answer.Keys, entity.Key())
		}
	}
	if len(answer.Keys) > protocol.ACLsMax {
		return nil, kafka.Errorf(kafka.PolicyViolation, "Cluster %s has copied %d ACLs, but can list only %d. Change acl.filters there so that fewer "+
			"ACLs match.", q.img.Cluster.ID, len(answer.Keys), protocol.ACLsMax)
	}
	slices.SortFunc(answer.Keys, func(a, b kafka.TopicID) int { return bytes.Compare(a[:], b[:]) })
	return answer.Encode(), nil
}

// mirrors lists the mirror topics of the calling cluster's topics.
func (q question) mirrors(context.Context) ([]byte, error) {
	m, err := protocol.DecodeMirrorsRequest(q.Body)
	if err != nil {
		return nil, errcode.Malformed(err)
	}
	var answer protocol.MirrorsAnswer
	for _, rec := range q.img.Mirrors {
		topic, link := q.img.Topics[rec.Topic], q.img.Links[rec.Link]
		if topic == nil || link == nil || link.RemoteClusterID != q.Caller || q.link != nil && link.ID != q.link.ID ||
			topic.Name <= m.After || !stored.NewMirror(rec, topic).State.Follows() {
			continue
		}
		answer.Mirrors = append(answer.Mirrors, protocol.Mirrored{Topic: topic.Name, Source: rec.SourceTopic, SourceID: rec.SourceTopicID})
	}
	slices.SortFunc(answer.Mirrors, func(a, b protocol.Mirrored) int { return strings.Compare(a.Topic, b.Topic) })
	if len(answer.Mirrors) > protocol.MirrorMax {
		answer.Mirrors, answer.More = answer.Mirrors[:protocol.MirrorMax], true
	}
	return answer.Encode(), nil
}

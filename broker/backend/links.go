package backend

import (
	"cmp"
	"context"
	"net"
	"slices"

	"github.com/hawserio/hawser/cluster/peers"
	"github.com/hawserio/hawser/handler"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/check/verify"
	"github.com/hawserio/hawser/link/pushing/fence"
	"github.com/hawserio/hawser/link/pushing/push"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest"
)

// Links answers for all links of the cluster, whichever broker coordinates them. What it does not override, such as the configs of links, every
// broker knows by itself.
type Links struct {
	*link.Links
	b *Backend

	describe                            linkCall[[]link.Info]
	mirrors                             linkCall[[]link.MirrorInfo]
	mirror, createMirror                linkCall[link.MirrorInfo]
	validateMirror                      linkCall[*meta.Topic]
	entries                             linkCall[[]link.ConfigEntry]
	sourceTopics                        linkCall[[]link.SourceTopic]
	command                             linkCall[[]link.Outcome]
	verify                              linkCall[verify.Verification]
	verification                        linkCall[signedVerification]
	deleteLink, alterConfigs, mayDelete linkCall[struct{}]
	answerCluster                       linkCall[[]byte]
	readiness                           linkCall[readiness.Report]
	push                                linkCall[[]push.Outcome]
	fence, fences                       linkCall[[]fence.Info]
	pushes                              linkCall[[]push.Info]
}

// signedVerification carries a verification between brokers. Its own JSON is the text that is signed, so it lacks the signature.
type signedVerification struct {
	Result verify.Verification
	Signed string
}

var (
	_ rest.Links    = (*Links)(nil)
	_ handler.Peers = (*Links)(nil)
)

func newAllLinks(b *Backend) *Links {
	type none = struct{}
	ls := b.Links
	return &Links{
		Links: ls, b: b, fence: fenceCall(b), fences: fencesCall(b),
		describe: linkCall[[]link.Info]{b, "links.describe", false, func(_ context.Context, a linkAsked) ([]link.Info, error) {
			if a.Link == "" {
				return ls.ListOf(a.Links), nil
			}
			one, err := ls.Describe(a.Link)
			return []link.Info{one}, err
		}},
		mirrors: linkCall[[]link.MirrorInfo]{b, "links.mirrors", false, func(_ context.Context, a linkAsked) ([]link.MirrorInfo, error) {
			if a.Link == "" {
				return ls.MirrorsOf(a.Links, a.Status)
			}
			return ls.Mirrors(a.Link, a.Status)
		}},
		mirror: linkCall[link.MirrorInfo]{b, "links.mirror", false, func(_ context.Context, a linkAsked) (link.MirrorInfo, error) {
			return ls.Mirror(a.Link, a.Topic)
		}},
		createMirror: linkCall[link.MirrorInfo]{b, "links.create-mirror", true, func(ctx context.Context, a linkAsked) (link.MirrorInfo, error) {
			return ls.CreateMirror(ctx, a.Link, *a.Spec)
		}},
		validateMirror: linkCall[*meta.Topic]{b, "links.validate-mirror", false, func(ctx context.Context, a linkAsked) (*meta.Topic, error) {
			return ls.ValidateMirror(ctx, a.Link, *a.Spec)
		}},
		entries: linkCall[[]link.ConfigEntry]{b, "links.entries", false, func(_ context.Context, a linkAsked) ([]link.ConfigEntry, error) {
			return ls.Entries(a.Topic), nil
		}},
		sourceTopics: linkCall[[]link.SourceTopic]{b, "links.source-topics", false, func(ctx context.Context, a linkAsked) ([]link.SourceTopic, error) {
			return ls.SourceTopics(ctx, a.Link)
		}},
		command: linkCall[[]link.Outcome]{b, "links.command", true, func(ctx context.Context, a linkAsked) ([]link.Outcome, error) {
			return ls.Command(ctx, a.Link, *a.Command)
		}},
		verify: linkCall[verify.Verification]{b, "links.verify", false, func(_ context.Context, a linkAsked) (verify.Verification, error) {
			return ls.Verify(a.Link, a.Topic)
		}},
		verification: linkCall[signedVerification]{b, "links.verification", false, func(_ context.Context, a linkAsked) (signedVerification, error) {
			v, err := ls.Verification(a.Link, a.Topic)
			return signedVerification{v, v.Signed}, err
		}},
		deleteLink: linkCall[none]{b, "links.delete", true, func(ctx context.Context, a linkAsked) (none, error) {
			return none{}, ls.Delete(ctx, a.Link, a.Force, a.ValidateOnly)
		}},
		alterConfigs: linkCall[none]{b, "links.alter-configs", true, func(ctx context.Context, a linkAsked) (none, error) {
			return none{}, ls.AlterConfigs(ctx, a.Link, a.Changes, a.ValidateOnly)
		}},
		mayDelete: linkCall[none]{b, "links.may-delete", true, func(ctx context.Context, a linkAsked) (none, error) {
			return none{}, ls.CheckDeletion(ctx, b.Metadata.Image().TopicIDs[a.Topic])
		}},
		readiness: linkCall[readiness.Report]{b, "links.readiness", false, func(ctx context.Context, a linkAsked) (readiness.Report, error) {
			return ls.Readiness(ctx, a.Link, a.Refresh)
		}},
		push: linkCall[[]push.Outcome]{b, "links.push", true, func(ctx context.Context, a linkAsked) ([]push.Outcome, error) {
			return ls.Push(ctx, a.Link, *a.Push)
		}},
		pushes: linkCall[[]push.Info]{b, "links.pushes", false, func(_ context.Context, a linkAsked) ([]push.Info, error) {
			return ls.PushesOf(a.Links), nil
		}},
		answerCluster: linkCall[[]byte]{b, "links.answer-cluster", false, func(ctx context.Context, a linkAsked) ([]byte, error) {
			return ls.Answer(ctx, a.Principal, a.Request)
		}},
	}
}

// addTo lets other brokers ask this one about the links that it coordinates.
func (l *Links) addTo(methods peers.Methods) {
	for _, call := range []interface{ addTo(peers.Methods) }{l.describe, l.mirrors, l.mirror, l.createMirror, l.validateMirror, l.entries, l.sourceTopics,
		l.command, l.verify, l.verification, l.deleteLink, l.alterConfigs, l.mayDelete, l.answerCluster, l.push, l.pushes, l.readiness,
		l.fence, l.fences, resumeSyncCall(l.b), followCall(l.b), trialCall(l.b), repairCall(l.b)} {
		call.addTo(methods)
	}
	addSwitchoverCalls(l.b, methods)
}

// Create implements rest.Links. A new link has no coordinator yet, so this broker creates it.
func (l *Links) Create(ctx context.Context, spec link.CreateSpec) (link.Info, error) {
	made, err := l.Links.Create(ctx, spec)
	if err != nil || spec.ValidateOnly || l.b.Router.View == nil {
		return made, err
	}
	l.b.Router.Announce(ctx)
	if info, unknown := l.Describe(made.Name); unknown == nil { // otherwise it exists, and only its state is not known yet
		info.Warnings = made.Warnings
		return info, nil
	}
	return made, nil
}

// Delete implements rest.Links.
func (l *Links) Delete(ctx context.Context, name string, force, validateOnly bool) error {
	_, err := l.deleteLink.ask(ctx, linkAsked{Link: name, Force: force, ValidateOnly: validateOnly})
	return err
}

// List implements rest.Links. A link whose coordinator does not answer has the state UNKNOWN, with the reason.
func (l *Links) List() []link.Info {
	if l.b.Router.View == nil {
		return l.Links.List()
	}
	list, unknown := askAll(context.Background(), l.describe, linkAsked{Links: l.names()})
	for name, why := range unknown {
		if info := l.Stored(name, why); info.Name != "" { // else it was deleted meanwhile
			list = append(list, info)
		}
	}
	return list
}

func (l *Links) names() []string {
	var names []string
	for _, rec := range l.b.Metadata.Image().Links {
		if !stored.IsHidden(rec) {
			names = append(names, rec.Name)
		}
	}
	slices.Sort(names)
	return names
}

// Describe implements rest.Links.
func (l *Links) Describe(name string) (link.Info, error) {
	list, err := l.describe.askSoon(linkAsked{Link: name})
	if err != nil || len(list) != 1 {
		return link.Info{}, err
	}
	return list[0], nil
}

// AlterConfigs implements rest.Links.
func (l *Links) AlterConfigs(ctx context.Context, name string, changes []link.AlterConfig, validateOnly bool) error {
	_, err := l.alterConfigs.ask(ctx, linkAsked{Link: name, Changes: changes, ValidateOnly: validateOnly})
	return err
}

// SourceTopics implements rest.Links.
func (l *Links) SourceTopics(ctx context.Context, name string) ([]link.SourceTopic, error) {
	return l.sourceTopics.ask(ctx, linkAsked{Link: name})
}

// Readiness implements rest.Links.
func (l *Links) Readiness(ctx context.Context, name string, refresh bool) (readiness.Report, error) {
	return l.readiness.ask(ctx, linkAsked{Link: name, Refresh: refresh})
}

// CreateMirror implements rest.Links.
func (l *Links) CreateMirror(ctx context.Context, name string, spec link.MirrorSpec) (link.MirrorInfo, error) {
	return l.createMirror.ask(ctx, linkAsked{Link: name, Spec: &spec})
}

// ValidateMirror returns the topic that CreateMirror would create.
func (l *Links) ValidateMirror(ctx context.Context, name string, spec link.MirrorSpec) (*meta.Topic, error) {
	return l.validateMirror.ask(ctx, linkAsked{Link: name, Spec: &spec})
}

// Mirrors implements rest.Links. In a list for all links, the mirror topics of one whose coordinator does not answer have an error and no lag.
func (l *Links) Mirrors(name, status string) ([]link.MirrorInfo, error) {
	if name != "" || l.b.Router.View == nil {
		return l.mirrors.askSoon(linkAsked{Link: name, Status: status})
	}
	if err := link.CheckStatus(status); err != nil {
		return nil, err
	}
	list, unknown := askAll(context.Background(), l.mirrors, linkAsked{Links: l.names(), Status: status})
	for name, why := range unknown {
		list = append(list, l.StoredMirrors(name, why)...)
	}
	slices.SortFunc(list, func(a, b link.MirrorInfo) int {
		return cmp.Or(cmp.Compare(a.Link, b.Link), cmp.Compare(a.Topic, b.Topic))
	})
	return list, nil
}

// Mirror implements rest.Links.
func (l *Links) Mirror(name, topic string) (link.MirrorInfo, error) {
	return l.mirror.askSoon(linkAsked{Link: name, Topic: topic})
}

// EntriesOf returns the configs that describe a mirror topic. If its link's coordinator does not answer, they are those that this broker knows.
func (l *Links) EntriesOf(name, topic string) []link.ConfigEntry {
	list, err := l.entries.askSoon(linkAsked{Link: name, Topic: topic})
	if err != nil {
		return l.Entries(topic)
	}
	return list
}

// Command implements rest.Links.
func (l *Links) Command(ctx context.Context, name string, cmd link.Command) ([]link.Outcome, error) {
	return l.command.ask(ctx, linkAsked{Link: name, Command: &cmd})
}

// Verify implements rest.Links.
func (l *Links) Verify(name, topic string) (verify.Verification, error) {
	return l.verify.askSoon(linkAsked{Link: name, Topic: topic})
}

// Verification implements rest.Links.
func (l *Links) Verification(name, topic string) (verify.Verification, error) {
	v, err := l.verification.askSoon(linkAsked{Link: name, Topic: topic})
	v.Result.Signed = v.Signed
	return v.Result, err
}

// CheckDeletion says why a topic cannot be deleted; see link.Links.
func (l *Links) CheckDeletion(ctx context.Context, id kafka.TopicID) error {
	img := l.b.Metadata.Image()
	rec, topic := img.Mirrors[id], img.Topics[id]
	if rec == nil { // the metadata tells whether a return still saves records in it
		return l.Links.CheckDeletion(ctx, id)
	}
	isWatched := rec.Hold != nil || rec.Move != nil
	if !isWatched || topic == nil || img.Links[rec.Link] == nil {
		return nil
	}
	_, err := l.mayDelete.askFor(ctx, rec.Link, linkAsked{Topic: topic.Name})
	return err
}

// Answer implements handler.Peers. The other cluster of a link may ask any broker.
func (l *Links) Answer(ctx context.Context, principal string, rq *protocol.Request) ([]byte, error) {
	if err := l.RefuseHidden("", rq.Topics...); err != nil {
		return nil, kafka.Errorf(kafka.UnknownTopicOrPartition, "%v", err)
	}
	if l.b.Metadata.Image().Links[rq.Link] == nil {
		return l.Links.Answer(ctx, principal, rq) // it is not about a link of this cluster, or about one that does not exist
	}
	return l.answerCluster.askFor(ctx, rq.Link, linkAsked{Principal: principal, Request: rq})
}

// Connect implements handler.Peers. The broker that was asked keeps the connection.
func (l *Links) Connect(ctx context.Context, principal string, rq *protocol.Request) ([]byte, func(net.Conn, error), error) {
	return l.Links.Connect(ctx, principal, rq)
}

package create

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/mirroring/connection"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/failure"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/remote/reverseconn"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/purpose"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// ReachMax limits the time for connecting to a source while a user waits for the response.
const ReachMax = 12 * time.Second

// LinkSpec describes a new link.
type LinkSpec struct {
	Name            string
	RemoteClusterID string // source_cluster_id or remote_cluster_id; empty: taken from the source
	LinkID          string // cluster_link_id, for a link that the other cluster has already
	Configs         map[string]string
	Validate        bool // reach the source first (validate_link)
	ValidateOnly    bool
	ListTopics      bool // with both of those, into Info.SourceTopics
	PlanMove        bool // with both of those, into Info.Move
	// Target is a link with the mode PUSH that is created with this one, as its target. Only its cluster ID and configs count. It can be nil.
	Target *LinkSpec
	// ReplaceCopies has the topics that a new pair may delete on its standby, because another replicator has copied them there.
	ReplaceCopies []string
}

// Agreed is what the two clusters of a new link agree on.
type Agreed struct {
	ID     kafka.TopicID
	Remote string // the other cluster's id; empty if it is found out later
	// Warnings are what the source lacks. The link works without it, with limitations.
	Warnings []string
	// Asked says that the source has told whether it has the topic of a schema registry.
	Asked, HasSchemas bool
	// Can is what the source lets a link with a purpose sync. Without validation, it is nothing.
	Can config.Protectable
	// Brokers has the configs of the source's brokers if the purpose takes them over, and they could be read.
	Brokers config.Described
	// Unmatched are the warnings about filters that do not fit the names on the source.
	Unmatched []string
	// Topics is set if the command asks for them.
	Topics []SourceTopic
}

// introduction is the first contact of a new link with its other cluster.
type introduction struct {
	local   *connection.Local
	spec    LinkSpec
	configs map[string]string
}

// Introduce makes the first contact of a new link with its other cluster. configs are those of the command, after their check.
func Introduce(ctx context.Context, local *connection.Local, spec LinkSpec, configs map[string]string) (Agreed, error) {
	return (&introduction{local, spec, configs}).agree(ctx)
}

func (i *introduction) other() string { return SideOf(i.configs) }

// SideOf says what the other cluster of a link with these configs is called.
func SideOf(configs map[string]string) string {
	if settings.ModeOf(configs) == config.ModePush {
		return "target"
	}
	return "source"
}

// agree returns the other cluster's id, and the id of the link on both clusters. The link that is created second takes the id of the first. Two that
// are created at the same moment, or without a connection, compute the same id.
func (i *introduction) agree(ctx context.Context) (Agreed, error) {
	spec, set := i.spec, i.configs
	deal := Agreed{Remote: spec.RemoteClusterID}
	var err error
	if spec.LinkID != "" {
		if deal.ID, err = kafka.ParseTopicID(spec.LinkID); err != nil {
			return deal, failure.OfRequest("The cluster link id %q is not valid: %v.", spec.LinkID, err)
		}
	}
	own := i.local.Metadata.Image().Cluster.ID
	if spec.RemoteClusterID == own {
		return deal, failure.OfSource("create the link", connection.SelfLink(own))
	}
	mode, inbound := settings.ModeOf(set), settings.ConnectionOf(set) == protocol.Inbound
	switch {
	case inbound && spec.RemoteClusterID == "":
		return deal, failure.OfRequest("A link with %s=%s opens no connections, so it cannot read the id of the other cluster. Give that id.",
			settings.KeyConnection, protocol.Inbound)
	case inbound && mode == protocol.Bidirectional && spec.LinkID != "":
		return deal, failure.OfRequest("Unexpected cluster link id. Should not be provided for bi-directional cluster link with inbound connections.")
	case mode == protocol.Source && !spec.Validate && spec.LinkID == "" && spec.RemoteClusterID == "":
		return deal, failure.OfRequest("A link with the mode SOURCE has the same id as the link on the destination cluster. Let the command validate the link, " +
			"or give cluster_link_id or the id of the destination cluster.")
	case !inbound:
		if deal, err = i.connect(ctx, deal); err != nil {
			return deal, err
		}
	}
	if deal.ID.IsZero() {
		deal.ID = kafka.NewTopicID()
		linkInfo := protocol.LinkInfo{Name: spec.Name, Mode: mode, Connection: settings.ConnectionOf(set)}
		if linkInfo.TwoSided() && deal.Remote != "" {
			deal.ID = protocol.LinkID(spec.Name, own, deal.Remote)
		}
	}
	return deal, nil
}

// connect asks the other cluster for its id, and about the link there. Without validation, a cluster that is not reachable is no error: the link is
// created, and recovers automatically.
func (i *introduction) connect(ctx context.Context, deal Agreed) (Agreed, error) {
	ctx, cancel := context.WithTimeout(ctx, ReachMax)
	defer cancel()
	spec := i.spec
	s, err := settings.Read(spec.Name, i.configs)
	if err != nil {
		return deal, failure.OfRequest("%v.", err)
	}
	s.Source.Logger = i.local.Logger
	src, err := i.local.Dial(s.Source)
	if err != nil {
		return deal, failure.OfSource("use the link's configs", err)
	}
	defer src.Close()
	if !spec.Validate && spec.RemoteClusterID != "" {
		return deal, nil
	}
	answer, err := src.Probe(ctx)
	if err != nil {
		if !spec.Validate {
			return deal, nil
		}
		return deal, failure.OfSource("reach the "+i.other()+" cluster", err)
	}
	if own := i.local.Metadata.Image().Cluster.ID; answer.ClusterID == own {
		return deal, failure.OfSource("create the link", connection.SelfLink(own))
	}
	if spec.RemoteClusterID != "" && spec.RemoteClusterID != answer.ClusterID {
		return deal, failure.OfSource("create the link", connection.WrongCluster(spec.RemoteClusterID, answer.ClusterID))
	}
	deal.Remote = answer.ClusterID
	if !spec.Validate {
		return deal, nil
	}
	if deal.Warnings, err = CheckBrokers(ctx, src, answer, i.other()); err != nil {
		return deal, err
	}
	if found, err := src.Topics(ctx, []string{config.SchemasTopic}); err == nil && len(found) == 1 {
		deal.HasSchemas = found[0].Err == nil
		deal.Asked = deal.HasSchemas || kafka.CodeOf(found[0].Err) == kafka.UnknownTopicOrPartition
	}
	if i.configs[config.LinkPurpose] != "" {
		deal.Can, _ = Allows(ctx, src, &api.Protection{}) // the check names what is not synced
	}
	if purpose.Of(i.configs[config.LinkPurpose], false).TakesOver && i.configs[config.TargetLink] == "" {
		deal.Brokers, _ = src.BrokerConfigs(ctx, answer.Brokers) // the check names what is not taken over
	}
	if i.other() == "source" && settings.ModeOf(i.configs) != protocol.Source {
		deal.Unmatched = FilterWarnings(ctx, src, i.configs)
	}
	if spec.ListTopics {
		list, err := src.Topics(ctx, nil)
		if err != nil {
			return deal, failure.OfSource("list the topics of the source cluster", err)
		}
		deal.Topics = sourceTopicsOf(i.local.Metadata.Image(), s.Prefix, list)
	}
	plain, secrets := settings.Split(i.configs)
	own := &meta.Link{ID: deal.ID, Name: spec.Name, RemoteClusterID: deal.Remote, Configs: plain, Secrets: secrets}
	return i.compare(ctx, src, own, s, deal)
}

// CheckBrokers connects to every broker that the source advertises, because records are fetched from all of them. It also returns what they lack.
func CheckBrokers(ctx context.Context, src source.Client, answer source.Probe, side string) (warnings []string, err error) {
	for _, b := range src.ProbeBrokers(ctx, answer.Brokers) {
		if b.Err != nil {
			e := failure.OfSource(fmt.Sprintf("reach broker %d of the %s, which advertises %s", b.ID, side, b.Address), b.Err)
			failure, isKnown := errors.AsType[*source.Error](b.Err)
			isOtherCluster := isKnown && failure.Class == source.OtherCluster
			isAboutLogin := e.Code == string(mirror.Authentication) || e.Code == string(mirror.Misconfiguration)
			if isOtherCluster || !isAboutLogin {
				e.Hint = "This cluster must reach every broker of the " + side + ". If an address does not lead there from here, as localhost in a " +
					"container, correct advertised.listeners of that broker, or set " + settings.KeyAddressMap + "."
			}
			return nil, e
		}
		if b.WithoutEpochs && len(warnings) == 0 {
			warnings = append(warnings, fmt.Sprintf("Broker %d of the source does not support OffsetForLeaderEpoch. Mirroring works, but if the "+
				"source loses records in an unclean leader election, the mirror topic fails and must be created again.", b.ID))
		}
	}
	return warnings, nil
}

// compare asks the other cluster about the link there, and checks that both match.
func (i *introduction) compare(ctx context.Context, src source.Client, own *meta.Link, set settings.Settings, deal Agreed) (Agreed, error) {
	linkInfo := i.local.Link(own)
	answer, err := i.local.Hello(ctx, src, own)
	if err != nil {
		return deal, notIntroduced(linkInfo, deal.Remote, err)
	}
	switch {
	case !linkInfo.TwoSided():
	case answer.Link != nil:
		if err := protocol.Fit(i.local.Metadata.Image().Cluster.ID, linkInfo, *answer.Link); err != nil {
			return deal, failure.OfRequest("Cannot create the link: %v.", err)
		}
		deal.ID = answer.Link.ID
		own.ID = deal.ID
		if linkInfo.OpensFor(answer.Link) {
			return deal, i.tryReverse(ctx, src, own, set)
		}
	case linkInfo.Mode == protocol.Source:
		err := connection.MissingLink(own.Name)
		return deal, &failure.Error{Kind: failure.BadRequest, Code: errcode.Of(err), Text: err.Error(), Err: err}
	}
	return deal, nil
}

// notIntroduced is the error if the other cluster did not say who it is. It is nil if the link does not need that.
func notIntroduced(linkInfo protocol.LinkInfo, cluster string, err error) error {
	var wrong *errcode.WrongClusterError
	switch {
	case errors.As(err, &wrong):
		return failure.OfSource("create the link", err)
	case !linkInfo.TwoSided():
		return nil // any Kafka cluster may be mirrored
	case errcode.AnswerOf(err) == errcode.NotHawser:
		return &failure.Error{Kind: failure.BadRequest, Code: string(mirror.InvalidRequest), Err: err,
			Text: fmt.Sprintf("Cluster %s is not a hawser cluster. A link with the mode %s needs hawser on both clusters.", cluster, linkInfo.Mode),
			Hint: "To mirror topics of Apache Kafka, create a link with link.mode=DESTINATION and connection.mode=OUTBOUND on the destination cluster."}
	case errcode.AnswerOf(err) == errcode.Refused:
		return forbidden(err)
	}
	return failure.OfSource("read the link on the other cluster", err)
}

// forbidden is like refused, but gives a missing permission its own kind.
func forbidden(err error) *failure.Error {
	out := failure.Refused(err)
	if errcode.KafkaReason(err) == mirror.Authorization {
		out.Kind = failure.Forbidden
	}
	return out
}

// tryReverse checks, before a link is created that opens reverse connections, that it can connect to its own cluster, and that the other cluster
// accepts connections.
func (i *introduction) tryReverse(ctx context.Context, src source.Client, own *meta.Link, set settings.Settings) error {
	near, err := i.local.Connect(set)
	if err == nil {
		defer near.Close()
		_, err = near.Probe(ctx)
	}
	if err != nil {
		failed := &reverseconn.LocalError{Err: err}
		return &failure.Error{Kind: failure.BadRequest, Code: failed.ReasonCode(), Err: err, Text: "Cannot create the link: " + failed.Error() + ".",
			Hint: "Set local.listener.name, local.security.protocol and the local.sasl. and local.ssl. configs as for a client of this cluster."}
	}
	ask := protocol.Ask{Key: protocol.Connect, Body: protocol.ConnectRequest{}.Encode()}
	_, err = src.Call(ctx, &protocol.Request{Ask: ask, Link: own.ID, Caller: i.local.Metadata.Image().Cluster.ID, Callee: own.RemoteClusterID})
	switch {
	case err == nil, kafka.CodeOf(err) == kafka.ThrottlingQuotaExceeded:
		return nil
	case errcode.KafkaReason(err) == mirror.Authorization:
		return forbidden(err)
	}
	return failure.OfSource("offer connections to the other cluster", err)
}

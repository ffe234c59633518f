package task

import (
	"context"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/state/mirror"
)

// syncOffsets is a run of ConsumerOffsetSync. It copies offsets to the mirror topics here (LOCAL_MIRROR). On a bidirectional link, it also copies
// offsets from the other cluster's mirror topics to the topics here that they mirror (REMOTE_MIRROR).
func (t *Tasks) syncOffsets(ctx context.Context) Result {
	res := t.syncAndDrop(ctx)
	if res.Err == nil && len(t.offsets.Here.Mirrors()) > 0 {
		if err := t.syncGroupConfigs(ctx); err != nil {
			res.Problems = append(res.Problems, mirror.Problem{Code: errcode.Of(err), Text: err.Error()})
		}
	}
	if !t.syncsRemote() || ctx.Err() != nil {
		return res
	}
	mirrors, err := t.readRemoteMirrors(ctx)
	if err != nil {
		err = fmt.Errorf("read the other cluster's mirror topics: %w", err)
		res.Problems = append(res.Problems, mirror.Problem{Code: errcode.Of(err), Text: err.Error()})
		return res
	}
	back := t.remoteOffsets.Over(ctx, mirrors)
	res.Problems = append(res.Problems, back.Problems...)
	res.Changed += back.Changed
	return res
}

func (t *Tasks) syncsRemote() bool {
	set := t.link.Settings()
	return set.Mode == protocol.Bidirectional && set.Offsets.Filters.NamesRemote()
}

// syncRemoteGroups copies the offsets of some of the other cluster's groups to the topics here that it mirrors. It asks for these each time,
// because after a failover there, offsets are positions in other records.
func (t *Tasks) syncRemoteGroups(ctx context.Context, groups []string) {
	if !t.syncsRemote() || !slices.ContainsFunc(groups, t.remoteOffsets.Matches()) {
		return
	}
	mirrors, err := t.readRemoteMirrors(ctx)
	if err == nil {
		var counts OffsetCounts
		_, counts, err = t.remoteOffsets.SyncGroups(ctx, mirrors, groups)
		t.count(counts)
	}
	if err != nil {
		t.broker.Logger.Debug("cannot sync offsets from the other cluster's mirror topics yet", "link", t.name, "error", err)
	}
}

// remoteFilters are the group filters of the link on the other cluster, as it last told them.
func (t *Tasks) remoteFilters() config.Filters {
	remote, _ := t.link.Link()
	if remote == nil {
		return config.Filters{}
	}
	filters, err := config.ParseGroupFilters(remote.Groups)
	if err != nil {
		t.broker.Logger.Warn("cannot read the group filters of the link on the other cluster", "link", t.name, "error", err)
	}
	return filters
}

// MirroredThere returns the topics of this cluster that the other one mirrors.
func (t *Tasks) MirroredThere(ctx context.Context) (map[string]bool, error) {
	list, err := t.readRemoteMirrors(ctx)
	if err != nil {
		return nil, err
	}
	mirrored := make(map[string]bool, len(list))
	for _, m := range list {
		mirrored[m.Topic] = true
	}
	return mirrored, nil
}

// pagesMax is how many pages of the other cluster's mirror topics are read at most.
const pagesMax = 100

// readRemoteMirrors lists the other cluster's mirror topics of this cluster's topics, with the roles exchanged: the source is the other cluster's
// topic. It skips topics that were created again since.
func (t *Tasks) readRemoteMirrors(ctx context.Context) ([]Mirror, error) {
	var list []Mirror
	after := ""
	for range pagesMax {
		body, err := t.link.Call(ctx, protocol.Ask{Key: protocol.DescribeMirrors, Body: protocol.MirrorsRequest{After: after}.Encode()})
		if err != nil {
			return nil, err
		}
		page, err := protocol.DecodeMirrorsAnswer(body)
		if err != nil {
			return nil, err
		}
		img := t.broker.Metadata.Image()
		for _, m := range page.Mirrors {
			after = m.Topic
			topic := img.Topics[img.TopicIDs[m.Source]]
			if topic != nil && topic.ID == m.SourceID {
				list = append(list, Mirror{ID: topic.ID, Topic: topic.Name, Source: m.Topic, Partitions: topic.Partitions})
			}
		}
		if !page.More || len(page.Mirrors) == 0 {
			break
		}
	}
	return list, nil
}

package link

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

// Mirrors lists mirror topics, sorted by link and topic. An empty link or status selects all.
func (ls *Links) Mirrors(link, status string) ([]MirrorInfo, error) {
	if link == "" {
		return ls.MirrorsOf(nil, status)
	}
	if _, _, err := ls.named(link); err != nil {
		return nil, err
	}
	return ls.MirrorsOf([]string{link}, status)
}

// MirrorsOf lists the mirrors of the links with these names, or of all.
func (ls *Links) MirrorsOf(links []string, status string) ([]MirrorInfo, error) {
	list, err := ls.mirrors(links, status)
	if !slices.ContainsFunc(list, func(m MirrorInfo) bool { return m.storing }) {
		return list, err
	}
	awaitStored(ls.env.Metadata, list)
	return ls.mirrors(links, status)
}

func (ls *Links) mirrors(links []string, status string) ([]MirrorInfo, error) {
	img := ls.env.Metadata.Image()
	status, err := parseStatus(status)
	if err != nil {
		return nil, err
	}
	h := hearOf(ls, img, links)
	list := []MirrorInfo{}
	for _, rec := range sortedLinks(img, links) {
		addTarget := ls.targetFigures(img, rec)
		for _, m := range stored.Mirrors(img, rec.ID) {
			info := ls.mirrorInfo(img, rec, m, h)
			addTarget(m, &info)
			if status == "" || info.Status == status {
				list = append(list, info)
			}
		}
	}
	return list, nil
}

// Mirror describes one mirror of a link by its topic's name here.
func (ls *Links) Mirror(link, topic string) (MirrorInfo, error) {
	img, rec, err := ls.named(link)
	if err != nil {
		return MirrorInfo{}, err
	}
	m, err := mirrorNamed(img, rec, topic)
	if err != nil {
		return MirrorInfo{}, err
	}
	info := ls.mirrorInfo(img, rec, m, hear(ls, ReportAsked{Links: []kafka.TopicID{rec.ID}, Topic: m.Topic.ID}))
	if !info.storing {
		ls.targetFigures(img, rec)(m, &info)
		return info, nil
	}
	awaitStored(ls.env.Metadata, []MirrorInfo{info})
	img = ls.env.Metadata.Image()
	if m, err = mirrorNamed(img, rec, topic); err != nil {
		return MirrorInfo{}, err
	}
	return ls.mirrorInfo(img, rec, m, hear(ls, ReportAsked{Links: []kafka.TopicID{rec.ID}, Topic: m.Topic.ID})), nil
}

// storedMax bounds the wait for a stop to be stored. That takes milliseconds, unless the metadata cannot be written.
const storedMax = time.Second

// awaitStored waits for mirrors whose partitions accept records already while STOPPED is being stored. STOPPED is shown once it is stored,
// so that the next command works. The wait keeps a writable topic from showing another status.
func awaitStored(metadata Metadata, list []MirrorInfo) {
	ctx, cancel := context.WithTimeout(context.Background(), storedMax)
	defer cancel()
	metadata.Watch(ctx, func(_, img *meta.Image) {
		for _, m := range list {
			if rec := img.Mirrors[img.TopicIDs[m.Topic]]; m.storing && rec != nil && rec.State == mirror.Stopping.String() {
				return
			}
		}
		cancel()
	})
}

func mirrorNamed(img *meta.Image, link *meta.Link, topic string) (stored.Mirror, error) {
	id, is := img.TopicIDs[topic]
	rec := img.Mirrors[id]
	if !is || rec == nil || rec.Link != link.ID || img.Topics[id] == nil || kafka.IsInternal(topic) {
		return stored.Mirror{}, &Error{Kind: NotFound, Code: string(mirror.UnknownTopicOrPartition), Text: "Topic '" + topic +
			"' is not a mirror topic of cluster link '" + link.Name + "'.",
			Hint: "To list the mirror topics of all links, use 'hawser mirror list' or GET …/links/-/mirrors."}
	}
	return stored.NewMirror(rec, img.Topics[id]), nil
}

// MirrorOf finds the mirror record behind a topic's name, if it is or was one, for
// DescribeConfigs and refusals; live is false once it is STOPPED.
//
// It does not ask other brokers, so the lags of their partitions are unknown.
func (ls *Links) MirrorOf(topic string) (info MirrorInfo, live, ok bool) {
	return mirrorOf(ls, topic, func(stored.Mirror) *heard { return nil })
}

func mirrorOf(ls *Links, topic string, listen func(stored.Mirror) *heard) (info MirrorInfo, live, ok bool) {
	img := ls.env.Metadata.Image()
	id, is := img.TopicIDs[topic]
	rec := img.Mirrors[id]
	if !is || rec == nil || img.Topics[id] == nil || img.Links[rec.Link] == nil {
		return MirrorInfo{}, false, false
	}
	m := stored.NewMirror(rec, img.Topics[id])
	return ls.mirrorInfo(img, img.Links[rec.Link], m, listen(m)), m.State.Live(), true
}

// storedMirror is what is stored about a mirror topic.
func storedMirror(link *meta.Link, m stored.Mirror) MirrorInfo {
	info := MirrorInfo{
		Link: link.Name, Topic: m.Topic.Name, SourceTopic: m.Rec.SourceTopic, Partitions: m.Topic.Partitions,
		Status: mirror.Status(m.State, mirror.LinkUnknown, mirror.SourceReachable),
		Err:    string(mirror.NoError), StateMs: m.Rec.StateMs,
	}
	if m.Rec.Error != "" {
		info.Err, info.ErrText = m.Rec.Error, m.Rec.ErrorText
	}
	if _, err := mirror.ParseState(m.Rec.State); err != nil {
		info.Err, info.ErrText = string(mirror.UnsupportedMirrorState), err.Error()
	}
	return info
}

func (ls *Links) mirrorInfo(img *meta.Image, link *meta.Link, m stored.Mirror, h *heard) MirrorInfo {
	info := storedMirror(link, m)
	if stored.Destination(link) == stored.Target {
		place := stored.PlaceOf(img, link.ID, m.Topic.Name)
		info.LiveOn, info.CopyOn = place.Live.String(), place.Copy.String()
		info.OfPair = stored.IsPair(link)
	}
	if !m.State.Live() {
		info.GoneBack = slices.Clone(stored.GoneBack(img, m.Rec))
	}
	r := ls.runner(link.ID)
	if r == nil {
		info.Lags = lags(img, m, view{}, ls.env.Now())
		showMove(img, m, &info)
		return info
	}
	auto := r.remote.Settings().AutoCreate
	info.Selected = auto.Enabled && !auto.Filters.Empty() && topicplan.Selects(auto.Filters, m.Rec.SourceTopic)
	v := r.view(img, m, h)
	info.Status = v.status(m.State)
	info.StateMs = v.sinceMs(info.Status, m.Rec.StateMs)
	info.storing = v.writing
	info.Lags = lags(img, m, v, ls.env.Now())
	v.showRecopy(m, &info)
	switch {
	case info.Err != string(mirror.NoError) || !m.State.Live():
	case v.judged.Problem.Code == string(mirror.StorageError):
		info.Err, info.ErrText = v.judged.Problem.Code, v.judged.Problem.Text+v.repairText(m)
	case !m.State.Fetches():
	case info.Status == mirror.StatusLinkFailed && v.health.Problem.Code != "", info.Status == mirror.StatusSourceUnavailable && v.health.Problem.Code != "":
		info.Err, info.ErrText = v.health.Problem.Code, v.health.Problem.Text
	case v.judged.Judgement != fetchplan.Well:
		info.Err, info.ErrText = v.judged.Problem.Code, v.judged.Problem.Text
	}
	info.TransitionErrors = coded(r.notes.Noted(m.Topic.ID))
	r.showFailback(img, m, &info)
	showMove(img, m, &info)
	r.showWindow(m, &info)
	if n, known := r.stranded.Count(m.Rec); known && !m.State.Live() {
		info.Stranded = &n
	}
	if m.Rec.Hold != nil {
		info.TransitionErrors = append(info.TransitionErrors, Coded{string(mirror.InUseByRestore), stored.Facts(m).Bound()})
	}
	return info
}

// Entries returns the read-only configs that describe a current or former mirror topic, or nil for other topics.
func (ls *Links) Entries(topic string) []ConfigEntry {
	img := ls.env.Metadata.Image()
	info, _, is := mirrorOf(ls, topic, func(m stored.Mirror) *heard {
		return hear(ls, ReportAsked{Links: []kafka.TopicID{m.Rec.Link}, Topic: m.Topic.ID})
	})
	if !is {
		return nil
	}
	lag := MaxLag(info.Lags)
	remote := ""
	if link := img.Links[img.LinkIDs[info.Link]]; link != nil {
		remote = link.RemoteClusterID
	}
	var list []ConfigEntry
	for _, e := range []struct{ name, value string }{
		{topicplan.ConfigMirrorError, info.Err},
		{topicplan.ConfigMirrorLag, strconv.FormatInt(lag, 10)},
		{topicplan.ConfigMirrorLink, info.Link},
		{topicplan.ConfigMirrorSourceCluster, remote},
		{topicplan.ConfigMirrorSourceTopic, info.SourceTopic},
		{topicplan.ConfigMirrorState, info.Status},
	} {
		list = append(list, ConfigEntry{Name: e.name, Value: &e.value, ReadOnly: true})
	}
	return list
}

// repairText says that damaged partitions are copied again, or why not yet.
func (v view) repairText(m stored.Mirror) string {
	if m.Rec.Recopy != nil {
		return ". It is being copied from the source again. You do not need to do anything"
	}
	if why := v.uncopied; why != "" {
		return ". " + why
	}
	return ""
}

// showRecopy says how far a mirror topic is copied again, or why it is not.
func (v view) showRecopy(m stored.Mirror, info *MirrorInfo) {
	why := v.uncopied
	if m.Rec.Recopy == nil {
		if why != "" && info.Err == string(mirror.DeletionsMissed) {
			info.ErrText += "; " + why
		}
		return
	}
	done := 0
	for p := range v.parts {
		one := v.parts[p].recopy
		if p >= len(info.Lags) || one == nil || one.Left {
			continue
		}
		lag := &RecopyLag{State: RecopyWaiting, Offset: one.Offset, End: one.End}
		switch {
		case one.Taken:
			lag.State = RecopyDone
			done++
		case one.Copying:
			lag.State = RecopyCopying
		}
		info.Lags[p].Recopy = lag
	}
	if info.Err == string(mirror.DeletionsMissed) {
		info.ErrText += fmt.Sprintf(". It is being copied from the source again. %d of %d partitions are complete", done, len(v.parts))
		if why != "" {
			info.ErrText += "; " + why
		}
	}
}

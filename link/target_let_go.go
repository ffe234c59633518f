package link

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/pushing/push"
	"github.com/hawserio/hawser/link/recovery/aside"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/promoteplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

// A link lets go of a moved topic when its copy is deleted. Nothing changes on either Kafka, and a fence stays with the link.

// checkLetGo returns an error while the link would move the topic again, or the target lacks records that the operator has not given up.
func (ls *Links) checkLetGo(ctx context.Context, img *meta.Image, m stored.Mirror) error {
	link, r, name := img.Links[m.Rec.Link], ls.runner(m.Rec.Link), m.Topic.Name
	if link == nil || r == nil {
		return kafka.Errorf(kafka.LeaderNotAvailable, "The link of topic '%s' is starting. Try again.", name)
	}
	if len(r.deletedOnBoth(ctx, img, []stored.Mirror{m})) > 0 {
		return ls.letGo(ctx, link, name)
	}
	if auto := r.remote.Settings().AutoCreate; auto.Enabled && auto.Filters.Match(m.Rec.SourceTopic) {
		return kafka.Errorf(kafka.InvalidRequest, "Topic '%s' has moved to the target of its link, which would mirror it again. First add '!%s' to the "+
			"list of '%s'. Without this copy, the link no longer notices forgotten producers.", name, name,
			shellword.Command("hawser link update", link.Name, "--auto-mirror"))
	}
	left := r.leftOnSource(ctx, link, []stored.Mirror{m})
	left = slices.Concat(left, r.uncounted(ctx, img, link, m), keptAside(img, link, m))
	if len(left) > 0 {
		return kafka.Errorf(kafka.InvalidRequest, "Topic '%s' is not deleted, because no repair is possible afterwards. %s If the topic is live on the "+
			"source again, acknowledge this: the source keeps all that it has.", name, strings.Join(left, " "))
	}
	return ls.letGo(ctx, link, name)
}

// letGo comes before the deletion of a copy.
func (ls *Links) letGo(ctx context.Context, link *meta.Link, topic string) error {
	if err := aside.SettleDelivered(ctx, ls.broker, link.ID); err != nil {
		return err
	}
	return ls.forgetAcknowledged(ctx, link, topic)
}

// uncounted names what the look at the source does not find. Unlike the end of a link, letting go can wait for a source that is down.
func (r *runner) uncounted(ctx context.Context, img *meta.Image, link *meta.Link, m stored.Mirror) (texts []string) {
	if topicplan.Acknowledges(settings.Acknowledged(link), promoteplan.RecordsStranded, m.Topic.Name) {
		return nil
	}
	if _, known := r.stranded.Count(m.Rec); !known || !r.remote.Reachable() {
		texts = append(texts, "It is unknown whether the source has new records.")
	}
	if rec := stored.MovePush(img, m.Rec); rec != nil {
		if found, err := push.Unpushed(ctx, r.ls.broker, []*meta.Push{rec}); err != nil {
			texts = append(texts, fmt.Sprintf("It is unknown whether hawser has records that the target lacks: %v.", err))
		} else if n := found[rec.ID()]; n > 0 {
			texts = append(texts, fmt.Sprintf("The target lacks up to %d of the records that hawser has.", n))
		}
	}
	if len(texts) == 0 {
		return nil
	}
	return append(texts, "To give them up, run '"+shellword.Command("hawser link check", link.Name, "--acknowledge", promoteplan.RecordsStranded+":"+m.Topic.Name)+"'.")
}

// forgetAcknowledged removes the acknowledgements that would hide the forgotten clients of a topic that moves again.
func (ls *Links) forgetAcknowledged(ctx context.Context, link *meta.Link, topic string) error {
	all := settings.Acknowledged(link)
	rest := slices.DeleteFunc(slices.Clone(all), func(entry string) bool {
		ofFailover := entry == promoteplan.RecordsMayBeMissing || entry == promoteplan.RecordsMayBeMissing+":"+topic
		ofKept := entry == string(mirror.UnreadNotMirrored)+":"+topic
		return ofFailover || ofKept || entry == promoteplan.RecordsStranded+":"+topic || strings.HasPrefix(entry, promoteplan.OffsetsStranded+":"+topic+"/")
	})
	if len(rest) == len(all) {
		return nil
	}
	return ls.AlterConfigs(ctx, link.Name, []AlterConfig{{Name: "check.acknowledged", Value: new(strings.Join(rest, ","))}}, false)
}

func keptAside(img *meta.Image, link *meta.Link, m stored.Mirror) (texts []string) {
	for _, a := range stored.SetAside(img, link.ID) {
		if a.Name == m.Topic.Name && (a.Owed(img) || a.Held(img) > 0) {
			texts = append(texts, fmt.Sprintf("Hawser has records that the target lacks. '%s' says how to deliver them, and '%s' gives them up.",
				shellword.Command("hawser link status", link.Name), shellword.Command("hawser topic delete", a.Topic.Name)))
		}
	}
	return texts
}

package link

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/check/stranded"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A link lets go of a moved topic when its copy is deleted. Nothing changes on either Kafka, and a fence stays with the link.

// letGoMax limits the last look at the source.
const letGoMax = 8 * time.Second

// checkLetGo returns an error while the link would move the topic again, or the target lacks records that the operator has not given up.
func (ls *Links) checkLetGo(ctx context.Context, img *meta.Image, m stored.Mirror) error {
	link, r, name := img.Links[m.Rec.Link], ls.runner(m.Rec.Link), m.Topic.Name
	if link == nil || r == nil {
		return kafka.Errorf(kafka.LeaderNotAvailable, "The link of topic '%s' is starting. Try again.", name)
	}
	if auto := r.remote.Settings().AutoCreate; auto.Enabled && auto.Filters.Match(m.Rec.SourceTopic) {
		return kafka.Errorf(kafka.InvalidRequest, "Topic '%s' has moved to the target of its link, which would mirror it again. First add '!%s' to the "+
			"list of '%s'. Without this copy, the link no longer notices forgotten producers.", name, name,
			shellword.Command("hawser link update", link.Name, "--auto-mirror"))
	}
	finding := readiness.Finding{Code: "RECORDS_STRANDED", Subject: name}
	if finding.AcknowledgedBy(settings.Acknowledged(link)) {
		return ls.useUp(ctx, link, finding.Code+":"+name)
	}
	lacking := keptAside(img, m) + r.onlyOnSource(ctx, img, m)
	if lacking == "" {
		return nil
	}
	return kafka.Errorf(kafka.InvalidRequest, "Topic '%s' is not deleted, because no repair is possible afterwards. %sIf the target needs such records, "+
		"follow '%s'. If not, or if the topic is live on the source again, first run '%s'.", name, lacking, shellword.Command("hawser link status", link.Name),
		shellword.Command("hawser link check", link.Name, "--acknowledge", finding.Code+":"+name))
}

// useUp removes an acknowledgement, which would hide the forgotten producers of a topic that moves again.
func (ls *Links) useUp(ctx context.Context, link *meta.Link, entry string) error {
	rest := slices.DeleteFunc(settings.Acknowledged(link), func(one string) bool { return one == entry })
	return ls.AlterConfigs(ctx, link.Name, []AlterConfig{{Name: "check.acknowledged", Value: new(strings.Join(rest, ","))}}, false)
}

func keptAside(img *meta.Image, m stored.Mirror) (text string) {
	for _, a := range stored.SetAside(img, m.Rec.Link) {
		if a.Name == m.Topic.Name && (a.Owed(img) || a.Held(img) > 0) {
			text += "Hawser has records that the target lacks, in topic '" + a.Topic.Name + "'. "
		}
	}
	return text
}

func (r *runner) onlyOnSource(ctx context.Context, img *meta.Image, m stored.Mirror) string {
	ctx, cancel := context.WithTimeout(ctx, letGoMax)
	defer cancel()
	var n int64
	src, err := r.remote.Source()
	if err == nil {
		n, err = stranded.CountNow(ctx, src, img, m)
	}
	switch {
	case err != nil:
		return fmt.Sprintf("It is unknown whether the source has new records: %v. ", err)
	case n > 0:
		return fmt.Sprintf("Only the source has up to %d of its records. ", n)
	}
	return ""
}

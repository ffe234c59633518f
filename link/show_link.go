package link

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/link/clients"
	"github.com/hawserio/hawser/link/local/outage"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// List describes all links, by name.
func (ls *Links) List() []Info { return ls.ListOf(nil) }

// ListOf describes the links with these names, or all.
func (ls *Links) ListOf(names []string) []Info {
	img := ls.env.Metadata.Image()
	h := hearOf(ls, img, names)
	list := make([]Info, 0, len(img.Links))
	for _, rec := range sortedLinks(img, names) {
		list = append(list, ls.info(img, rec, h))
	}
	return list
}

// sortedLinks returns the links with these names, or all, by name.
func sortedLinks(img *meta.Image, names []string) []*meta.Link {
	list := make([]*meta.Link, 0, len(img.Links))
	for _, rec := range img.Links {
		if names == nil && !stored.IsHidden(rec) || slices.Contains(names, rec.Name) {
			list = append(list, rec)
		}
	}
	slices.SortFunc(list, func(a, b *meta.Link) int { return strings.Compare(a.Name, b.Name) })
	return list
}

// Describe describes one link.
func (ls *Links) Describe(name string) (Info, error) {
	img, rec, err := ls.named(name)
	if err != nil {
		return Info{}, err
	}
	return ls.info(img, rec, hearOf(ls, img, []string{name})), nil
}

func storedInfo(img *meta.Image, rec *meta.Link) Info {
	info := Info{
		Name: rec.Name, ID: rec.ID.String(), RemoteClusterID: settings.Connecting(img, rec).RemoteClusterID, RehearsedMs: rec.RehearsedMs,
		Mode: settings.ModeOf(rec.Configs), Topics: []string{},
		Connection: settings.ConnectionOf(rec.Configs), Clients: string(clients.SideOf(rec)),
		State: mirror.LinkUnknown.String(), Err: string(mirror.NoError), Categories: map[string]int32{},
	}
	mirrors := stored.Mirrors(img, rec.ID)
	if stored.TargetName(rec) == "" { // its topics never accept writes here
		info.Outage = outage.Describe(img, rec.ID, mirrors)
	}
	for _, m := range mirrors {
		info.Topics = append(info.Topics, m.Topic.Name)
	}
	return info
}

func (ls *Links) info(img *meta.Image, rec *meta.Link, h *heard) Info {
	info := storedInfo(img, rec)
	r := ls.runner(rec.ID)
	if r == nil {
		return info
	}
	health := r.remote.Health()
	other, problem := r.remote.Link()
	if other != nil {
		info.RemoteState, info.RemoteConnection = other.State, other.Connection
	}
	if problem.Code != "" {
		info.RemoteState, info.RemoteText = problem.Code, problem.Text
	}
	info.State = health.State.String()
	if health.Problem.Code != "" && health.State != mirror.LinkActive {
		info.Err, info.ErrText = health.Problem.Code, withSwapHint(health.Problem.Text, img, rec)
	}
	info.Waiting, info.Lent = r.remote.ReverseConnections()
	tasks := r.tasks.Infos()
	if set := (pushingLink{r.procedures()}).Settings(); set.Mode == config.ModePush {
		acls, quotas := r.pushes.SyncProblems()
		tasks = r.tasks.PushInfos(set.Push, acls, quotas)
	}
	for _, t := range tasks {
		info.Tasks = append(info.Tasks, Task{Name: t.Name, State: t.State, Errors: coded(t.Problems)})
	}
	info.Fetches = r.partitions.Times()
	for _, m := range stored.Mirrors(img, rec.ID) {
		for _, p := range r.view(img, m, h).parts {
			info.Categories[mirror.CategoryOf(m.State, p.part)]++
		}
	}
	return info
}

// withSwapHint completes the error of a link whose pair is reversed. The user sees it beside the typed address, which is that of the other Kafka.
func withSwapHint(text string, img *meta.Image, rec *meta.Link) string {
	other := settings.Connecting(img, rec)
	if other == rec {
		return text
	}
	return fmt.Sprintf("%s. Since the failover, link '%s' uses the address and login of link '%s', so make any change to them there.",
		strings.TrimSuffix(text, "."), rec.Name, other.Name)
}

func coded(problems []mirror.Problem) []Coded {
	var list []Coded
	for _, p := range problems {
		list = append(list, Coded{p.Code, p.Text})
	}
	return list
}

// OwnClients describes the links that move clients or forward.
func (ls *Links) OwnClients() []clients.ClientStatus {
	return ls.ClientsOf(sortedLinks(ls.env.Metadata.Image(), nil))
}

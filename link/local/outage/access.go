package outage

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

func accessOf(img *meta.Image) *meta.Access {
	access, salts := &meta.Access{Users: map[string]string{}}, map[string][]string{}
	for _, a := range img.ACLs {
		access.ACLs = append(access.ACLs, *a)
	}
	for _, q := range img.Quotas {
		access.Quotas = append(access.Quotas, *q)
	}
	for key, s := range img.Scrams {
		salts[key.User] = append(salts[key.User], s.Salt.Reveal())
	}
	for user, list := range salts {
		slices.Sort(list)
		access.Users[user] = fmt.Sprintf("%.8x", sha256.Sum256([]byte(strings.Join(list, ""))))
	}
	return access
}

// pagesOf splits access into at least one page of about bytesAtOnce.
func pagesOf(link kafka.TopicID, access *meta.Access) []*meta.AccessPage {
	const entryBytes = 200 // without its names
	pages := []*meta.AccessPage{{Link: link}}
	size := 0
	pageFor := func(nameBytes int) *meta.Access {
		if size > bytesAtOnce {
			pages = append(pages, &meta.AccessPage{Link: link})
			size = 0
		}
		size += entryBytes + nameBytes
		return &pages[len(pages)-1].Access
	}
	for _, a := range access.ACLs {
		page := pageFor(len(a.Principal) + len(a.Resource) + len(a.Host))
		page.ACLs = append(page.ACLs, a)
	}
	for _, q := range access.Quotas {
		page := pageFor(len(fmt.Sprint(q)))
		page.Quotas = append(page.Quotas, q)
	}
	for user, digest := range access.Users {
		page := pageFor(len(user))
		if page.Users == nil {
			page.Users = map[string]string{}
		}
		page.Users[user] = digest
	}
	return pages
}

// accessIn returns what an outage has recorded, or nil. A part of it would make the other ACLs look new.
func accessIn(img *meta.Image, o *meta.Outage) *meta.Access {
	if len(o.Pages) == 0 {
		return o.Access
	}
	all := &meta.Access{Users: map[string]string{}}
	for _, id := range o.Pages {
		page := img.AccessPages[id]
		if page == nil {
			return nil
		}
		all.ACLs = append(all.ACLs, page.Access.ACLs...)
		all.Quotas = append(all.Quotas, page.Access.Quotas...)
		maps.Copy(all.Users, page.Access.Users)
	}
	return all
}

// unusedPages removes the pages of outages that have ended, or that a crash has kept from being stored.
func unusedPages(img *meta.Image, ours func(link kafka.TopicID) bool, coming []kafka.TopicID) (changes []meta.Change) {
	used := map[kafka.TopicID]bool{}
	for _, id := range coming {
		used[id] = true
	}
	for _, o := range img.Outages {
		for _, id := range o.Pages {
			used[id] = true
		}
	}
	for id, page := range img.AccessPages {
		if !used[id] && ours(page.Link) {
			changes = append(changes, meta.DeleteAccessPage(id))
		}
	}
	return changes
}

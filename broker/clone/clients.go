package clone

import (
	"cmp"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"sync"

	"github.com/hawserio/hawser/handler"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/recovery/rehearsal"
	"github.com/hawserio/hawser/rest/api"
)

// A report must fit in one request of 1 MiB.
const (
	namesMax  = 400 << 10 // bytes of JSON for all that was seen
	absentMax = 100 << 10 // bytes of JSON for each list of those that did not come
	nameMax   = 500       // bytes of one name, so that a few long ones leave room for the others
)

// shorten keeps different names apart with a checksum.
func shorten(name string) string {
	if len(name) <= nameMax {
		return name
	}
	return fmt.Sprintf("%s… (%08x)", strings.ToValidUTF8(name[:nameMax], ""), crc32.ChecksumIEEE([]byte(name)))
}

// jsonSize counts escapes too, which have six bytes for one.
func jsonSize(names ...string) int {
	text, _ := json.Marshal(names) //nolint:errchkjson // strings cannot fail
	return len(text)
}

// Clients notes who has used a clone. Its zero value is ready.
type Clients struct {
	mu      sync.Mutex // guards the fields below
	seen    map[fact]bool
	refused map[api.RehearsalRefusal]int64
	bytes   int
	full    bool
}

// fact says that a principal has connected, or has read or written a topic, or that a group has come.
type fact struct{ kind, who, topic string }

// routine are errors that clients get while all is well.
var routine = []kafka.ErrorCode{kafka.MemberIDRequired, kafka.RebalanceInProgress, kafka.UnknownMemberID, kafka.IllegalGeneration,
	kafka.TopicAlreadyExists, kafka.GroupIDNotFound, kafka.ConcurrentTransactions}

// Note implements handler.Deps.Observe.
func (c *Clients) Note(o handler.Observed) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.seen == nil {
		c.seen, c.refused = map[fact]bool{}, map[api.RehearsalRefusal]int64{}
	}
	if o.API != "ApiVersions" && !strings.HasPrefix(strings.ToUpper(o.API), "SASL") { // these come before the login
		c.add(fact{"principal", o.Principal, ""})
	}
	if o.Group != "" {
		c.add(fact{"group", o.Group, ""})
	}
	for kind, topics := range map[string][]string{"read": o.Read, "wrote": o.Wrote} {
		for _, topic := range topics {
			c.add(fact{kind, o.Principal, topic})
		}
	}
	for _, e := range o.Errors {
		if slices.Contains(routine, e.Code) || e.Code.Retriable() && e.Code != kafka.UnknownTopicOrPartition {
			continue
		}
		r := api.RehearsalRefusal{Principal: shorten(o.Principal), API: o.API, Resource: shorten(e.Resource), Error: e.Code.String()}
		if c.refused[r] > 0 || c.hasRoom(100+jsonSize(r.Principal, r.Resource)) {
			c.refused[r]++
		}
	}
}

func (c *Clients) add(f fact) {
	f.who = shorten(f.who)
	if !c.seen[f] && c.hasRoom(jsonSize(f.who, f.topic)) {
		c.seen[f] = true
	}
}

func (c *Clients) hasRoom(bytes int) bool {
	c.bytes += bytes
	c.full = c.full || c.bytes > namesMax
	return !c.full
}

// Observed says who has come, and who of those that the clone knows has not.
func (c *Clients) Observed(of rehearsal.Clone) api.RehearsalObserved {
	c.mu.Lock()
	defer c.mu.Unlock()
	names := map[fact][]string{} // by kind, and for topics by principal
	for f := range c.seen {
		if f.topic == "" {
			names[fact{kind: f.kind}] = append(names[fact{kind: f.kind}], f.who)
		} else {
			names[fact{f.kind, f.who, ""}] = append(names[fact{f.kind, f.who, ""}], f.topic)
		}
	}
	var groups, principals []string
	for _, t := range of.Topics {
		for _, commit := range t.Groups {
			if !c.seen[fact{"group", shorten(commit.Group), ""}] {
				groups = append(groups, shorten(commit.Group))
			}
		}
	}
	for _, t := range of.Topics {
		for _, s := range t.Shares {
			if !c.seen[fact{"group", shorten(s.Group), ""}] {
				groups = append(groups, shorten(s.Group))
			}
		}
	}
	for _, a := range of.ACLs {
		if a.Permission == "ALLOW" && a.Principal != "User:*" && !c.seen[fact{"principal", shorten(a.Principal), ""}] {
			principals = append(principals, shorten(a.Principal))
		}
	}
	o := api.RehearsalObserved{Incomplete: c.full, Principals: []api.RehearsalPrincipal{}, Refused: []api.RehearsalRefusal{}}
	list := func(all []string) []string {
		all = slices.Compact(slices.Sorted(slices.Values(all)))
		o.Incomplete = o.Incomplete || len(all) > api.RehearsalListMax
		return append([]string{}, all[:min(len(all), api.RehearsalListMax)]...)
	}
	absent := func(all []string) []string {
		all, size := list(all), 0
		for i, name := range all {
			size += jsonSize(name)
			if size > absentMax {
				o.Incomplete = true
				return all[:i]
			}
		}
		return all
	}
	o.Groups, o.AbsentGroups, o.AbsentPrincipals = list(names[fact{kind: "group"}]), absent(groups), absent(principals)
	for _, who := range list(names[fact{kind: "principal"}]) {
		o.Principals = append(o.Principals, api.RehearsalPrincipal{Principal: who, Read: list(names[fact{"read", who, ""}]),
			Wrote: list(names[fact{"wrote", who, ""}])})
	}
	for r, count := range c.refused {
		r.Count = count
		o.Refused = append(o.Refused, r)
	}
	slices.SortFunc(o.Refused, func(a, b api.RehearsalRefusal) int {
		return cmp.Or(cmp.Compare(a.Principal, b.Principal), cmp.Compare(a.API, b.API), cmp.Compare(a.Resource, b.Resource), cmp.Compare(a.Error, b.Error))
	})
	if len(o.Refused) > api.RehearsalListMax {
		o.Refused, o.Incomplete = o.Refused[:api.RehearsalListMax], true
	}
	return o
}

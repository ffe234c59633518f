// Package apps decides where the applications of a link are, and which of them cannot follow a switch. Package clients collects the facts. The
// package has no clock and no I/O.
package apps

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest/api"
)

const (
	listedMax = 200
	// sessionTime is how long a cluster can list the members that have left it. Clients choose 45 s by default.
	sessionTime = time.Minute
)

// Client is a program that uses this cluster.
type Client struct {
	Principal, ID, Host string
	Software            Software
	// Link is the link that sends it to the live cluster, or zero.
	Link kafka.TopicID
}

// Act is something that a client does. Without Writes and Refusal, it reads.
type Act struct {
	Client
	Writes          bool            `json:",omitempty"`
	TransactionalID string          `json:",omitempty"`
	Refusal         kafka.ErrorCode `json:",omitempty"`
	// Streams says that the client is part of Kafka Streams. Its group stands for it.
	Streams bool `json:",omitempty"`
}

// Sighting is the last time that a broker has seen an act.
type Sighting struct {
	Act
	Resource string // a topic, or what was refused
	AtMs     int64
}

func (a Act) name() string { return cmp.Or(a.TransactionalID, a.ID, a.Host) }

// Group is a group that has members on this cluster.
type Group struct {
	Name    string
	Follows bool // the link sends them to the live cluster
}

// Facts is what both clusters know of the applications of a link.
type Facts struct {
	NowMs int64
	// Returned says that the source is live again, since ReturnedMs.
	Returned   bool
	ReturnedMs int64

	Groups     []Group
	Sightings  []Sighting
	Incomplete bool
	// Unwritten has the topics that had producers just before the failover, and have got no record since.
	Unwritten []string

	// OnSource has the groups with members on the source. That has listed them without a break since SourceSinceMs, which is 0 if it does not.
	OnSource      []string
	SourceSinceMs int64
	// Before has the groups that had members on the live cluster before the last switch.
	Before []string
	// Arrived has the groups that have had members here since the failover.
	Arrived []string
}

// Locate lists the applications.
func Locate(f Facts) *api.Applications {
	all := slices.Concat(f.groups(), f.clients())
	if !f.Returned {
		for _, topic := range f.Unwritten {
			all = append(all, api.Application{Kind: api.AppWriters, Name: topic, Place: api.AppMissing, Detail: "no record since the failover"})
		}
	}
	order := []string{api.AppRefused, api.AppLeftBehind, api.AppMissing, api.AppArrived}
	slices.SortFunc(all, func(a, b api.Application) int {
		return cmp.Or(slices.Index(order, a.Place)-slices.Index(order, b.Place), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name),
			cmp.Compare(a.Detail, b.Detail))
	})
	all = slices.Compact(all)
	counts := map[string]int{}
	for _, a := range all {
		counts[a.Place]++
	}
	return &api.Applications{
		Arrived:     counts[api.AppArrived],
		LeftBehind:  counts[api.AppLeftBehind],
		Refused:     counts[api.AppRefused],
		Missing:     counts[api.AppMissing],
		SourceKnown: f.SourceSinceMs != 0,
		Incomplete:  f.Incomplete,
		Data:        append([]api.Application{}, all[:min(len(all), listedMax)]...),
	}
}

func (f Facts) isOld(ms int64) bool { return f.NowMs-ms > sessionTime.Milliseconds() }

func (f Facts) groups() (list []api.Application) {
	var here []string
	for _, g := range f.Groups {
		here = append(here, g.Name)
	}
	live, other := here, f.OnSource
	where := "has members on the source"
	settled := f.isOld(f.SourceSinceMs)
	if f.Returned {
		live, other = other, live
		where = "has members on this cluster"
		settled = f.isOld(f.ReturnedMs)
	}
	found := map[string]api.Application{}
	if !f.Returned { // a group that works in batches has no members in between
		for _, name := range f.Arrived {
			found[name] = api.Application{Place: api.AppArrived, Detail: "has no members now"}
		}
	}
	if !f.Returned || f.SourceSinceMs != 0 {
		for _, name := range f.Before {
			found[name] = api.Application{Place: api.AppMissing, Detail: "had members before the switch"}
		}
	}
	for _, name := range live {
		found[name] = api.Application{Place: api.AppArrived}
	}
	for _, name := range other {
		switch {
		case found[name] != api.Application{Place: api.AppArrived}:
			found[name] = api.Application{Place: api.AppLeftBehind, Detail: where}
		case settled:
			found[name] = api.Application{Place: api.AppLeftBehind, Detail: "has members on both clusters"}
		}
	}
	for name, a := range found {
		a.Kind = api.AppGroup
		a.Name = name
		list = append(list, a)
	}
	return list
}

func (f Facts) clients() (list []api.Application) {
	// A client whose login fails has no principal.
	type program struct{ id, host string }
	servedMs := map[program]int64{}
	for _, s := range f.Sightings {
		if key := (program{s.ID, s.Host}); s.Refusal == kafka.None {
			servedMs[key] = max(servedMs[key], s.AtMs)
		}
	}
	for _, s := range f.Sightings {
		a := api.Application{Kind: api.AppClient, Name: s.name()}
		if s.Writes {
			a.Kind = api.AppProducer
		}
		who := cmp.Or(s.Principal, "no login") + " at " + s.Host
		corrected := f.isOld(s.AtMs) && servedMs[program{s.ID, s.Host}] > s.AtMs
		readOnly := s.Refusal == kafka.InvalidRequest
		switch {
		case f.Returned && readOnly && !f.isOld(s.AtMs):
			a.Place = api.AppLeftBehind
			a.Detail = fmt.Sprintf("%s, writes to the mirror topic '%s'", who, s.Resource)
		case f.Returned, readOnly:
			continue
		case s.Refusal != kafka.None && !corrected:
			a.Place = api.AppRefused
			a.Detail = who + ", " + s.Refusal.String()
			if s.Resource != "" {
				a.Detail += " for '" + s.Resource + "'"
			}
		case s.Refusal == kafka.None && s.Writes && !s.Streams:
			a.Place = api.AppArrived
			a.Detail = who
		default:
			continue
		}
		list = append(list, a)
	}
	return list
}

package access_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/hawserio/hawser/link/state/access"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/moveplan"
)

// entry reads a text such as "ALLOW web READ orders". A name with a colon has another type than topic, as in "TRANSACTIONAL_ID:pay".
func entry(text string) aclplan.ACL {
	f := strings.Fields(text)
	a := aclplan.ACL{ResourceType: access.Topic, Resource: f[3], PatternType: "LITERAL", Principal: "User:" + f[1], Host: "*", Operation: f[2], Permission: f[0]}
	if kind, name, is := strings.Cut(f[3], ":"); is {
		a.ResourceType, a.Resource = kind, name
	}
	return a
}

// twoKafkas is a pair whose link brings the topic orders. B also has the topic salaries, and both list the transactional ID pay.
type twoKafkas struct {
	t             *testing.T
	acls          map[string][]aclplan.ACL
	live, standby string
	owners        map[aclplan.ACL]access.Owner
	source        []aclplan.ACL // what hawser has of the live Kafka
	removed       []aclplan.ACL // and what has disappeared from that
	copied        []aclplan.ACL
	last          access.Copies
}

func (k *twoKafkas) facts(switched bool) access.Facts {
	pair := &access.Pair{Live: k.live, Standby: k.standby, Owners: k.owners, OwnUsers: []string{"User:hawserA", "User:hawserB"}, Switched: switched,
		Select: slices.Clone[[]aclplan.ACL], Removed: aclplan.ACLSet(k.removed, true)}
	has := access.Names{access.Topic: {"orders"}, access.Transactional: {"pay"}}
	if k.standby == "B" {
		has[access.Topic] = append(has[access.Topic], "salaries")
	}
	probes := access.Probes{Principal: "User:hawser" + k.standby, ACLs: k.acls[k.standby], Bound: new(true),
		Describes: map[string]bool{access.Topic: true, access.Transactional: true}}
	move := &access.Move{Target: access.Target{Authorizer: probes.Authorizer(), Principal: probes.Principal, Has: has},
		Brought: access.Names{access.Topic: {"orders"}}, OnSource: access.Names{access.Transactional: {"pay"}}}
	move.Default = access.Closed
	return access.Facts{Source: k.source, Seen: k.acls[k.standby], Copied: k.copied, Move: move, Pair: pair}
}

// sync does what the link to the standby does, until nothing changes.
func (k *twoKafkas) sync(switched bool) {
	for range 4 {
		k.copied = slices.Concat(k.copied, k.facts(switched).Claims())
		k.last = access.Decide(k.facts(switched))
		k.owners, _ = k.last.Owners()
		k.acls[k.standby] = append(aclplan.WithoutACLs(k.acls[k.standby], slices.Concat(k.copied, k.last.Wanted)), k.last.Wanted...)
		k.copied = k.last.Wanted
	}
}

// do takes steps with semicolons between them: "A+ENTRY", "B-ENTRY", "sync", "switch", "reverse" or "takeover". After "read", hawser has read the
// live Kafka, but has not changed the standby yet. "miss" is a sync that cannot copy any entry.
func (k *twoKafkas) do(steps string) {
	for step := range strings.SplitSeq(steps, "; ") {
		switch kafka := step[:1]; {
		case step == "read":
			k.removed = append(k.removed, aclplan.WithoutACLs(k.source, k.acls[k.live])...)
			k.source = slices.Clone(k.acls[k.live])
		case step == "sync":
			k.do("read")
			k.sync(false)
		case step == "miss":
			k.source = nil
			k.sync(false)
		case step == "switch":
			k.sync(true)
		case step == "reverse":
			k.sync(true)
			k.live, k.standby = k.standby, k.live
			k.do("takeover")
		case step == "takeover":
			k.copied, k.removed = nil, nil
			before := k.acls[k.standby]
			k.source = k.facts(false).LastKnown()
			k.sync(false)
			if len(aclplan.WithoutACLs(before, k.acls[k.standby])) > 0 {
				k.t.Errorf("%s has lost ACLs before hawser has read the live Kafka: %v", k.standby, k.acls[k.standby])
			}
			k.do("sync")
		case step[1] == '+':
			k.acls[kafka] = append(k.acls[kafka], entry(step[2:]))
		default:
			k.acls[kafka] = aclplan.WithoutACLs(k.acls[kafka], []aclplan.ACL{entry(step[2:])})
		}
	}
}

func (k *twoKafkas) shown(kafka string) string {
	var list []string
	for _, a := range k.acls[kafka] {
		if user := strings.TrimPrefix(a.Principal, "User:"); user != "hawser"+kafka {
			list = append(list, strings.Join([]string{a.Permission, user, a.Operation, a.Resource}, " "))
		}
	}
	slices.Sort(list)
	return strings.Join(list, ", ")
}

func TestOwnersThroughDrills(t *testing.T) {
	const app, web, narrowed, hr = "ALLOW app READ orders", "ALLOW web READ *", "ALLOW web READ orders", "ALLOW hr READ orders"
	const pay, deny = "ALLOW app WRITE TRANSACTIONAL_ID:pay", "DENY app READ orders"
	const revoked, exception = "A+" + web + "; sync; reverse; B-" + narrowed + "; sync", "DENY web READ orders"
	const everybody = "ALLOW * READ orders"
	for name, c := range map[string]struct{ steps, onA, onB, note string }{
		"a copy follows either Kafka":          {"A+" + app + "; sync; reverse; B-" + app + "; sync", "", "", ""},
		"so does what both had before":         {"A+" + app + "; B+" + app + "; sync; A-" + app + "; sync", "", "", ""},
		"a revocation during an outage":        {"A+" + app + "; sync; switch; B-" + app + "; reverse", "", "", ""},
		"a DENY that goes during an outage":    {"A+" + deny + "; sync; switch; B-" + deny + "; reverse", "", "", ""},
		"a grant during an outage":             {"sync; switch; B+" + app + "; reverse", app, app, ""},
		"an ID that the standby still lists":   {"A+" + pay + "; sync; reverse; B-" + pay + "; sync", "", "", ""},
		"the standby's own stays its own":      {"B+" + hr + "; sync; reverse", "", hr, "Only the live Kafka has"},
		"until the other one gets it too":      {"B+" + hr + "; sync; reverse; A+" + hr + "; sync; B-" + hr + "; sync", "", "", ""},
		"or it is created anew":                {"B+" + hr + "; sync; reverse; B-" + hr + "; sync; B+" + hr + "; sync", hr, hr, ""},
		"what the old Kafka got while it died": {"sync; A+" + hr + "; reverse", hr, "", "Only the standby has"},
		"a narrowed entry is not copied":       {"A+" + web + "; sync; reverse", web, narrowed, ""},
		"and still follows its pattern":        {"A+" + web + "; sync; reverse; reverse; A-" + web + "; sync", "", "", ""},
		"its revocation becomes a DENY":        {"A+" + web + "; sync; switch; B-" + narrowed + "; reverse", web + ", " + exception, "", "adds these ACLs"},
		"which a successor keeps":              {revoked + "; takeover", web + ", " + exception, "", "adds these ACLs"},
		"and removes after a new grant":        {revoked + "; takeover; B+" + narrowed + "; sync", web, narrowed, ""},
		"both Kafkas have it after a switch":   {revoked + "; reverse", web + ", " + exception, narrowed + ", " + exception, ""},
		"until the live one deletes it":        {revoked + "; reverse; A-" + exception + "; sync", web, narrowed, ""},
		"it spares what is still allowed":      {revoked + "; B+" + everybody + "; sync", everybody + ", " + web, everybody, "has a wider ACL"},
		"it needs a revocation that was seen":  {"A+" + web + "; sync; reverse; miss", web, narrowed, "has a wider ACL"},
		"a part of ALL is revoked": {"A+ALLOW web ALL *; sync; reverse; B-ALLOW web ALL orders; B+" + narrowed + "; sync",
			"ALLOW web ALL *, " + narrowed + ", DENY web ALTER orders, DENY web ALTER_CONFIGS orders, DENY web CREATE orders, " +
				"DENY web DELETE orders, DENY web DESCRIBE_CONFIGS orders, DENY web WRITE orders", narrowed, "adds these ACLs"},
		"a revocation right before a switch":    {"A+" + pay + "; sync; A-" + pay + "; read; reverse", "", "", ""},
		"an ALLOW does not leave its DENY":      {"B+" + deny + "; sync; reverse; B+ALLOW app READ *; sync", "", "ALLOW app READ *, " + deny, "READ on LITERAL TOPIC *"},
		"the users of hawser keep their places": {"A+ALLOW hawserB READ orders; sync; reverse", "ALLOW hawserB READ orders", "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			k := &twoKafkas{t: t, acls: map[string][]aclplan.ACL{}, live: "A", standby: "B"}
			k.do("A+ALLOW hawserA ALL *; B+ALLOW hawserB ALL *; A+ALLOW hawserA ALL TRANSACTIONAL_ID:*; B+ALLOW hawserB ALL TRANSACTIONAL_ID:*; " + c.steps)
			var notes string
			for _, n := range append(k.last.Differences(), k.last.Unrevoked()...) {
				notes += n.Text
			}
			if k.shown("A") != c.onA || k.shown("B") != c.onB || !strings.Contains(notes, c.note) || (notes == "") != (c.note == "") {
				t.Fatalf("A has %q, and B has %q. Notes: %s", k.shown("A"), k.shown("B"), notes)
			}
			k.do("reverse; reverse")
			onA, onB, owners := k.shown("A"), k.shown("B"), len(k.owners)
			k.do(strings.Repeat("reverse; ", 23) + "reverse")
			if k.shown("A") != onA || k.shown("B") != onB || len(k.owners) != owners {
				t.Errorf("twelve drills have left %q on A, %q on B, and the owners %v", k.shown("A"), k.shown("B"), k.owners)
			}
		})
	}
}

func TestQuotasThroughDrills(t *testing.T) {
	user := aclplan.QuotaEntity{User: "app"}
	// A step sets the limit of a Kafka, where 0 deletes it, and ends with a sync unless it has an exclamation mark. R reverses the pair.
	for steps, want := range map[string][2]float64{
		"A1":              {1, 1},
		"A1 R B2":         {2, 2},
		"A1 R B0":         {0, 0},
		"A1 B2":           {1, 1},
		"A1! B1 A2":       {2, 2},
		"A1 B2! R":        {2, 2},
		"A1 B0! R":        {0, 0},
		"B2 R R":          {0, 2},
		"B2 A1 R R R":     {1, 2},
		"B2 R B0 B3":      {3, 3},
		"B2 A1 R A2 B3 R": {3, 3},
	} {
		kafkas := map[string]aclplan.Quotas{"A": {}, "B": {}}
		q := access.PairQuotas{Live: "A", Standby: "B"}
		sync := func(source aclplan.Quotas) {
			for range 3 {
				q.Source, q.There = source, kafkas[q.Standby]
				next := q.Next()
				followed, given := q.Followed()
				followed, _ = access.Quotas{Source: followed, There: q.There, Given: given}.Select()
				changes, _, after := moveplan.MoveQuotas(followed, q.There, given)
				q.Owners, q.Given = next, after
				if limits, is := changes[user]; is {
					kafkas[q.Standby] = quotasOf(user, limits["producer_byte_rate"])
				}
			}
		}
		for step := range strings.FieldsSeq(steps) {
			if step == "R" {
				q.Live, q.Standby, q.Given = q.Standby, q.Live, nil
				q.There = kafkas[q.Standby]
				sync(q.LastKnown())
			} else {
				kafkas[step[:1]] = quotasOf(user, float64(step[1]-'0'))
			}
			if !strings.HasSuffix(step, "!") {
				sync(kafkas[q.Live])
			}
		}
		if got := [2]float64{kafkas["A"][user]["producer_byte_rate"], kafkas["B"][user]["producer_byte_rate"]}; got != want {
			t.Errorf("%s: the limits are %v, want %v", steps, got, want)
		}
	}
}

func quotasOf(e aclplan.QuotaEntity, rate float64) aclplan.Quotas {
	if rate == 0 {
		return aclplan.Quotas{}
	}
	return aclplan.Quotas{e: {"producer_byte_rate": rate}}
}

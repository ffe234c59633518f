package carry

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

type records struct {
	local.Metadata
	img *meta.Image
}

func (r records) Image() *meta.Image { return r.img }

type kafkaWith struct {
	Admin
	acls []aclplan.ACL
}

func (k kafkaWith) ACLs(context.Context) ([]aclplan.ACL, error)              { return k.acls, nil }
func (kafkaWith) LacksNetworks(context.Context, []aclplan.ACL) (bool, error) { return false, nil }
func (kafkaWith) Quotas(context.Context) (aclplan.Quotas, error)             { return aclplan.Quotas{}, nil }

func TestOnlyTheLostAccessOfItsOwnLinkReturns(t *testing.T) {
	own, other := kafka.TopicID{1}, kafka.TopicID{2}
	empty, err := meta.NewMemory()
	if err != nil {
		t.Fatal(err)
	}
	img := empty.Image()
	var synced []aclplan.ACL
	for link, users := range map[kafka.TopicID][]string{own: {"link", "app"}, other: {"tester"}} {
		img.Links[link] = &meta.Link{ID: link, RemoteClusterID: link.String()}
		entity := meta.QuotaEntity{User: users[0]}
		img.Quotas[entity] = &meta.Quota{Entity: entity, Link: link, Values: map[string]float64{"producer_byte_rate": 1}}
		for _, user := range users {
			for _, operation := range []string{"READ", "WRITE"} {
				a := aclplan.ACL{ResourceType: "TOPIC", Resource: "*", PatternType: "LITERAL", Principal: "User:" + user, Host: "*", Operation: operation,
					Permission: "ALLOW"}
				img.ACLs[stored.MetaACL(a, link).Key()] = stored.MetaACL(a, link)
				if link == own {
					synced = append(synced, a)
				}
			}
		}
	}
	access := accessOver(t, img, own)
	for name, c := range map[string]struct {
		left, granted, quotas int
		rebuilt, lost, stored bool
	}{
		"one was revoked":            {left: 3},
		"a team has retired":         {left: 2},
		"most were deleted":          {left: 1, granted: 3, lost: true},
		"a part has returned":        {left: 3, granted: 1, quotas: 1, stored: true},
		"the source was built again": {granted: 4, quotas: 1, rebuilt: true},
	} {
		img.Switchovers[own] = &meta.Switchover{LostACLs: c.stored, LostQuotas: c.stored}
		found, err := access.Compare(t.Context(), kafkaWith{acls: synced[:c.left]}, c.rebuilt, nil)
		if err != nil || found.LostACLs != c.lost || len(found.ACLs.Changes) != c.granted || len(found.Quotas) != c.quotas || strings.Contains(fmt.Sprint(found), "tester") {
			t.Errorf("%s: %+v, %v", name, found, err)
		}
	}
}

func accessOver(t *testing.T, img *meta.Image, own kafka.TopicID) Access {
	set, err := settings.Read("link", map[string]string{"bootstrap.servers": "kafka.invalid:9092", "acl.sync.enable": "true", "quota.sync.enable": "true",
		"acl.filters": `{"aclFilters":[{"resourceFilter":{"resourceType":"any","patternType":"any"},"accessFilter":{"operation":"any","permissionType":"any"}}]}`})
	if err != nil {
		t.Fatal(err)
	}
	return Access{Broker: &local.Broker{Metadata: records{img: img}}, ID: own, Settings: func() settings.Settings { return set },
		Principal: func(context.Context, map[string]string) string { return "User:link" }}
}

// lagging has a broker that gets no ACLs.
type lagging struct{ kafkaWith }

func (k *lagging) CreateACLs(_ context.Context, list []aclplan.ACL) error {
	k.acls = append(k.acls, list...)
	return nil
}

func (*lagging) Settled(_ context.Context, _ map[string]map[string]*string, want map[aclplan.ACL]bool) (bool, error) {
	return len(want) == 0, nil
}

func TestADenyComesBeforeTheRecordsUnlessItStopsTheCopy(t *testing.T) {
	entry := func(permission, user, operation string) aclplan.ACL {
		return aclplan.ACL{ResourceType: "TOPIC", Resource: "payroll", PatternType: "LITERAL", Principal: "User:" + user, Host: "*", Operation: operation,
			Permission: permission}
	}
	empty, err := meta.NewMemory()
	if err != nil {
		t.Fatal(err)
	}
	img := empty.Image()
	link := kafka.TopicID{1}
	img.Links[link] = &meta.Link{ID: link}
	for _, a := range []aclplan.ACL{entry("DENY", "bob", "READ"), entry("DENY", "writer", "ALL"), entry("DENY", "*", "WRITE")} {
		img.ACLs[stored.MetaACL(a, link).Key()] = stored.MetaACL(a, link)
	}
	k := &lagging{}
	expect := func(settled bool, acls ...aclplan.ACL) {
		t.Helper()
		got, err := accessOver(t, img, link).Hide(t.Context(), k, []string{"payroll"}, "User:writer")
		if err != nil || got != settled || !slices.Equal(k.acls, acls) {
			t.Errorf("the source has %v. Settled: %v, %v", k.acls, got, err)
		}
	}
	expect(true)
	lock := entry("ALLOW", "writer", "ALL")
	k.acls = []aclplan.ACL{lock}
	for range 2 {
		expect(false, lock, entry("DENY", "bob", "READ"))
	}
}

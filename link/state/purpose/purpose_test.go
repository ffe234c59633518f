package purpose

import (
	"maps"
	"slices"
	"testing"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/rest/api"
)

func TestOnlyAConfigOrProtectionGivesAPurpose(t *testing.T) {
	for _, c := range []struct {
		config     string
		protecting bool
		want       string
	}{{"", false, ""}, {"", true, api.PurposeStandby}, {"sharing", true, api.PurposeSharing}, {" standby ", false, api.PurposeStandby}} {
		row := Of(c.config, c.protecting)
		if row.Name != c.want || row.Explicit != (c.config != "") || row.ReadyFor == "" {
			t.Errorf("%+v gives %+v", c, row)
		}
	}
	for name := range table {
		if err := config.Link.Check(map[string]string{config.LinkPurpose: name}); err != nil && name != "" {
			t.Error(err)
		}
	}
}

func TestDefaultsLeaveTheGivenConfigsAlone(t *testing.T) {
	given := map[string]string{"consumer.offset.sync.enable": "false", "check.interval.ms": "900000", "link.max.bytes.per.second": "9"}
	for name := range table {
		row := Of(name, true)
		set := row.Defaults(given, config.Protectable{ACLs: true})
		for key := range set {
			if _, is := given[key]; is || !row.IsDefault(key) || slices.Contains([]string{"consumer.offset.group.filters", config.BacklogLimit}, key) {
				t.Errorf("%q sets %s", name, key)
			}
		}
		if mirrors := set["auto.create.mirror.topics.enable"] != ""; mirrors != (name == api.PurposeStandby) {
			t.Errorf("%q chooses topics: %v", name, mirrors)
		}
	}
	got := slices.Sorted(maps.Keys(Of(api.PurposeMigration, false).Defaults(nil, config.Protectable{})))
	if !slices.Contains(got, "consumer.offset.group.filters") || slices.Contains(got, "acl.sync.enable") {
		t.Errorf("without an authorizer, a migration gets %v", got)
	}
}

func TestEachFindingIsInOneList(t *testing.T) {
	seen := map[string]bool{}
	for _, code := range slices.Concat(ofDisasters, ofApplications, ofAccess, ofMirroring) {
		if seen[code] {
			t.Errorf("%s is twice in findings.go", code)
		}
		seen[code] = true
	}
}

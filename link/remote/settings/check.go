package settings

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/meta"
)

// features are switches that have no effect without their filters.
var features = []struct{ enable, filters string }{
	{KeyAutoCreate, KeyTopicFilters},
	{KeyOffsetSync, KeyGroupFilters},
	{KeyACLSync, KeyACLFilters},
}

// CheckNew checks the configs of a new link, and returns them as they are stored, or every error.
func CheckNew(name string, configs map[string]string) (map[string]string, error) {
	set := maps.Clone(configs)
	if set == nil {
		set = map[string]string{}
	}
	checked := config.Link.Check(set)
	faults := []error{checked}
	if a, b := set[KeyPrefix], set[KeyPrefixAlias]; a != "" && b != "" && a != b {
		faults = append(faults, fmt.Errorf("%s and %s are two names of one config, but have different values. Set only one", KeyPrefix, KeyPrefixAlias))
	}
	if a := set[KeyPrefixAlias]; a != "" && known(KeyPrefix) {
		delete(set, KeyPrefixAlias)
		set[KeyPrefix] = a
	}
	faults = append(faults, checkMode(set), checkFeatures(set))
	if checked == nil {
		_, err := Read(name, set)
		faults = append(faults, err, checkRecovery(set), checkSchemas(set), checkTarget(&meta.Link{Configs: set}))
	}
	return set, errors.Join(faults...)
}

// checkMode returns what the configs lack, or what they must not contain, in the link's mode.
func checkMode(set map[string]string) error {
	mode := ModeOf(set)
	if mode == protocol.Source {
		for _, f := range features {
			if IsTrue(set[f.enable]) {
				return fmt.Errorf("%s has no effect on a link with the mode SOURCE. Set it on the destination cluster's link", f.enable)
			}
		}
	}
	if set[config.LinkPurpose] != "" && (mode == protocol.Source || mode == config.ModePush) {
		return fmt.Errorf("%s has no effect on a link with the mode %s. Set it on the cluster with the mirror topics", config.LinkPurpose, mode)
	}
	if IsTrue(set[KeyQuotaSync]) && (mode == protocol.Source || mode == config.ModePush) {
		return fmt.Errorf("%s has no effect on a link with the mode %s. It copies the quotas of a source to this cluster", KeyQuotaSync, mode)
	}
	if mode == config.ModePush && (IsTrue(set[KeyAutoCreate]) || PrefixOf(set) != "" || ConnectionOf(set) != protocol.Outbound) {
		return fmt.Errorf("a link with the mode PUSH has no mirror topics and opens its connections. Remove %s, %s and %s", KeyAutoCreate,
			KeyPrefix, KeyConnection)
	}
	if ConnectionOf(set) == protocol.Outbound && strings.TrimSpace(set[KeyBootstrap]) == "" {
		return fmt.Errorf("%s is missing. Set it to host:port of the other cluster", KeyBootstrap)
	}
	if IsTrue(set[KeyGroupPrefix]) {
		switch {
		case mode == protocol.Bidirectional:
			return fmt.Errorf("invalid configuration: %s cannot be true on a BIDIRECTIONAL link", KeyGroupPrefix)
		case PrefixOf(set) == "":
			return fmt.Errorf("%s is true, but the link has no %s", KeyGroupPrefix, KeyPrefix)
		}
	}
	return nil
}

// checkFeatures names every switch that has no filters. Consumer offset sync alone is accepted without filters, because such
// configurations are common. The link warns about it.
func checkFeatures(set map[string]string) error {
	var faults []error
	refused := false
	for _, f := range features {
		if IsTrue(set[f.enable]) && strings.TrimSpace(set[f.filters]) == "" {
			faults = append(faults, fmt.Errorf("%s is true, but %s is empty, so that nothing would match. Set both", f.enable, f.filters))
			refused = refused || f.enable != KeyOffsetSync
		}
	}
	if !refused {
		return nil
	}
	return errors.Join(faults...)
}

// Change sets a config, or with a nil Value sets it back to its default.
type Change struct {
	Name  string
	Value *string
}

// Alter returns a copy of the record with the changes, or every error in them.
func Alter(rec *meta.Link, changes []Change) (*meta.Link, error) {
	set := All(rec)
	var faults []error
	for _, c := range changes {
		name := c.Name
		if name == KeyPrefixAlias {
			name = KeyPrefix
		}
		key, is := config.Link.Key(name)
		if is && key.Fixed && !sameValue(set[name], c.Value, key) {
			faults = append(faults, fmt.Errorf("%s cannot be changed on a link. Create a new link", c.Name))
			continue
		}
		if c.Value == nil {
			if !is {
				faults = append(faults, config.Link.Check(map[string]string{c.Name: ""}))
			}
			delete(set, name)
			continue
		}
		set[name] = *c.Value
	}
	clearFilters(set, changes)
	checked := config.Link.Check(set)
	faults = append(faults, checked, checkMode(set))
	if checked == nil {
		_, err := Read(rec.Name, set)
		faults = append(faults, err, checkRecovery(set), checkSchemas(set), checkNotSwapped(rec, set), checkTarget(&meta.Link{Configs: set, Protected: rec.Protected}))
		faults = append(faults, checkSecretsStay(All(rec), set, func(name string) bool {
			return slices.ContainsFunc(changes, func(c Change) bool { return c.Name == name })
		}))
	}
	if err := errors.Join(faults...); err != nil {
		return nil, err
	}
	next := *rec
	next.Configs, next.Secrets = Split(set)
	for name, secret := range rec.Secrets {
		if IsLogin(name) {
			next.Secrets[name] = pinLogin(rec, &next, secret)
		}
	}
	return &next, nil
}

// sameValue reports whether a change of a fixed config changes nothing. Clients often send all configs of a file.
func sameValue(now string, want *string, key config.Key) bool {
	now = cmp.Or(now, key.Default)
	return want != nil && *want == now || want == nil && now == key.Default
}

// clearFilters removes the filters of features that the changes turn off.
func clearFilters(set map[string]string, changes []Change) {
	for _, f := range features {
		for _, c := range changes {
			if c.Name == f.enable && (c.Value == nil || !IsTrue(*c.Value)) {
				delete(set, f.filters)
			}
		}
	}
}

// Value returns the value of a config, or its default if it is not set.
func Value(set map[string]string, name string) string {
	if name == KeyPrefixAlias {
		name = KeyPrefix
	}
	if value, is := set[name]; is {
		return value
	}
	key, _ := config.Link.Key(name)
	return key.Default
}

// SameConnection reports whether two sets of configs connect to the other cluster in the same way.
func SameConnection(a, b map[string]string) bool {
	differs := func(a, b map[string]string) bool {
		for name, value := range a {
			if other, is := b[name]; isOfConnection(name) && (!is || other != value) {
				return true
			}
		}
		return false
	}
	return !differs(a, b) && !differs(b, a)
}

func isOfConnection(name string) bool {
	return name == KeyBootstrap || name == KeyAddressMap || strings.HasPrefix(name, "security.") ||
		strings.HasPrefix(name, "sasl.") || strings.HasPrefix(name, "ssl.")
}

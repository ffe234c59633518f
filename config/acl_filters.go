package config

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

func errorf(format string, args ...any) error { return fmt.Errorf(format, args...) }

// ACLFilter matches ACLs. It uses Kafka's names in upper case. A missing field or "any" matches everything.
type ACLFilter struct {
	ResourceType string // ANY, TOPIC, GROUP, CLUSTER, TRANSACTIONAL_ID, DELEGATION_TOKEN, USER
	PatternType  string // ANY, MATCH, LITERAL, PREFIXED
	Name         string // of the resource, or "" for all
	Operation    string // ANY, ALL, READ, …
	Permission   string // ANY, ALLOW, DENY
	Principal    string // for example User:alice, or "" for all
	Host         string // "" for all
	// Topics are the topicFilters of the config, which all its filters share. Unless they are empty, only ACLs of these topics match.
	Topics Filters
}

// ACL is an ACL to match, with the same names.
type ACL struct {
	ResourceType, PatternType, Name, Operation, Permission, Principal, Host string
}

var (
	aclResources   = []string{"ANY", "TOPIC", "GROUP", "CLUSTER", "TRANSACTIONAL_ID", "DELEGATION_TOKEN", "USER"}
	aclPatterns    = []string{"ANY", "MATCH", "LITERAL", "PREFIXED"}
	aclPermissions = []string{"ANY", "ALLOW", "DENY"}
	aclOperations  = []string{"ANY", "ALL", "READ", "WRITE", "CREATE", "DELETE", "ALTER", "DESCRIBE", "CLUSTER_ACTION",
		"DESCRIBE_CONFIGS", "ALTER_CONFIGS", "IDEMPOTENT_WRITE", "CREATE_TOKENS", "DESCRIBE_TOKENS", "TWO_PHASE_COMMIT"}
)

type aclFiltersDoc struct {
	Filters *[]struct {
		Resource struct {
			Type    string `json:"resourceType"`
			Pattern string `json:"patternType"`
			Name    string `json:"name"`
		} `json:"resourceFilter"`
		Access struct {
			Operation  string `json:"operation"`
			Permission string `json:"permissionType"`
			Principal  string `json:"principal"`
			Host       string `json:"host"`
		} `json:"accessFilter"`
	} `json:"aclFilters"`
	Topics *[]Filter `json:"topicFilters"`
}

const aclFiltersExample = `{"aclFilters":[{` +
	`"resourceFilter":{"resourceType":"TOPIC","patternType":"LITERAL","name":"orders"},` +
	`"accessFilter":{"operation":"READ","permissionType":"ALLOW"}}]}`

// ParseACLFilters reads acl.filters. Empty text matches nothing.
func ParseACLFilters(text string) ([]ACLFilter, error) {
	if strings.TrimSpace(text) == "" {
		return nil, nil
	}
	var doc aclFiltersDoc
	d := json.NewDecoder(bytes.NewReader([]byte(text)))
	d.DisallowUnknownFields()
	if err := d.Decode(&doc); err != nil {
		return nil, fmt.Errorf("acl.filters: the value is not valid JSON such as "+aclFiltersExample+": %w", err)
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return nil, errors.New("acl.filters: there is text after the JSON object")
	}
	if doc.Filters == nil || len(*doc.Filters) == 0 {
		return nil, errors.New(`acl.filters: "aclFilters" is empty. Add at least one filter`)
	}
	if len(*doc.Filters) > FiltersMax {
		return nil, fmt.Errorf("acl.filters: there are %d filters. The maximum is %d", len(*doc.Filters), FiltersMax)
	}
	var topics Filters
	if doc.Topics != nil {
		var err error
		if topics, err = checkFilters("acl.filters", "topicFilters", text, doc.Topics); err != nil {
			return nil, err
		}
	}
	var all []ACLFilter
	for i, f := range *doc.Filters {
		one := ACLFilter{
			ResourceType: aclWord(f.Resource.Type), PatternType: aclWord(f.Resource.Pattern), Name: f.Resource.Name,
			Operation: aclWord(f.Access.Operation), Permission: aclWord(f.Access.Permission),
			Principal: f.Access.Principal, Host: f.Access.Host, Topics: topics,
		}
		if err := one.check(); err != nil {
			return nil, fmt.Errorf("acl.filters: filter %d: %w", i+1, err)
		}
		all = append(all, one)
	}
	return all, nil
}

func aclWord(text string) string {
	if text == "" {
		return "ANY"
	}
	return strings.ToUpper(strings.ReplaceAll(text, "-", "_"))
}

func (f ACLFilter) check() error {
	for _, w := range []struct {
		field, word string
		allowed     []string
	}{
		{"resourceType", f.ResourceType, aclResources},
		{"patternType", f.PatternType, aclPatterns},
		{"operation", f.Operation, aclOperations},
		{"permissionType", f.Permission, aclPermissions},
	} {
		if !slices.Contains(w.allowed, w.word) {
			return fmt.Errorf("%s is %q. It must be one of %s", w.field, w.word, strings.Join(w.allowed, ", "))
		}
	}
	if kind, name, ok := strings.Cut(f.Principal, ":"); f.Principal != "" && (!ok || kind == "" || name == "") {
		return fmt.Errorf("principal is %q. Use the format User:name", f.Principal)
	}
	return nil
}

func checkACLFilters(text string) error {
	_, err := ParseACLFilters(text)
	return err
}

// Match reports whether the filter matches the ACL, like Kafka's AclBindingFilter.
func (f ACLFilter) Match(a ACL) bool {
	is := func(want, have string) bool { return want == "ANY" || want == have }
	opt := func(want, have string) bool { return want == "" || want == have }
	grants := is(f.Operation, a.Operation) && is(f.Permission, a.Permission)
	client := opt(f.Principal, a.Principal) && opt(f.Host, a.Host)
	resource := is(f.ResourceType, a.ResourceType) && f.matchesName(a) && f.matchesTopics(a)
	return resource && grants && client
}

// matchesTopics takes * for a name, as MirrorMaker does. An ALLOW for * cannot be divided into topics, so it needs each DENY as it is.
func (f ACLFilter) matchesTopics(a ACL) bool {
	switch {
	case f.Topics.Empty():
		return true
	case a.ResourceType != "TOPIC":
		return false
	case a.Permission == "DENY" && f.Topics.Match("*"):
		return true
	}
	return a.PatternType == patternLiteral && f.Topics.Match(a.Name)
}

func (f ACLFilter) matchesName(a ACL) bool {
	switch {
	case f.PatternType != "ANY" && f.PatternType != "MATCH":
		return f.PatternType == a.PatternType && (f.Name == "" || f.Name == a.Name)
	case f.Name == "":
		return true
	case f.PatternType == "ANY":
		return f.Name == a.Name
	case a.PatternType == "PREFIXED":
		return strings.HasPrefix(f.Name, a.Name)
	}
	return a.Name == f.Name || a.Name == "*"
}

package aclplan

import (
	"cmp"
	"slices"
	"strings"

	"github.com/hawserio/hawser/internal/shellword"
)

// Permission is an operation on a resource of a Kafka, with Kafka's names.
type Permission struct{ Operation, ResourceType, Resource string }

// GrantCommand returns one command that gives a principal some permissions on the Kafka with those bootstrap servers. Kafka's tool gives each of
// its operations on each of its resources, and refuses an operation that one of their types does not have. So a mix of types needs the operation All.
func GrantCommand(servers, principal string, missing []Permission) string {
	flags := map[string]string{aclTopic: "--topic ", "GROUP": "--group ", "TRANSACTIONAL_ID": "--transactional-id "}
	address, _, _ := strings.Cut(servers, ",")
	var operations, resources, types []string
	for _, p := range missing {
		resource := "--cluster"
		if flag, hasName := flags[p.ResourceType]; hasName {
			resource = flag + shellword.Quote(p.Resource)
		}
		operations = append(operations, "--operation "+strings.ReplaceAll(p.Operation, "_", ""))
		resources = append(resources, resource)
		types = append(types, p.ResourceType)
	}
	distinct := func(list []string) []string { return slices.Compact(slices.Sorted(slices.Values(list))) }
	operations = distinct(operations)
	if len(distinct(types)) > 1 && len(operations) > 1 {
		operations = []string{"--operation All"}
	}
	words := []string{"kafka-acls.sh --bootstrap-server", shellword.Quote(cmp.Or(address, "ADDRESS")), "--command-config FILE --add --allow-principal",
		shellword.Quote(cmp.Or(principal, "User:NAME"))}
	return strings.Join(slices.Concat(words, operations, distinct(resources)), " ")
}

// OnAllNames returns the permissions to grant on a Kafka that refuses every name without an ACL. They have the name *, so that later topics and
// groups need no further command. They include the groups and transactional IDs, because Kafka does not always tell those rights.
func OnAllNames(missing []Permission) []Permission {
	all := []Permission{{"READ", "GROUP", aclEvery}, {"DESCRIBE", "TRANSACTIONAL_ID", aclEvery}}
	for _, p := range missing {
		if p.ResourceType != "CLUSTER" {
			p.Resource = aclEvery
		}
		all = append(all, p)
	}
	return all
}

package cli

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

func (a *app) acl() *cobra.Command {
	return a.group("acl", "Manage ACLs", a.aclList(), a.aclCreate(), a.aclDelete(), a.aclRoles(), a.aclGrantRole(),
		a.aclRevokeRole())
}

type aclRow struct {
	Principal    string `human:"Principal" json:"principal"`
	Permission   string `human:"Permission" json:"permission"`
	Operation    string `human:"Operation" json:"operation"`
	Host         string `human:"Host" json:"host"`
	ResourceType string `human:"Resource Type" json:"resource_type"`
	ResourceName string `human:"Resource Name" json:"resource_name"`
	PatternType  string `human:"Pattern Type" json:"pattern_type"`
}

func aclRows(acls []api.ACL) []aclRow {
	var rows []aclRow
	for _, x := range acls {
		rows = append(rows, aclRow{x.Principal, x.Permission, x.Operation, x.Host, x.ResourceType, x.ResourceName, x.PatternType})
	}
	return rows
}

// aclFlags are the flags that describe ACLs.
type aclFlags struct {
	principal, host               string
	allow, deny, prefix, cluster  bool
	topic, group, transactionalID string
	operations                    []string
}

func (f *aclFlags) bind(cmd *cobra.Command) {
	flags := cmd.Flags()
	nameVar(cmd, &f.principal, "principal", "", "`principal`, such as User:alice. User:* means all users.")
	nameVar(cmd, &f.host, "host", "", "client IP `address`. * means all addresses.")
	flags.BoolVar(&f.allow, "allow", false, "ACLs that allow the operations")
	flags.BoolVar(&f.deny, "deny", false, "ACLs that deny the operations")
	flags.StringSliceVar(&f.operations, "operations", nil, "`operations`, such as READ,WRITE")
	nameVar(cmd, &f.topic, "topic", "", "`topic` name. * means all topics.")
	nameVar(cmd, &f.group, "consumer-group", "", "consumer `group` id. * means all groups.")
	nameVar(cmd, &f.transactionalID, "transactional-id", "", "transactional `ID`. * means all IDs.")
	flags.BoolVar(&f.cluster, "cluster-scope", false, "the cluster itself")
	flags.BoolVar(&f.prefix, "prefix", false, "match every resource whose name starts with this name")
	cmd.MarkFlagsMutuallyExclusive("allow", "deny")
	cmd.MarkFlagsMutuallyExclusive("topic", "consumer-group", "transactional-id", "cluster-scope")
}

// rule returns the ACL of the flags, without an operation.
func (f *aclFlags) rule() api.CreateACLRequest {
	r := api.CreateACLRequest{Principal: f.principal, Host: f.host}
	switch {
	case f.topic != "":
		r.ResourceType, r.ResourceName = "TOPIC", f.topic
	case f.group != "":
		r.ResourceType, r.ResourceName = "GROUP", f.group
	case f.transactionalID != "":
		r.ResourceType, r.ResourceName = "TRANSACTIONAL_ID", f.transactionalID
	case f.cluster:
		r.ResourceType, r.ResourceName = "CLUSTER", "kafka-cluster"
	}
	switch {
	case f.allow:
		r.Permission = "ALLOW"
	case f.deny:
		r.Permission = "DENY"
	}
	if f.prefix {
		r.PatternType = "PREFIXED"
	}
	return r
}

// rules returns one ACL for each operation, or one without an operation if the flags name none.
func (f *aclFlags) rules() []api.CreateACLRequest {
	if len(f.operations) == 0 {
		return []api.CreateACLRequest{f.rule()}
	}
	var all []api.CreateACLRequest
	for _, op := range f.operations {
		r := f.rule()
		r.Operation = strings.ToUpper(strings.ReplaceAll(strings.TrimSpace(op), "-", "_"))
		all = append(all, r)
	}
	return all
}

func (a *app) aclList() *cobra.Command {
	var f aclFlags
	cmd := &cobra.Command{Use: "list", Short: "List ACLs. Use flags to filter the list.", Args: noArgs,
		Example: "  hawser acl list\n  hawser acl list --principal User:alice --topic orders"}
	f.bind(cmd)
	cmd.RunE = a.withClient(func(cmd *cobra.Command, c *client.Client, _ []string) error {
		var rows []aclRow
		for _, filter := range f.rules() {
			found, err := c.ACLs(cmd.Context(), filter)
			if err != nil {
				return err
			}
			rows = append(rows, aclRows(found)...)
		}
		return printRows(a, rows)
	})
	return cmd
}

func (a *app) aclCreate() *cobra.Command {
	var f aclFlags
	cmd := &cobra.Command{Use: "create", Short: "Create ACLs", Args: noArgs,
		Example: "  hawser acl create --allow --principal User:alice --operations READ,DESCRIBE --topic orders\n" +
			"  hawser acl create --deny --principal 'User:*' --operations WRITE --topic audit. --prefix"}
	f.bind(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		rules := f.rules()
		switch first := rules[0]; {
		case first.Permission == "":
			return errors.New("the permission type is missing. Set --allow or --deny")
		case first.Principal == "":
			return errors.New("the principal is missing. Set --principal User:name")
		case first.Operation == "":
			return errors.New("the operations are missing. Set --operations, for example READ,WRITE")
		case first.ResourceType == "":
			return errors.New("the resource is missing. Set --topic, --consumer-group, --transactional-id or --cluster-scope")
		}
		for i := range rules {
			if rules[i].PatternType == "" {
				rules[i].PatternType = "LITERAL"
			}
			if rules[i].Host == "" {
				rules[i].Host = "*"
			}
		}
		if mistake := rules[0].Mistake(); mistake != "" {
			fmt.Fprintln(a.err, "Warning:", clean(mistake))
			if isTerminal(a.in()) && !a.ask(cmd.Context(), "To create the ACL anyway, type yes: ", "yes") {
				return errors.New("nothing was changed")
			}
		}
		c, err := a.client(cmd.Context())
		if err != nil {
			return err
		}
		if err := c.CreateACLs(cmd.Context(), rules); err != nil {
			return err
		}
		return a.say("Created %d ACLs.", len(rules))
	}
	return cmd
}

func (a *app) aclDelete() *cobra.Command {
	var f aclFlags
	cmd := &cobra.Command{Use: "delete", Short: "Delete the ACLs that match the flags", Args: noArgs,
		Example: "  hawser acl delete --principal User:alice --topic orders"}
	f.bind(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := checkNotEmpty(cmd, "principal", "host", "operations", "topic", "consumer-group", "transactional-id"); err != nil {
			return err
		}
		if f.rule() == (api.CreateACLRequest{}) && len(f.operations) == 0 {
			return errors.New("no ACLs selected. Set --principal, --topic, --operations …. To preview the selection, run 'hawser acl list' with the same flags")
		}
		c, err := a.client(cmd.Context())
		if err != nil {
			return err
		}
		n := 0
		for _, filter := range f.rules() {
			for _, field := range []*string{&filter.ResourceType, &filter.PatternType, &filter.Operation, &filter.Permission} {
				if *field == "" {
					*field = "ANY"
				}
			}
			removed, err := c.DeleteACLs(cmd.Context(), filter)
			if err != nil {
				return fmt.Errorf("%w (%d ACLs were deleted before this error)", err, n)
			}
			n += len(removed)
		}
		return a.say("Deleted %d ACLs.", n)
	}
	return cmd
}

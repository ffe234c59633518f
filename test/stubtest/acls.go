package stubtest

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/aclplan"
)

// Admin is a user who may do everything.
const Admin = "admin"

const clusterName = "kafka-cluster"

// resourceTypes has the error for a missing permission, and the operations that Kafka reports.
var resourceTypes = map[string]struct {
	denied     kafka.ErrorCode
	operations []string
}{
	"TOPIC":            {kafka.TopicAuthorizationFailed, strings.Fields("READ WRITE CREATE DELETE ALTER DESCRIBE DESCRIBE_CONFIGS ALTER_CONFIGS")},
	"GROUP":            {kafka.GroupAuthorizationFailed, strings.Fields("READ DELETE DESCRIBE DESCRIBE_CONFIGS ALTER_CONFIGS")},
	"CLUSTER":          {kafka.ClusterAuthorizationFailed, strings.Fields("CREATE ALTER DESCRIBE CLUSTER_ACTION DESCRIBE_CONFIGS ALTER_CONFIGS IDEMPOTENT_WRITE")},
	"TRANSACTIONAL_ID": {denied: kafka.TransactionalIDAuthorizationFailed},
}

// implied has the operation that an ALLOW of another one includes.
var implied = map[string]string{"READ": "DESCRIBE", "WRITE": "DESCRIBE", "DELETE": "DESCRIBE", "ALTER": "DESCRIBE", "ALTER_CONFIGS": "DESCRIBE_CONFIGS"}

// Password makes the brokers require SASL PLAIN with this password and any user.
func (c *Cluster) Password(password string) { c.change(func() { c.password = password }) }

// Authorize turns the authorizer on, with these super users beside Admin.
func (c *Cluster) Authorize(superUsers ...string) {
	defer c.lock()()
	c.superUsers = append([]string{Admin}, superUsers...)
	c.settings["authorizer.class.name"] = config.StandardAuthorizer
	c.settings["super.users"] = "User:" + strings.Join(c.superUsers, ";User:")
}

// FixACLs makes the authorizer one that only lists its ACLs. Kafka then fails to create one, and answers a deletion without results.
func (c *Cluster) FixACLs() { c.change(func() { c.aclsFixed = true }) }

// The settings of a service that checks and renames principals.
const refusedPrincipal, accountOf = "service.refused.principal", "service.account.of."

// RefuseACLs makes the authorizer refuse new ACLs for a user.
func (c *Cluster) RefuseACLs(user string) {
	c.change(func() { c.settings[refusedPrincipal] = "User:" + user })
}

// Account gives new connections of a login another name, as a service does with an API key.
func (c *Cluster) Account(login, user string) {
	c.change(func() { c.settings[accountOf+login] = user })
}

// IgnoreACLs allows everything, as a service does for logins that have their permissions elsewhere.
func (c *Cluster) IgnoreACLs() { c.change(func() { c.aclsIgnored = true }) }

// Grant creates ACLs.
func (c *Cluster) Grant(list ...aclplan.ACL) { c.change(func() { c.grant(list...) }) }

func (c *Cluster) grant(list ...aclplan.ACL) {
	has := aclplan.ACLSet(c.acls, true)
	for _, a := range list {
		if !has[a] {
			has[a] = true
			c.acls = append(c.acls, a)
		}
	}
}

// Revoke deletes ACLs.
func (c *Cluster) Revoke(list ...aclplan.ACL) {
	named := aclplan.ACLSet(list, true)
	c.change(func() { c.acls = slices.DeleteFunc(c.acls, func(a aclplan.ACL) bool { return named[a] }) })
}

// ACLs returns all ACLs, sorted.
func (c *Cluster) ACLs() []aclplan.ACL {
	defer c.lock()()
	return slices.SortedFunc(slices.Values(c.acls), func(a, b aclplan.ACL) int { return strings.Compare(a.String(), b.String()) })
}

// Allows reports whether a user may perform an operation, such as WRITE, on a resource of a type, such as TOPIC.
func (c *Cluster) Allows(user, operation, kind, name string) bool {
	defer c.lock()()
	return c.check(user, operation, kind, name) == kafka.None
}

// check is Kafka's StandardAuthorizer.
func (c *Cluster) check(user, operation, kind, name string) kafka.ErrorCode {
	if c.superUsers == nil || c.aclsIgnored || slices.Contains(c.superUsers, user) {
		return kafka.None
	}
	listed, allowed, principal := false, false, "User:"+user
	for _, a := range c.acls {
		if a.ResourceType != kind || !covers(a, name) {
			continue
		}
		listed = true
		switch named := a.Operation == operation || a.Operation == "ALL"; {
		case a.Principal != principal && a.Principal != "User:*", !c.isClientHost(a.Host):
		case a.Permission == "ALLOW":
			allowed = allowed || named || implied[a.Operation] == operation
		case named:
			return resourceTypes[kind].denied
		}
	}
	return when(!allowed && (listed || c.settings["allow.everyone.if.no.acl.found"] != "true"), resourceTypes[kind].denied)
}

func covers(a aclplan.ACL, name string) bool {
	if a.PatternType == "PREFIXED" {
		return strings.HasPrefix(name, a.Resource)
	}
	return a.Resource == name || a.Resource == "*"
}

func (c *connection) may(operation, kind, name string) kafka.ErrorCode {
	return c.check(c.user, operation, kind, name)
}

func (c *connection) onCluster(operation string) kafka.ErrorCode {
	return c.may(operation, "CLUSTER", clusterName)
}

// viaController is may for a request that the broker passes on.
func (c *connection) viaController(operation, kind, name string) kafka.ErrorCode {
	return cmp.Or(c.fate.Refuse, when(c.noController, kafka.RequestTimedOut), c.may(operation, kind, name))
}

// operations returns the authorized operations of a response.
func (c *connection) operations(asked bool, kind, name string) (bits int32) {
	if !asked {
		return math.MinInt32
	}
	for _, operation := range resourceTypes[kind].operations {
		if c.may(operation, kind, name) == kafka.None {
			bits |= 1 << must(kmsg.ParseACLOperation(operation))
		}
	}
	return bits
}

func (c *connection) handshake(req *kmsg.SASLHandshakeRequest, resp *kmsg.SASLHandshakeResponse) {
	resp.SupportedMechanisms = []string{"PLAIN"}
	resp.ErrorCode = int16(when(req.Mechanism != "PLAIN", kafka.UnsupportedSaslMechanism))
}

func (c *connection) login(req *kmsg.SASLAuthenticateRequest, resp *kmsg.SASLAuthenticateResponse) {
	words := strings.Split(string(req.SASLAuthBytes), "\x00")
	c.authed = len(words) == 3 && words[2] == c.password
	if !c.authed {
		resp.ErrorCode = int16(kafka.SaslAuthenticationFailed)
		resp.ErrorMessage = new("Authentication failed")
		return
	}
	c.user = cmp.Or(c.settings[accountOf+words[1]], words[1])
}

// createToken refuses, because tokens are turned off.
func (c *connection) createToken(req *kmsg.CreateDelegationTokenRequest, resp *kmsg.CreateDelegationTokenResponse) {
	resp.PrincipalType = "User"
	resp.PrincipalName = c.user
	resp.ErrorCode = int16(cmp.Or(when(!c.authed, kafka.DelegationTokenRequestNotAllowed),
		when(len(req.Renewers) > 0 && req.Renewers[0].PrincipalType != "User", kafka.InvalidPrincipalType), kafka.DelegationTokenAuthDisabled))
}

// SetUsers says who has a SCRAM password. Nobody can use it, because all log in with PLAIN.
func (c *Cluster) SetUsers(names ...string) { c.change(func() { c.scramUsers = names }) }

func (c *connection) describeUsers(_ *kmsg.DescribeUserSCRAMCredentialsRequest, resp *kmsg.DescribeUserSCRAMCredentialsResponse) {
	resp.ErrorCode = int16(c.onCluster("DESCRIBE"))
	if resp.ErrorCode != 0 {
		return
	}
	for _, name := range c.scramUsers {
		resp.Results = append(resp.Results, kmsg.DescribeUserSCRAMCredentialsResponseResult{User: name,
			CredentialInfos: []kmsg.DescribeUserSCRAMCredentialsResponseResultCredentialInfo{{Mechanism: 1, Iterations: 4096}}})
	}
}

func (c *connection) listTransactions(req *kmsg.ListTransactionsRequest, resp *kmsg.ListTransactionsResponse) {
	for id, t := range c.transactions {
		isWanted := len(req.StateFilters) == 0 || slices.Contains(req.StateFilters, t.State.String())
		if isWanted && cmp.Or(c.may("DESCRIBE", "TRANSACTIONAL_ID", id), c.coordinates(kafka.TransactionStateTopic, id)) == kafka.None {
			resp.TransactionStates = append(resp.TransactionStates, kmsg.ListTransactionsResponseTransactionState{TransactionalID: id,
				ProducerID: t.ProducerID, TransactionState: t.State.String()})
		}
	}
}

func matches(f kmsg.DeleteACLsRequestFilter, a aclplan.ACL) bool {
	text := func(want *string, have string) bool { return want == nil || *want == have }
	word := func(want, have string) bool { return want == "ANY" || want == have }
	return text(f.ResourceName, a.Resource) && text(f.Principal, a.Principal) && text(f.Host, a.Host) && word(f.ResourceType.String(), a.ResourceType) &&
		word(f.ResourcePatternType.String(), a.PatternType) && word(kafka.ACLOperation(int8(f.Operation)), a.Operation) && word(f.PermissionType.String(), a.Permission)
}

func (c *connection) describeACLs(req *kmsg.DescribeACLsRequest, resp *kmsg.DescribeACLsResponse) {
	resp.ErrorCode = int16(cmp.Or(c.onCluster("DESCRIBE"), when(c.superUsers == nil, kafka.SecurityDisabled)))
	filter := kmsg.DeleteACLsRequestFilter{ResourceType: req.ResourceType, ResourceName: req.ResourceName, ResourcePatternType: req.ResourcePatternType,
		Principal: req.Principal, Host: req.Host, Operation: req.Operation, PermissionType: req.PermissionType}
	for _, a := range c.known().acls {
		if resp.ErrorCode == 0 && matches(filter, a) {
			resp.Resources = append(resp.Resources, kmsg.DescribeACLsResponseResource{ResourceType: must(kmsg.ParseACLResourceType(a.ResourceType)),
				ResourceName: a.Resource, ResourcePatternType: must(kmsg.ParseACLResourcePatternType(a.PatternType)),
				ACLs: []kmsg.DescribeACLsResponseResourceACL{{Principal: a.Principal, Host: a.Host,
					Operation: kmsg.ACLOperation(must(kafka.ParseACLOperation(a.Operation))), PermissionType: must(kmsg.ParseACLPermissionType(a.Permission))}}})
		}
	}
}

func (c *connection) mayChangeACLs() kafka.ErrorCode {
	return cmp.Or(c.viaController("ALTER", "CLUSTER", clusterName), when(c.superUsers == nil, kafka.SecurityDisabled))
}

func (c *connection) createACLs(req *kmsg.CreateACLsRequest, resp *kmsg.CreateACLsResponse) {
	denied := cmp.Or(c.mayChangeACLs(), when(c.aclsFixed, kafka.UnknownServerError))
	var list []aclplan.ACL
	for _, a := range req.Creations {
		invalid := a.ResourceName == "" || !strings.Contains(a.Principal, ":") || a.ResourceType == kmsg.ACLResourceTypeCluster && a.ResourceName != clusterName
		invalid = invalid || c.settings[refusedPrincipal] == a.Principal
		code := cmp.Or(denied, when(invalid, kafka.InvalidRequest), c.checkHost(a.Host))
		if code == kafka.None {
			list = append(list, aclplan.ACL{ResourceType: a.ResourceType.String(), Resource: a.ResourceName, PatternType: a.ResourcePatternType.String(),
				Principal: a.Principal, Host: a.Host, Operation: kafka.ACLOperation(int8(a.Operation)), Permission: a.PermissionType.String()})
		}
		resp.Results = append(resp.Results, kmsg.CreateACLsResponseResult{ErrorCode: int16(code)})
	}
	c.grant(list...)
}

func matchOf(a aclplan.ACL) kmsg.DeleteACLsResponseResultMatchingACL {
	return kmsg.DeleteACLsResponseResultMatchingACL{ResourceType: must(kmsg.ParseACLResourceType(a.ResourceType)), ResourceName: a.Resource,
		ResourcePatternType: must(kmsg.ParseACLResourcePatternType(a.PatternType)), Principal: a.Principal, Host: a.Host,
		Operation: kmsg.ACLOperation(must(kafka.ParseACLOperation(a.Operation))), PermissionType: must(kmsg.ParseACLPermissionType(a.Permission))}
}

func (c *connection) deleteACLs(req *kmsg.DeleteACLsRequest, resp *kmsg.DeleteACLsResponse) {
	code := c.mayChangeACLs()
	if c.aclsFixed && code == kafka.None {
		return
	}
	for _, filter := range req.Filters {
		result := kmsg.DeleteACLsResponseResult{ErrorCode: int16(code)}
		c.acls = slices.DeleteFunc(c.acls, func(a aclplan.ACL) bool {
			goes := code == kafka.None && matches(filter, a)
			if goes {
				result.MatchingACLs = append(result.MatchingACLs, matchOf(a))
			}
			return goes
		})
		resp.Results = append(resp.Results, result)
	}
}

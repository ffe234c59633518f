package rest

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/hawserio/hawser/rest/api"
)

// defaultIterations is the default number of hash iterations for a password.
const defaultIterations = 8192

func listUsers(c *call) error {
	users, err := c.Users.Users(c.r.Context())
	if err != nil {
		return err
	}
	slices.SortFunc(users, func(a, b User) int { return cmp.Compare(a.Name, b.Name) })
	var out []api.User
	for _, u := range users {
		out = append(out, c.userJSON(u))
	}
	return list(c, api.KindUserList, c.self("users"), out)
}

func getUser(c *call) error {
	u, err := c.user(c.r.PathValue("user_name"))
	if err != nil {
		return err
	}
	return c.json(http.StatusOK, c.userJSON(u))
}

func (c *call) user(name string) (User, error) {
	users, err := c.Users.Users(c.r.Context())
	if err != nil {
		return User{}, err
	}
	for _, u := range users {
		if u.Name == name {
			return u, nil
		}
	}
	return User{}, notFound("User '%s' has no SCRAM credentials. To list the users with SCRAM credentials, use GET …/users. The list does not "+
		"include users of sasl.jaas.config.", name)
}

// setUser creates a user or changes a password.
func setUser(c *call) error {
	var rq api.SetUserRequest
	if err := c.body(&rq, bodyRequired); err != nil {
		return err
	}
	switch {
	case rq.UserName == "":
		return badRequest("The field 'user_name' is missing. Set the name of the user.")
	case rq.Password == "":
		return badRequest("The field 'password' is missing. To delete the credentials of a user, use DELETE.")
	}
	if c.r.Header.Get("If-None-Match") == "*" {
		if err := c.checkNewUser(rq.UserName); err != nil {
			return err
		}
	}
	change := UserChange{Name: rq.UserName, Password: rq.Password, Iterations: defaultIterations}
	if rq.Iterations != nil {
		change.Iterations = *rq.Iterations
	}
	for _, mechanism := range rq.Mechanisms {
		change.Mechanisms = append(change.Mechanisms, strings.ToUpper(mechanism))
	}
	if err := c.Users.SetUser(c.r.Context(), change); err != nil {
		return err
	}
	u, err := c.user(rq.UserName)
	if err != nil {
		return err
	}
	return c.created(c.self("users", escape(u.Name)), c.userJSON(u))
}

// checkNewUser keeps a caller who means to add a user from replacing a password.
func (c *call) checkNewUser(name string) error {
	users, err := c.Users.Users(c.r.Context())
	if slices.ContainsFunc(users, func(u User) bool { return u.Name == name }) {
		return unconfirmed(fmt.Sprintf("User '%s' already exists. Clients that have its present password cannot log in after a change.", name))
	}
	return err
}

// importUsers stores credentials of another cluster. AlterUserScramCredentials cannot, because it needs the salted password.
func importUsers(c *call) error {
	var rq api.ImportUsersRequest
	if err := c.body(&rq, bodyRequired); err != nil {
		return err
	}
	validateOnly, err := c.validateOnly()
	if err != nil {
		return err
	}
	origins := []string{api.OriginKRaft, api.OriginZooKeeper, api.OriginStrimzi, api.OriginJAAS, api.OriginList}
	switch n := len(rq.Data) + len(rq.Delete); {
	case !slices.Contains(origins, rq.Origin):
		return badRequest("The field 'origin' must be one of %s.", strings.Join(origins, ", "))
	case n == 0 || n > api.ImportUsersMax:
		return badRequest("The fields 'data' and 'delete' have %d users. Send 1 to %d in a request.", n, api.ImportUsersMax)
	}
	results, err := c.Users.ImportUsers(c.r.Context(), rq, validateOnly)
	for _, r := range results {
		if r.Result != api.UserUnchanged && r.Result != api.UserKept && r.Result != api.UserReserved {
			c.audited.users = append(c.audited.users, strings.ToLower(r.Result)+" "+r.UserName)
		}
	}
	if err != nil {
		return err
	}
	return list(c, api.KindUserImportList, c.self("users"), results)
}

func deleteUser(c *call) error {
	u, err := c.user(c.r.PathValue("user_name"))
	if err != nil {
		return err
	}
	var mechanisms []string
	wanted := strings.ToUpper(c.r.URL.Query().Get("mechanism"))
	for _, credential := range u.Credentials {
		if wanted == "" || credential.Mechanism == wanted {
			mechanisms = append(mechanisms, credential.Mechanism)
		}
	}
	if len(mechanisms) == 0 {
		return notFound("User '%s' has no credentials for %s. To list the credentials, use GET …/users/%s.", u.Name, wanted, escape(u.Name))
	}
	if err := c.Users.DeleteUser(c.r.Context(), u.Name, mechanisms); err != nil {
		return err
	}
	return c.noContent()
}

func (c *call) userJSON(u User) api.User {
	out := api.User{Kind: api.KindUser, Metadata: c.metadata(c.self("users", escape(u.Name)), "/user="+u.Name),
		ClusterID: c.Cluster.ID(), UserName: u.Name, Credentials: []api.Credential{}}
	for _, credential := range u.Credentials {
		out.Credentials = append(out.Credentials, api.Credential{Mechanism: credential.Mechanism, Iterations: credential.Iterations, Origin: credential.Origin,
			Disabled: credential.Disabled})
	}
	return out
}

package settings

import "github.com/hawserio/hawser/meta"

// OwnUsers returns the principals with which some links log in, as far as their configs tell. The anonymous user is shared with applications.
func OwnUsers(links ...*meta.Link) (users []string) {
	for _, link := range links {
		if name, _ := Principal(link, nil); name != "" && name != "User:ANONYMOUS" {
			users = append(users, name)
		}
	}
	return users
}

// PairUsers is OwnUsers for the links of a pair, with the users of their admin credentials. A link can be nil.
func PairUsers(links ...*meta.Link) (users []string) {
	for _, link := range links {
		if link == nil {
			continue
		}
		users = append(users, OwnUsers(link)...)
		if name, _ := Principal(link, Admin(link)); name != "" && name != "User:ANONYMOUS" {
			users = append(users, name)
		}
	}
	return users
}

package rest

import (
	"cmp"
	"net/http"
	"slices"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/rest/api"
)

func listLinkConfigs(c *call) error {
	entries, err := c.Links.Configs(c.linkName())
	if err != nil {
		return err
	}
	entries = slices.SortedFunc(slices.Values(entries), func(a, b link.ConfigEntry) int { return cmp.Compare(a.Name, b.Name) })
	var out []api.LinkConfig
	for _, entry := range entries {
		out = append(out, c.linkConfigJSON(entry))
	}
	return list(c, api.KindLinkConfigList, c.self("links", escape(c.linkName()), "configs"), out)
}

func getLinkConfig(c *call) error {
	entries, err := c.Links.Configs(c.linkName())
	if err != nil {
		return err
	}
	name := c.r.PathValue("config_name")
	for _, entry := range entries {
		if entry.Name == name {
			return c.json(http.StatusOK, c.linkConfigJSON(entry))
		}
	}
	return notFound("Cluster link '%s' has no config '%s'. To list its configs, use GET …/configs.", c.linkName(), name)
}

func putLinkConfig(c *call) error {
	var rq api.UpdateConfigRequest
	if err := c.body(&rq, bodyRequired); err != nil {
		return err
	}
	if rq.Value == nil {
		return badRequest("The field 'value' is missing. To reset a config to its default, use DELETE.")
	}
	changes := []ConfigChange{{Name: c.r.PathValue("config_name"), Value: rq.Value}}
	if err := c.mayChange(changes); err != nil {
		return err
	}
	return c.alterLink(changes, false)
}

func deleteLinkConfig(c *call) error {
	return c.alterLink([]ConfigChange{{Name: c.r.PathValue("config_name")}}, false)
}

func alterLinkConfigs(c *call) error {
	// Existing clients change configs of links whose other cluster is down. So the connection test is optional here, unlike for a
	// new link.
	validate, err := c.queryBool("validate_link", false)
	if err != nil {
		return err
	}
	changes, validateOnly, err := c.linkAlterRequest()
	if err != nil {
		return err
	}
	if validate {
		if err := c.Links.TryConfigs(c.r.Context(), c.linkName(), linkChanges(changes)); err != nil {
			return err
		}
		warnings, err := c.Links.TryFilters(c.r.Context(), c.linkName(), linkChanges(changes))
		if err != nil {
			return err
		}
		for _, text := range warnings {
			c.warn(text)
		}
	}
	return c.alterLink(changes, validateOnly)
}

// compareLinkConfigs returns the configs that an update would change. A program that has a secret can find out whether the link has
// the same one, without storing anything.
func compareLinkConfigs(c *call) error {
	changes, _, err := c.linkAlterRequest()
	if err != nil {
		return err
	}
	differing, err := c.Links.CompareConfigs(c.linkName(), linkChanges(changes))
	if err != nil {
		return err
	}
	if differing == nil {
		differing = []string{}
	}
	return c.json(http.StatusOK, api.ComparedConfigs{Differing: differing})
}

// planMove returns what a link would move to its target after an update.
func planMove(c *call) error {
	changes, _, err := c.linkAlterRequest()
	if err != nil {
		return err
	}
	p, err := c.Links.PlanMove(c.r.Context(), c.linkName(), linkChanges(changes))
	if err != nil {
		return err
	}
	return c.json(http.StatusOK, p)
}

// linkAlterRequest is alterRequest for a link. Even a dry run is checked, because it opens files and logs in.
func (c *call) linkAlterRequest() (changes []ConfigChange, validateOnly bool, err error) {
	if changes, validateOnly, err = c.alterRequest(); err != nil {
		return nil, false, err
	}
	return changes, validateOnly, c.mayChange(changes)
}

func linkChanges(changes []ConfigChange) []link.AlterConfig {
	orders := make([]link.AlterConfig, 0, len(changes))
	for _, change := range changes {
		orders = append(orders, link.AlterConfig{Name: change.Name, Value: change.Value})
	}
	return orders
}

func (c *call) alterLink(changes []ConfigChange, validateOnly bool) error {
	c.audited.noteValues(config.Link, changes)
	before := config.LinkWarnings(c.storedConfigs(c.linkName()))
	if err := c.Links.AlterConfigs(c.r.Context(), c.linkName(), linkChanges(changes), validateOnly); err != nil {
		return err
	}
	for _, text := range config.LinkWarnings(c.storedConfigs(c.linkName())) {
		if !slices.Contains(before, text) {
			c.warn(text)
		}
	}
	return c.noContent()
}

// storedConfigs returns the configs that are set on a link, without secrets. It is empty for a link that is missing.
func (c *call) storedConfigs(name string) map[string]string {
	entries, _ := c.Links.Configs(name)
	set := map[string]string{}
	for _, e := range entries {
		if e.Value != nil && !e.Default && !e.Sensitive {
			set[e.Name] = *e.Value
		}
	}
	return set
}

func (c *call) linkConfigJSON(entry link.ConfigEntry) api.LinkConfig {
	out := api.LinkConfig{
		Kind:        api.KindLinkConfig,
		Metadata:    api.Metadata{Self: c.self("links", escape(c.linkName()), "configs", escape(entry.Name))},
		ClusterID:   c.Cluster.ID(),
		LinkName:    c.linkName(),
		Name:        entry.Name,
		Value:       entry.Value,
		IsDefault:   entry.Default,
		IsReadOnly:  entry.ReadOnly,
		IsSensitive: entry.Sensitive,
		Default:     entry.Default,
		ReadOnly:    entry.ReadOnly,
		Sensitive:   entry.Sensitive,
		Source:      api.SourceDynamicLink,
		Synonyms:    []string{},
	}
	if entry.Default {
		out.Source = api.SourceDefault
	}
	if entry.Sensitive || out.Value == nil {
		out.Value = new(string) // generated clients accept only a string; the secret is not sent
	}
	return out
}

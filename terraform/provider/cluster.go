package provider

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/hawserio/hawser/manifest"
	"github.com/hawserio/hawser/rest/client"
)

// cluster is the connection that each resource and data source gets from the provider. It is nil while the provider's settings are
// not known, which happens only in a plan.
type cluster struct{ c *client.Client }

func (r *cluster) take(data any, diags *diag.Diagnostics) {
	if data == nil {
		return
	}
	c, ok := data.(*client.Client)
	if !ok {
		diags.AddError("BUG: the provider gave something else than a connection", fmt.Sprintf("It is a %T. Please report this.", data))
		return
	}
	r.c = c
}

// Configure implements resource.ResourceWithConfigure.
func (r *cluster) Configure(_ context.Context, req resource.ConfigureRequest, resp *resource.ConfigureResponse) {
	r.take(req.ProviderData, &resp.Diagnostics)
}

// dataCluster is cluster for data sources, whose Configure has other types.
type dataCluster struct{ cluster }

// Configure implements datasource.DataSourceWithConfigure.
func (r *dataCluster) Configure(_ context.Context, req datasource.ConfigureRequest, resp *datasource.ConfigureResponse) {
	r.take(req.ProviderData, &resp.Diagnostics)
}

// connected reports whether a data source can be read. If not, it adds an error.
func (r *dataCluster) connected(diags *diag.Diagnostics) bool {
	if r.c == nil {
		diags.AddError("The settings of the provider are not known yet",
			"They come from a resource that this plan changes. Add depends_on with that resource to this data source.")
	}
	return r.c != nil
}

// failed reports an error, and says what to do about those that every request can have.
func failed(diags *diag.Diagnostics, doing string, err error) {
	if err == nil {
		return
	}
	text := err.Error()
	var gone *client.Unreachable
	var refused *client.Error
	switch {
	case errors.As(err, &gone):
		text = fmt.Sprintf("There is no answer from %s: %v. Check that the broker is running, and the url of the provider.", gone.URL, gone.Err)
	case errors.As(err, &refused) && (refused.Status == 401 || refused.Status == 403):
		text += fmt.Sprintf(" Set token in the provider block, or %s. For a user, set user and password, or %s and %s.", envToken, envUser, envPassword)
	}
	if !strings.HasSuffix(text, ".") {
		text += "."
	}
	diags.AddError("Cannot "+doing, text)
}

// configsOf reads a map attribute; unknown values are left out.
func configsOf(ctx context.Context, value types.Map, diags *diag.Diagnostics) manifest.Configs {
	configs := manifest.Configs{}
	elements := map[string]types.String{}
	if value.IsNull() || value.IsUnknown() {
		return configs
	}
	diags.Append(value.ElementsAs(ctx, &elements, false)...)
	for name, element := range elements {
		if !element.IsUnknown() && !element.IsNull() {
			configs[name] = element.ValueString()
		}
	}
	return configs
}

// refreshed is a map attribute with the cluster's values for the names that it has. After an import, it is all configs that were set.
// Otherwise it gets no new names, because the next apply would reset those configs.
func refreshed(ctx context.Context, old types.Map, have map[string]manifest.Config, imported bool, diags *diag.Diagnostics) types.Map {
	before := configsOf(ctx, old, diags)
	now := map[string]types.String{}
	for name, element := range old.Elements() {
		if element.IsNull() { // not managed, but a plan would add it again
			now[name] = types.StringNull()
		}
	}
	for name, c := range have {
		was, managed := before[name]
		switch {
		case c.Secret && c.Set && managed: // a URL with a password, which the cluster does not show
			now[name] = types.StringValue(was)
		case c.Secret, !managed && (!imported || !c.Set || c.Fixed && !identity[name]):
		case managed && manifest.SameValue(was, c.Value):
			now[name] = types.StringValue(was)
		case !c.HasValue: // it was removed, and has no default
		default:
			now[name] = types.StringValue(c.Value)
		}
	}
	if len(now) == 0 && old.IsNull() {
		return types.MapNull(types.StringType)
	}
	value, more := types.MapValueFrom(ctx, types.StringType, now)
	diags.Append(more...)
	return value
}

// identity are the configs of a link that cannot be changed, and still belong into its description.
var identity = map[string]bool{"link.mode": true, "connection.mode": true, "cluster.link.prefix": true}

// resets are the names that a change takes out of a map attribute: they go back to their defaults.
func resets(before, after manifest.Configs) []manifest.Change {
	var changes []manifest.Change
	for name, value := range before {
		if _, kept := after[name]; !kept {
			changes = append(changes, manifest.Change{Name: name, From: value, Reset: true})
		}
	}
	return changes
}

package provider

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/planmodifier"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/stringplanmodifier"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/hawserio/hawser/manifest"
	"github.com/hawserio/hawser/manifest/live"
	"github.com/hawserio/hawser/rest/client"
)

// switchWait is how long an apply waits for a failover or failback. The cluster continues after that.
const switchWait = time.Hour

type linkResource struct{ cluster }

type linkModel struct {
	Name              types.String `tfsdk:"name"`
	ClusterID         types.String `tfsdk:"cluster_id"`
	Purpose           types.String `tfsdk:"purpose"`
	Live              types.String `tfsdk:"live"`
	LiveFrom          types.String `tfsdk:"live_from"`
	AllowUnfenced     types.Bool   `tfsdk:"allow_unfenced"`
	Configs           types.Map    `tfsdk:"configs"`
	Secrets           types.Map    `tfsdk:"secrets"`
	SecretsRevision   types.Int64  `tfsdk:"secrets_revision"`
	FailoverOnDestroy types.Bool   `tfsdk:"failover_on_destroy"`
}

// Metadata implements resource.Resource.
func (r *linkResource) Metadata(_ context.Context, _ resource.MetadataRequest, resp *resource.MetadataResponse) {
	resp.TypeName = "hawser_link"
}

// Schema implements resource.Resource.
func (r *linkResource) Schema(_ context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	resp.Schema = schema.Schema{
		MarkdownDescription: "A link to another Kafka cluster. It copies topics, consumer offsets and ACLs from there. Create it on the cluster " +
			"that should have the mirror topics.",
		Attributes: map[string]schema.Attribute{
			"name": schema.StringAttribute{Required: true, MarkdownDescription: "Name of the link. A change creates a new link.",
				PlanModifiers: []planmodifier.String{stringplanmodifier.RequiresReplace()}},
			"cluster_id": schema.StringAttribute{Optional: true, Computed: true,
				MarkdownDescription: "Expected id of the other cluster. Default: the cluster that answers first. A change creates a new link.",
				PlanModifiers:       []planmodifier.String{stringplanmodifier.UseStateForUnknown(), stringplanmodifier.RequiresReplaceIfConfigured()}},
			"purpose": schema.StringAttribute{Optional: true,
				MarkdownDescription: "What the link is for: `standby`, `migration` or `sharing`. It chooses the defaults of a new link, and how its " +
					"status and alerts judge it. A later change sets no other config."},
			"live": schema.StringAttribute{Optional: true,
				MarkdownDescription: "The cluster that applications use: `source`, `here` for hawser, or `target` for a standby with `target.link`. A change " +
					"from `source` is a planned failover without loss, and a change back is the failback. " +
					"If a command has moved the link, an apply fails for this resource until this says the same."},
			"live_from": schema.StringAttribute{Optional: true,
				MarkdownDescription: "The mark that `hawser export` shows for the link when you change `live`. Each switch changes the mark, so an " +
					"older configuration cannot move the link. The link moves only with it."},
			"allow_unfenced": schema.BoolAttribute{Optional: true,
				MarkdownDescription: "Fail over also if the live cluster cannot be fenced. Both clusters then accept writes."},
			"configs": schema.MapAttribute{Optional: true, ElementType: types.StringType,
				MarkdownDescription: "Configs of the link, such as `bootstrap.servers`. Other configs of the link are left alone. Put secrets into `secrets`."},
			"secrets": schema.MapAttribute{Optional: true, Sensitive: true, WriteOnly: true, ElementType: types.StringType,
				MarkdownDescription: "Secret configs, such as `sasl.jaas.config`. They are never stored in the state. A plan has the cluster compare them, " +
					"so that a changed secret is found."},
			"secrets_revision": schema.Int64Attribute{Computed: true,
				MarkdownDescription: "Grows by 1 when the secrets change."},
			"failover_on_destroy": schema.BoolAttribute{Optional: true,
				MarkdownDescription: "Fail over the mirror topics that are still active when the link is destroyed. They stay as regular topics. " +
					"Without it, a link with active mirror topics cannot be destroyed."},
		},
	}
}

// ValidateConfig names a wrong side or purpose before anything else is done.
func (r *linkResource) ValidateConfig(ctx context.Context, req resource.ValidateConfigRequest, resp *resource.ValidateConfigResponse) {
	var side, purpose types.String
	resp.Diagnostics.Append(req.Config.GetAttribute(ctx, path.Root("purpose"), &purpose)...)
	if (manifest.Link{Purpose: purpose.ValueString()}).CheckPurpose() != nil {
		resp.Diagnostics.AddAttributeError(path.Root("purpose"), "purpose cannot be "+purpose.String(), "Use standby, migration or sharing.")
	}
	resp.Diagnostics.Append(req.Config.GetAttribute(ctx, path.Root("live"), &side)...)
	if text := manifest.Side(side.ValueString()); !side.IsNull() && !side.IsUnknown() && !slices.Contains(manifest.Sides(), text) {
		resp.Diagnostics.AddAttributeError(path.Root("live"), fmt.Sprintf("live cannot be %q", text), "Use source, here, target.")
	}
}

// wanted is what the manifest package compares, with the secrets of the configuration.
func (m linkModel) wanted(ctx context.Context, secrets types.Map, diags *diag.Diagnostics) manifest.Link {
	l := manifest.Link{Name: m.Name.ValueString(), ClusterID: m.ClusterID.ValueString(), Live: manifest.Side(m.Live.ValueString()),
		Purpose: m.Purpose.ValueString(), LiveFrom: m.LiveFrom.ValueString(), AllowUnfenced: m.AllowUnfenced.ValueBool(), Configs: configsOf(ctx, m.Configs, diags)}
	for name, value := range configsOf(ctx, secrets, diags) {
		l.Configs[name] = value
	}
	l.Configs = l.AllConfigs()
	return l
}

// ModifyPlan finds changed secrets, and says before an apply what the cluster would refuse.
func (r *linkResource) ModifyPlan(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	if req.Plan.Raw.IsNull() || r.c == nil {
		return
	}
	var plan, config linkModel
	resp.Diagnostics.Append(req.Plan.Get(ctx, &plan)...)
	resp.Diagnostics.Append(req.Config.Get(ctx, &config)...)
	if resp.Diagnostics.HasError() || plan.Name.IsUnknown() {
		return
	}
	want := plan.wanted(ctx, config.Secrets, &resp.Diagnostics)
	for name := range configsOf(ctx, plan.Configs, &resp.Diagnostics) {
		if manifest.SecretLinkConfig(name) {
			resp.Diagnostics.AddAttributeError(path.Root("configs").AtMapKey(name), name+" is a secret",
				"Move it to secrets. Otherwise its value is stored in the Terraform state.")
		}
	}
	if req.State.Raw.IsNull() {
		resp.Diagnostics.Append(resp.Plan.SetAttribute(ctx, path.Root("secrets_revision"), int64(1))...)
		return
	}
	var state linkModel
	resp.Diagnostics.Append(req.State.Get(ctx, &state)...)
	have, err := live.Link(ctx, r.c, want)
	if err != nil || have == nil {
		failed(&resp.Diagnostics, "compare the link "+want.Name, err)
		return
	}
	revision := nextRevision(ctx, state.SecretsRevision, config.Secrets, have.Configs, &resp.Diagnostics)
	resp.Diagnostics.Append(resp.Plan.SetAttribute(ctx, path.Root("secrets_revision"), revision)...)
	if state.ClusterID.ValueString() == want.ClusterID && len(resp.RequiresReplace) == 0 {
		steps, err := manifest.PlanLink(want, have)
		if errors.As(err, new(manifest.Held)) {
			warnHeld(&resp.Diagnostics, want.Name, err)
			// Without a difference, Terraform would not call Update, and the apply would succeed.
			resp.Diagnostics.Append(resp.Plan.SetAttribute(ctx, path.Root("secrets_revision"), types.Int64Unknown())...)
			return
		}
		failed(&resp.Diagnostics, "change the link "+want.Name, err)
		r.preview(ctx, steps, &resp.Diagnostics)
	}
}

// preview shows in a plan what a failover or failback would do, or its obstacles.
func (r *linkResource) preview(ctx context.Context, steps []manifest.Step, diags *diag.Diagnostics) {
	for _, step := range steps {
		if !step.Switches() {
			continue
		}
		if step, err := live.Preview(ctx, r.c, step); err != nil {
			warnHeld(diags, step.Name, fmt.Errorf("%w\nThe apply tries the %s again", err, step.Action))
		} else {
			diags.AddWarning("Applications of the link "+step.Name+" change their cluster", strings.Join(live.PlanLines(step.Shown), "\n"))
		}
	}
}

// warnHeld says in a plan that a link cannot move. An error would block all other resources too.
func warnHeld(diags *diag.Diagnostics, link string, why error) {
	diags.AddWarning("The link "+link+" cannot change its live side now", why.Error())
}

// nextRevision is secrets_revision after an apply. It is the only difference that a plan has if a secret changes.
func nextRevision(ctx context.Context, now types.Int64, secrets types.Map, have map[string]manifest.Config, diags *diag.Diagnostics) types.Int64 {
	if secrets.IsUnknown() {
		return types.Int64Unknown()
	}
	for _, value := range secrets.Elements() {
		if value.IsUnknown() {
			return types.Int64Unknown()
		}
	}
	for name, value := range configsOf(ctx, secrets, diags) {
		if c := have[name]; c.Secret && (!c.Set || c.Differs) || !c.Secret && !manifest.SameValue(c.Value, value) {
			return types.Int64Value(now.ValueInt64() + 1)
		}
	}
	return now
}

// Create implements resource.Resource.
func (r *linkResource) Create(ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse) {
	var plan, config linkModel
	resp.Diagnostics.Append(req.Plan.Get(ctx, &plan)...)
	resp.Diagnostics.Append(req.Config.Get(ctx, &config)...)
	want := plan.wanted(ctx, config.Secrets, &resp.Diagnostics)
	if resp.Diagnostics.HasError() {
		return
	}
	have, err := live.Link(ctx, r.c, want)
	if err == nil && have != nil {
		err = fmt.Errorf("it exists. To manage it with Terraform, run: terraform import hawser_link.NAME %s", want.Name)
	}
	if err == nil {
		err = r.run(ctx, want, nil, nil, &resp.Diagnostics)
	}
	failed(&resp.Diagnostics, "create the link "+want.Name, err)
	if err != nil {
		return
	}
	r.store(ctx, &plan, &resp.Diagnostics)
	resp.Diagnostics.Append(resp.State.Set(ctx, plan)...)
}

// run takes the steps to a link. removed are the configs that go back to their defaults. If only the move fails, the error is
// manifest.Held.
func (r *linkResource) run(ctx context.Context, want manifest.Link, have *manifest.LinkState, removed []manifest.Change,
	diags *diag.Diagnostics) error {
	steps, held := manifest.PlanLink(want, have)
	if held != nil && !errors.As(held, new(manifest.Held)) {
		return held
	}
	if len(removed) > 0 {
		reset := manifest.Step{Action: manifest.ChangeIt, Kind: manifest.KindLink, Name: want.Name, Link: want, Changes: removed}
		plan := manifest.Plan{Steps: steps, Extra: []manifest.Step{reset}}.Pruning()
		steps = slices.Concat(plan.Steps, plan.Extra)
	}
	ctx, cancel := context.WithTimeout(ctx, switchWait)
	defer cancel()
	for _, step := range steps {
		if step.Switches() {
			continue
		}
		if err := live.Complete(ctx, r.c, step); err != nil {
			return err
		}
	}
	if i := slices.IndexFunc(steps, manifest.Step.Switches); i >= 0 {
		return r.move(ctx, steps[i], diags)
	}
	return held
}

// move fails a link over or back. It shows the warnings again, because the cluster has planned again.
func (r *linkResource) move(ctx context.Context, step manifest.Step, diags *diag.Diagnostics) error {
	step, err := live.Preview(ctx, r.c, step)
	if err == nil {
		if warnings := step.Shown.Warnings; len(warnings) > 0 {
			diags.AddWarning(fmt.Sprintf("The %s of the link %s has warnings", step.Action, step.Name), strings.Join(warnings, "\n"))
		}
		err = live.Complete(ctx, r.c, step)
	}
	if err != nil {
		return manifest.Held{Reason: err}
	}
	return nil
}

// store completes a model with what only the cluster knows. It keeps the configs as they were planned.
func (r *linkResource) store(ctx context.Context, m *linkModel, diags *diag.Diagnostics) {
	m.Secrets = types.MapNull(types.StringType)
	have, err := live.Link(ctx, r.c, manifest.Link{Name: m.Name.ValueString()})
	failed(diags, "read the link "+m.Name.ValueString(), err)
	if have == nil {
		m.ClusterID = types.StringNull()
		return
	}
	if m.ClusterID.IsUnknown() || m.ClusterID.IsNull() {
		m.ClusterID = types.StringValue(have.ClusterID)
	}
}

// Read implements resource.Resource.
func (r *linkResource) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	if r.c == nil {
		return // the plan continues with the stored state
	}
	var state linkModel
	resp.Diagnostics.Append(req.State.Get(ctx, &state)...)
	if resp.Diagnostics.HasError() {
		return
	}
	have, err := live.Link(ctx, r.c, manifest.Link{Name: state.Name.ValueString()})
	if err != nil {
		failed(&resp.Diagnostics, "read the link "+state.Name.ValueString(), err)
		return
	}
	if have == nil {
		resp.State.RemoveResource(ctx)
		return
	}
	state.ClusterID = types.StringValue(have.ClusterID)
	if !state.Live.IsNull() {
		state.Live = types.StringValue(string(have.Applied()))
	}
	if !state.Purpose.IsNull() {
		state.Purpose = types.StringValue(have.Configs[manifest.PurposeConfig].Value)
	}
	imported := state.SecretsRevision.IsNull()
	state.Configs = refreshed(ctx, state.Configs, have.Configs, imported, &resp.Diagnostics)
	if imported {
		state.SecretsRevision = types.Int64Value(1)
	}
	resp.Diagnostics.Append(resp.State.Set(ctx, state)...)
}

// Update implements resource.Resource.
func (r *linkResource) Update(ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse) {
	var plan, config, state linkModel
	resp.Diagnostics.Append(req.Plan.Get(ctx, &plan)...)
	resp.Diagnostics.Append(req.Config.Get(ctx, &config)...)
	resp.Diagnostics.Append(req.State.Get(ctx, &state)...)
	want := plan.wanted(ctx, config.Secrets, &resp.Diagnostics)
	removed := resets(state.wanted(ctx, types.MapNull(types.StringType), &resp.Diagnostics).Configs, want.Configs)
	if resp.Diagnostics.HasError() {
		return
	}
	have, err := live.Link(ctx, r.c, want)
	if err == nil {
		err = r.run(ctx, want, have, removed, &resp.Diagnostics)
	}
	switch {
	case errors.As(err, new(manifest.Held)): // the configs were changed
		failed(&resp.Diagnostics, "change the live side of the link "+want.Name, err)
		plan.Live = state.Live
	case err != nil:
		failed(&resp.Diagnostics, "change the link "+want.Name, err)
		return
	}
	if plan.SecretsRevision.IsUnknown() {
		plan.SecretsRevision = state.SecretsRevision
		if have != nil {
			plan.SecretsRevision = nextRevision(ctx, state.SecretsRevision, config.Secrets, have.Configs, &resp.Diagnostics)
		}
	}
	r.store(ctx, &plan, &resp.Diagnostics)
	resp.Diagnostics.Append(resp.State.Set(ctx, plan)...)
}

// Delete implements resource.Resource.
func (r *linkResource) Delete(ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse) {
	var state linkModel
	resp.Diagnostics.Append(req.State.Get(ctx, &state)...)
	if resp.Diagnostics.HasError() {
		return
	}
	name := state.Name.ValueString()
	have, err := live.Link(ctx, r.c, manifest.Link{Name: name})
	if err == nil && have != nil && have.IsPair() { // its topics cannot fail over one by one
		err = manifest.CheckLinkDeletion(name, *have)
	}
	if err != nil {
		failed(&resp.Diagnostics, "delete the link "+name, err)
		return
	}
	if !state.FailoverOnDestroy.ValueBool() {
		if active := r.active(ctx, name, &resp.Diagnostics); len(active) > 0 {
			resp.Diagnostics.AddError("The link "+name+" still has active mirror topics",
				fmt.Sprintf("They are %s. Stop them first. Or set failover_on_destroy = true on this hawser_link, run apply, and destroy it again: then "+
					"they fail over and stay as regular topics.", strings.Join(active, ", ")))
		}
		if resp.Diagnostics.HasError() {
			return
		}
	}
	ctx, cancel := context.WithTimeout(ctx, defaultWait)
	defer cancel()
	failed(&resp.Diagnostics, "delete the link "+name, live.DeleteLink(ctx, r.c, name))
}

func (r *linkResource) active(ctx context.Context, link string, diags *diag.Diagnostics) []string {
	mirrors, err := r.c.Mirrors(ctx, link, "")
	if !client.NotFound(err) {
		failed(diags, "list the mirror topics of the link "+link, err)
	}
	var names []string
	for _, m := range mirrors {
		if m.MirrorStatus != "STOPPED" {
			names = append(names, m.MirrorTopicName)
		}
	}
	return names
}

// ImportState implements resource.ResourceWithImportState. The id is the link's name.
func (r *linkResource) ImportState(ctx context.Context, req resource.ImportStateRequest, resp *resource.ImportStateResponse) {
	resource.ImportStatePassthroughID(ctx, path.Root("name"), req, resp)
}

package provider

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/planmodifier"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/stringdefault"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/stringplanmodifier"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/hawserio/hawser/manifest"
	"github.com/hawserio/hawser/manifest/live"
)

// defaultWait is how long a command to a mirror topic may take.
const defaultWait = 10 * time.Minute

// What happens to the topic when the resource is destroyed.
const (
	keepTopic     = "keep"
	failoverTopic = "failover"
	deleteTopic   = "delete"
)

type mirrorResource struct{ cluster }

type mirrorModel struct {
	Topic            types.String `tfsdk:"topic"`
	Link             types.String `tfsdk:"link"`
	SourceTopic      types.String `tfsdk:"source_topic"`
	Status           types.String `tfsdk:"status"`
	StopWith         types.String `tfsdk:"stop_with"`
	StartWith        types.String `tfsdk:"start_with"`
	TranslateOffsets types.Bool   `tfsdk:"translate_offsets"`
	NoLock           types.Bool   `tfsdk:"no_lock"`
	LiveFrom         types.String `tfsdk:"live_from"`
	OnDestroy        types.String `tfsdk:"on_destroy"`
	Timeout          types.String `tfsdk:"timeout"`
}

// Metadata implements resource.Resource.
func (r *mirrorResource) Metadata(_ context.Context, _ resource.MetadataRequest, resp *resource.MetadataResponse) {
	resp.TypeName = "hawser_mirror_topic"
}

// Schema implements resource.Resource.
func (r *mirrorResource) Schema(_ context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	replace := []planmodifier.String{stringplanmodifier.RequiresReplace()}
	word := func(otherwise, about string) schema.StringAttribute {
		return schema.StringAttribute{Optional: true, Computed: true, Default: stringdefault.StaticString(otherwise), MarkdownDescription: about}
	}
	resp.Schema = schema.Schema{
		MarkdownDescription: "A mirror topic: a read-only copy of a topic of another cluster, at the same offsets. Stopped, it is a regular topic " +
			"that accepts writes.",
		Attributes: map[string]schema.Attribute{
			"topic": schema.StringAttribute{Required: true, PlanModifiers: replace,
				MarkdownDescription: "Name of the mirror topic. With a prefix on the link, it begins with the prefix. A change creates a new mirror topic."},
			"link": schema.StringAttribute{Required: true, PlanModifiers: replace,
				MarkdownDescription: "Name of the link that the topic is copied over. A change creates a new mirror topic. The old one has the same name, " +
					"so apply `on_destroy = \"delete\"` first."},
			"source_topic": schema.StringAttribute{Optional: true, Computed: true,
				PlanModifiers:       []planmodifier.String{stringplanmodifier.UseStateForUnknown(), stringplanmodifier.RequiresReplaceIfConfigured()},
				MarkdownDescription: "Name of the topic on the source cluster. Default: `topic` without the prefix of the link."},
			"status": word("active", "`active`, `paused`, or `stopped` for a regular topic that accepts writes. Default: `active`."),
			"stop_with": word("promote", "How the status `stopped` is reached. `promote` copies everything first and needs the source cluster. `failover` "+
				"stops at once, for a disaster. `reverse` swaps the roles: the source topic becomes the mirror topic. It needs a bidirectional link. "+
				"Default: `promote`."),
			"start_with": word("create", "How the status `active` is reached if the topic exists and accepts writes. `create` fails. `restore` makes it a "+
				"mirror topic; records that the source does not have move to a quarantine topic. `reverse` waits until the other cluster reverses its mirror "+
				"topic. `failback` writes the records since the failover to the source, which can be any Kafka, and mirrors it again. Default: `create`."),
			"translate_offsets": schema.BoolAttribute{Optional: true,
				MarkdownDescription: "For `failback`: append the records to those of the source, and translate the offsets of groups."},
			"live_from": schema.StringAttribute{Optional: true,
				MarkdownDescription: "For `failback`: the mark of the failover that it ends. A plan without it names the value. So an older configuration cannot undo the next failover."},
			"no_lock": schema.BoolAttribute{Optional: true,
				MarkdownDescription: "For `failback`: do not keep other writers out of the source topic with ACLs."},
			"on_destroy": schema.StringAttribute{Optional: true,
				MarkdownDescription: "What happens to the topic when this resource is destroyed. `failover` keeps it as a regular topic. `delete` deletes it " +
					"**with its records**. `keep` changes nothing. Without it, only a stopped mirror topic can be destroyed, and its topic stays."},
			"timeout": word("10m", "How long a change may take, such as `30s` or `2h`. Default: `10m`."),
		},
	}
}

// ValidateConfig names wrong words before anything else is done.
func (r *mirrorResource) ValidateConfig(ctx context.Context, req resource.ValidateConfigRequest, resp *resource.ValidateConfigResponse) {
	var m mirrorModel
	resp.Diagnostics.Append(req.Config.Get(ctx, &m)...)
	if resp.Diagnostics.HasError() {
		return
	}
	for _, field := range []struct {
		name    string
		value   types.String
		allowed []string
	}{
		{"status", m.Status, []string{"active", "paused", "stopped"}},
		{"stop_with", m.StopWith, []string{"promote", "failover", "reverse"}},
		{"start_with", m.StartWith, []string{"create", "restore", "reverse", "failback"}},
		{"on_destroy", m.OnDestroy, []string{keepTopic, failoverTopic, deleteTopic}},
	} {
		if text := field.value.ValueString(); text != "" && !slices.Contains(field.allowed, text) {
			resp.Diagnostics.AddAttributeError(path.Root(field.name), fmt.Sprintf("%s cannot be %q", field.name, text),
				"Use "+strings.Join(field.allowed, ", ")+".")
		}
	}
	if text := m.Timeout.ValueString(); text != "" {
		if d, err := time.ParseDuration(text); err != nil || d <= 0 {
			resp.Diagnostics.AddAttributeError(path.Root("timeout"), fmt.Sprintf("timeout cannot be %q", text), "Use a duration, such as 30s, 10m or 2h.")
		}
	}
}

func (m mirrorModel) wanted() manifest.Mirror {
	return manifest.Mirror{Topic: m.Topic.ValueString(), Link: m.Link.ValueString(), SourceTopic: m.SourceTopic.ValueString(),
		Status: manifest.Status(m.Status.ValueString()), StopWith: manifest.Stop(m.StopWith.ValueString()),
		StartWith: manifest.Start(m.StartWith.ValueString()), TranslateOffsets: m.TranslateOffsets.ValueBool(), NoLock: m.NoLock.ValueBool(),
		LiveFrom: m.LiveFrom.ValueString()}
}

// ModifyPlan says before an apply what cannot be done, and what is lost.
func (r *mirrorResource) ModifyPlan(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	var onDestroy types.String
	if !req.State.Raw.IsNull() {
		resp.Diagnostics.Append(req.State.GetAttribute(ctx, path.Root("on_destroy"), &onDestroy)...)
	}
	if onDestroy.ValueString() == deleteTopic {
		r.checkDeletion(ctx, req, "topic", &resp.Diagnostics)
	}
	if req.Plan.Raw.IsNull() || r.c == nil {
		return
	}
	var plan mirrorModel
	resp.Diagnostics.Append(req.Plan.Get(ctx, &plan)...)
	if resp.Diagnostics.HasError() {
		return
	}
	for _, value := range []types.String{plan.Topic, plan.Link, plan.Status, plan.StopWith, plan.StartWith} {
		if value.IsUnknown() {
			return
		}
	}
	var steps []manifest.Step
	var err error
	switch left := leftByReplacement(ctx, plan, req, resp); left {
	case deleteTopic, failoverTopic: // the old mirror topic is gone before the new one is created
		steps, err = manifest.PlanMirror(plan.wanted(), nil, left == failoverTopic)
	default:
		steps, err = live.PlanMirror(ctx, r.c, plan.wanted())
	}
	if err != nil {
		failed(&resp.Diagnostics, "bring the mirror topic "+plan.Topic.ValueString()+" to this status", err)
		return
	}
	for _, step := range steps {
		if step.Action == manifest.RestoreIt || step.Action == manifest.FailbackIt {
			resp.Diagnostics.AddWarning("Topic "+step.Name+" becomes a mirror topic again", "Its "+step.Note+".")
		}
	}
}

// leftByReplacement returns on_destroy of the mirror topic with the same name that a plan replaces, or "". Terraform plans a replacement
// twice. The second time it passes no state, only the private data of the first plan.
func leftByReplacement(ctx context.Context, plan mirrorModel, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) string {
	const key = "replaces"
	if req.State.Raw.IsNull() {
		quoted, diags := req.Private.GetKey(ctx, key)
		resp.Diagnostics.Append(diags...)
		return strings.Trim(string(quoted), `"`)
	}
	var state mirrorModel
	resp.Diagnostics.Append(req.State.Get(ctx, &state)...)
	if !plan.Topic.Equal(state.Topic) || plan.Link.Equal(state.Link) && plan.SourceTopic.Equal(state.SourceTopic) {
		return ""
	}
	resp.Diagnostics.Append(resp.Private.SetKey(ctx, key, []byte(strconv.Quote(state.OnDestroy.ValueString())))...)
	return state.OnDestroy.ValueString()
}

// settle takes the steps to the planned status, and completes the model.
func (r *mirrorResource) settle(ctx context.Context, m *mirrorModel, diags *diag.Diagnostics) {
	wait, err := time.ParseDuration(m.Timeout.ValueString())
	if err != nil {
		wait = defaultWait
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	want := m.wanted()
	if err := live.Settle(ctx, r.c, want); err != nil {
		failed(diags, fmt.Sprintf("bring the mirror topic %s to the status %s", want.Topic, want.Status), err)
		return
	}
	if !m.SourceTopic.IsUnknown() {
		return
	}
	m.SourceTopic = m.Topic
	have, err := live.Mirror(ctx, r.c, want.Link, want.Topic)
	failed(diags, "read the mirror topic "+want.Topic, err)
	if have != nil {
		m.SourceTopic = types.StringValue(have.SourceTopic)
	}
}

// Create implements resource.Resource.
func (r *mirrorResource) Create(ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse) {
	var plan mirrorModel
	resp.Diagnostics.Append(req.Plan.Get(ctx, &plan)...)
	if resp.Diagnostics.HasError() {
		return
	}
	r.settle(ctx, &plan, &resp.Diagnostics)
	if resp.Diagnostics.HasError() {
		return
	}
	resp.Diagnostics.Append(resp.State.Set(ctx, plan)...)
}

// Update implements resource.Resource.
func (r *mirrorResource) Update(ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse) {
	var plan mirrorModel
	resp.Diagnostics.Append(req.Plan.Get(ctx, &plan)...)
	if resp.Diagnostics.HasError() {
		return
	}
	r.settle(ctx, &plan, &resp.Diagnostics)
	if resp.Diagnostics.HasError() {
		return
	}
	resp.Diagnostics.Append(resp.State.Set(ctx, plan)...)
}

// Read implements resource.Resource.
func (r *mirrorResource) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	if r.c == nil {
		return // the plan continues with the stored state
	}
	var state mirrorModel
	resp.Diagnostics.Append(req.State.Get(ctx, &state)...)
	if resp.Diagnostics.HasError() {
		return
	}
	topic, link := state.Topic.ValueString(), state.Link.ValueString()
	have, err := live.Mirror(ctx, r.c, link, topic)
	if err != nil {
		failed(&resp.Diagnostics, "read the mirror topic "+topic, err)
		return
	}
	if r.followsLink(ctx, state, have, &resp.Diagnostics) {
		return
	}
	exists, err := live.Topic(ctx, r.c, topic)
	failed(&resp.Diagnostics, "read the topic "+topic, err)
	if err == nil && exists == nil || have == nil && state.Status.ValueString() != string(manifest.Stopped) {
		resp.State.RemoveResource(ctx)
		return
	}
	if have != nil {
		state.SourceTopic = types.StringValue(have.SourceTopic)
		state.Status = types.StringValue(string(manifest.StatusOf(have.Status, manifest.Status(state.Status.ValueString()))))
	}
	for _, one := range []struct {
		value     *types.String
		otherwise string
	}{{&state.StopWith, "promote"}, {&state.StartWith, "create"}, {&state.Timeout, "10m"}} {
		if one.value.IsNull() { // after an import
			*one.value = types.StringValue(one.otherwise)
		}
	}
	resp.Diagnostics.Append(resp.State.Set(ctx, state)...)
}

// followsLink reports whether a topic is not mirrored because its whole link is failed over. That is no drift, so the state stays as it is.
func (r *mirrorResource) followsLink(ctx context.Context, state mirrorModel, have *manifest.MirrorState, diags *diag.Diagnostics) bool {
	status := manifest.Status(state.Status.ValueString())
	if status != manifest.Active && status != manifest.Paused || have != nil && manifest.StatusOf(have.Status, status) == status {
		return false
	}
	failedOver, err := live.FailedOver(ctx, r.c, state.Link.ValueString())
	failed(diags, "read the link "+state.Link.ValueString(), err)
	return failedOver || err != nil
}

// Delete implements resource.Resource.
func (r *mirrorResource) Delete(ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse) {
	var state mirrorModel
	resp.Diagnostics.Append(req.State.Get(ctx, &state)...)
	if resp.Diagnostics.HasError() {
		return
	}
	topic := state.Topic.ValueString()
	have, err := live.Mirror(ctx, r.c, state.Link.ValueString(), topic)
	if err != nil {
		failed(&resp.Diagnostics, "read the mirror topic "+topic, err)
		return
	}
	active := have != nil && have.Status != "STOPPED"
	switch state.OnDestroy.ValueString() {
	case keepTopic:
	case deleteTopic:
		failed(&resp.Diagnostics, "delete the topic "+topic, r.deleteTopic(ctx, topic))
	case failoverTopic:
		if active {
			state.Status, state.StopWith = types.StringValue("stopped"), types.StringValue(failoverTopic)
			r.settle(ctx, &state, &resp.Diagnostics)
		}
	default:
		if active {
			resp.Diagnostics.AddError("The mirror topic "+topic+" is still active",
				"Say what happens to the topic: set on_destroy to failover (it stays as a regular topic), to delete (it is deleted with its records), or to "+
					"keep (nothing changes). Run apply, then destroy it again.")
		}
	}
}

// ImportState implements resource.ResourceWithImportState. The id is link/topic.
func (r *mirrorResource) ImportState(ctx context.Context, req resource.ImportStateRequest, resp *resource.ImportStateResponse) {
	link, topic, ok := strings.Cut(req.ID, "/")
	if !ok || link == "" || topic == "" {
		resp.Diagnostics.AddError(fmt.Sprintf("%q does not name a mirror topic", req.ID), "Use the id LINK/TOPIC, such as prod/orders.")
		return
	}
	resp.Diagnostics.Append(resp.State.SetAttribute(ctx, path.Root("link"), link)...)
	resp.Diagnostics.Append(resp.State.SetAttribute(ctx, path.Root("topic"), topic)...)
}

package provider

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/int32planmodifier"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/planmodifier"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/stringplanmodifier"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/hawserio/hawser/manifest"
	"github.com/hawserio/hawser/manifest/live"
	"github.com/hawserio/hawser/rest/client"
)

type topicResource struct{ cluster }

type topicModel struct {
	Name              types.String `tfsdk:"name"`
	Partitions        types.Int32  `tfsdk:"partitions"`
	ReplicationFactor types.Int32  `tfsdk:"replication_factor"`
	Configs           types.Map    `tfsdk:"configs"`
}

// Metadata implements resource.Resource.
func (r *topicResource) Metadata(_ context.Context, _ resource.MetadataRequest, resp *resource.MetadataResponse) {
	resp.TypeName = "hawser_topic"
}

// Schema implements resource.Resource.
func (r *topicResource) Schema(_ context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	keep := []planmodifier.Int32{int32planmodifier.UseStateForUnknown()}
	resp.Schema = schema.Schema{
		MarkdownDescription: "A regular topic. To copy a topic from another cluster, use `hawser_mirror_topic`. Destroying it deletes its records. To " +
			"prevent that, add `lifecycle { prevent_destroy = true }`.",
		Attributes: map[string]schema.Attribute{
			"name": schema.StringAttribute{Required: true, MarkdownDescription: "Name of the topic. A change creates a new topic.",
				PlanModifiers: []planmodifier.String{stringplanmodifier.RequiresReplace()}},
			"partitions": schema.Int32Attribute{Optional: true, Computed: true, PlanModifiers: keep,
				MarkdownDescription: "Number of partitions. It can be raised, never lowered. Default: the broker's `num.partitions`."},
			"replication_factor": schema.Int32Attribute{Optional: true, Computed: true, PlanModifiers: keep,
				MarkdownDescription: "Replication factor. It cannot be changed. Default: the broker's `default.replication.factor`."},
			"configs": schema.MapAttribute{Optional: true, ElementType: types.StringType,
				MarkdownDescription: "Configs of the topic, such as `retention.ms`. Other configs of the topic are left alone."},
		},
	}
}

// ModifyPlan says before an apply what the cluster would refuse.
func (r *topicResource) ModifyPlan(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	r.checkDeletion(ctx, req, "name", &resp.Diagnostics)
	if req.Plan.Raw.IsNull() || req.State.Raw.IsNull() || r.c == nil || len(resp.RequiresReplace) > 0 {
		return
	}
	var plan topicModel
	resp.Diagnostics.Append(req.Plan.Get(ctx, &plan)...)
	if resp.Diagnostics.HasError() {
		return
	}
	want := plan.wanted(configsOf(ctx, plan.Configs, &resp.Diagnostics))
	have, err := live.Topic(ctx, r.c, want.Name)
	if err == nil && have != nil {
		_, err = manifest.PlanTopic(want, have)
	}
	failed(&resp.Diagnostics, "change the topic "+want.Name, err)
}

// checkDeletion refuses a plan that destroys or renames a topic during an outage. attribute has the name of the topic.
func (r *cluster) checkDeletion(ctx context.Context, req resource.ModifyPlanRequest, attribute string, diags *diag.Diagnostics) {
	if req.State.Raw.IsNull() || r.c == nil {
		return
	}
	var before, after types.String
	diags.Append(req.State.GetAttribute(ctx, path.Root(attribute), &before)...)
	if !req.Plan.Raw.IsNull() {
		diags.Append(req.Plan.GetAttribute(ctx, path.Root(attribute), &after)...)
	}
	if !before.Equal(after) {
		failed(diags, "delete the topic "+before.ValueString(), live.CheckTopicDeletion(ctx, r.c, before.ValueString()))
	}
}

// deleteTopic checks again, because a saved plan can be older than the failover.
func (r *cluster) deleteTopic(ctx context.Context, name string) error {
	if err := live.CheckTopicDeletion(ctx, r.c, name); err != nil {
		return err
	}
	return live.DeleteTopic(ctx, r.c, name)
}

func (m topicModel) wanted(configs manifest.Configs) manifest.Topic {
	return manifest.Topic{Name: m.Name.ValueString(), Partitions: m.Partitions.ValueInt32(), ReplicationFactor: m.ReplicationFactor.ValueInt32(),
		Configs: configs}
}

// apply takes the steps to a topic, and completes the model. removed are the configs that go back to their defaults.
func (r *topicResource) apply(ctx context.Context, m *topicModel, configs manifest.Configs, have *manifest.TopicState, removed []manifest.Change) error {
	want := m.wanted(configs)
	steps, err := manifest.PlanTopic(want, have)
	if err != nil {
		return err
	}
	for _, step := range steps {
		if err := live.Run(ctx, r.c, step, client.Do); err != nil {
			return err
		}
	}
	if len(removed) > 0 {
		if err := r.c.AlterTopicConfigs(ctx, want.Name, manifest.Alterations(removed), client.Do); err != nil {
			return err
		}
	}
	now, err := live.Topic(ctx, r.c, want.Name)
	if err == nil && now == nil {
		err = fmt.Errorf("the topic was deleted meanwhile. Run apply again")
	}
	if err == nil {
		m.Partitions, m.ReplicationFactor = types.Int32Value(now.Partitions), types.Int32Value(now.ReplicationFactor)
	}
	return err
}

// Create implements resource.Resource.
func (r *topicResource) Create(ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse) {
	var plan topicModel
	resp.Diagnostics.Append(req.Plan.Get(ctx, &plan)...)
	configs := configsOf(ctx, plan.Configs, &resp.Diagnostics)
	if resp.Diagnostics.HasError() {
		return
	}
	name := plan.Name.ValueString()
	have, err := live.Topic(ctx, r.c, name)
	if err == nil && have != nil {
		err = fmt.Errorf("it exists. To manage it with Terraform, run: terraform import hawser_topic.NAME %s", name)
	}
	if err == nil {
		err = r.apply(ctx, &plan, configs, nil, nil)
	}
	failed(&resp.Diagnostics, "create the topic "+name, err)
	if err == nil {
		resp.Diagnostics.Append(resp.State.Set(ctx, plan)...)
	}
}

// Read implements resource.Resource.
func (r *topicResource) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	if r.c == nil {
		return // the plan continues with the stored state
	}
	var state topicModel
	resp.Diagnostics.Append(req.State.Get(ctx, &state)...)
	if resp.Diagnostics.HasError() {
		return
	}
	have, err := live.Topic(ctx, r.c, state.Name.ValueString())
	if err != nil {
		failed(&resp.Diagnostics, "read the topic "+state.Name.ValueString(), err)
		return
	}
	if have == nil {
		resp.State.RemoveResource(ctx)
		return
	}
	imported := state.Partitions.IsNull()
	state.Partitions, state.ReplicationFactor = types.Int32Value(have.Partitions), types.Int32Value(have.ReplicationFactor)
	state.Configs = refreshed(ctx, state.Configs, have.Configs, imported, &resp.Diagnostics)
	resp.Diagnostics.Append(resp.State.Set(ctx, state)...)
}

// Update implements resource.Resource.
func (r *topicResource) Update(ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse) {
	var plan, state topicModel
	resp.Diagnostics.Append(req.Plan.Get(ctx, &plan)...)
	resp.Diagnostics.Append(req.State.Get(ctx, &state)...)
	configs := configsOf(ctx, plan.Configs, &resp.Diagnostics)
	removed := resets(configsOf(ctx, state.Configs, &resp.Diagnostics), configs)
	if resp.Diagnostics.HasError() {
		return
	}
	name := plan.Name.ValueString()
	have, err := live.Topic(ctx, r.c, name)
	if err == nil {
		err = r.apply(ctx, &plan, configs, have, removed)
	}
	failed(&resp.Diagnostics, "change the topic "+name, err)
	if err == nil {
		resp.Diagnostics.Append(resp.State.Set(ctx, plan)...)
	}
}

// Delete implements resource.Resource.
func (r *topicResource) Delete(ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse) {
	var state topicModel
	resp.Diagnostics.Append(req.State.Get(ctx, &state)...)
	if resp.Diagnostics.HasError() {
		return
	}
	name := state.Name.ValueString()
	failed(&resp.Diagnostics, "delete the topic "+name, r.deleteTopic(ctx, name))
}

// ImportState implements resource.ResourceWithImportState. The id is the topic's name.
func (r *topicResource) ImportState(ctx context.Context, req resource.ImportStateRequest, resp *resource.ImportStateResponse) {
	resource.ImportStatePassthroughID(ctx, path.Root("name"), req, resp)
}

package handler

import (
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
)

// IncrementalAlterConfigs, key 44, versions 0-1. Sets, deletes, appends to or subtracts from configs.
//
//	hawser.mirror.order on a topic gives its mirror a command: promote, failover, pause, …
//	v1 flexible encoding.
func incrementalAlterConfigs(ctx context.Context, c *call, rq *kmsg.IncrementalAlterConfigsRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrIncrementalAlterConfigsResponse()
	times := map[resource]int{}
	for _, in := range rq.Resources {
		times[resource{in.ResourceType, in.ResourceName}]++
	}
	for i := range rq.Resources {
		in := &rq.Resources[i]
		r := resource{in.ResourceType, in.ResourceName}
		if times[r] == 0 {
			continue
		}
		err := twiceError(times[r])
		times[r] = 0
		if err == nil {
			err = c.alterIncrementally(ctx, r, in.Configs, rq.ValidateOnly)
		}
		out := kmsg.NewIncrementalAlterConfigsResponseResource()
		out.ResourceType, out.ResourceName, out.ErrorCode, out.ErrorMessage = r.kind, r.name, code(err), kafka.MessageOf(err)
		resp.Resources = append(resp.Resources, out)
	}
	return resp, nil
}

type configOp = kmsg.IncrementalAlterConfigsRequestResourceConfig

func (c *call) alterIncrementally(ctx context.Context, r resource, ops []configOp, validateOnly bool) error {
	seen := map[string]bool{}
	var rest []configOp
	var command *string
	for _, op := range ops {
		switch {
		case seen[op.Name]:
			return kafka.Errorf(kafka.InvalidRequest, "Error due to duplicate config keys: %s", op.Name)
		case op.Value == nil && op.Op != kmsg.IncrementalAlterConfigOpDelete:
			return kafka.Errorf(kafka.InvalidRequest, "Null value not supported for : %s", op.Name)
		case r.kind != kmsg.ConfigResourceTypeTopic || !strings.HasPrefix(op.Name, MirrorConfigPrefix):
			rest = append(rest, op)
		case op.Op == kmsg.IncrementalAlterConfigOpDelete:
			// Tools delete configs that are not in their file. These entries describe the mirror topic and are not stored, so there
			// is nothing to do.
		case op.Name != MirrorCommandConfig:
			return kafka.Errorf(kafka.InvalidConfig, "Config %s is read-only. To change the state of the mirror topic, set %s.",
				op.Name, MirrorCommandConfig)
		case op.Op != kmsg.IncrementalAlterConfigOpSet:
			return kafka.Errorf(kafka.InvalidRequest, "%s supports only the operation SET, because it is a command and not a stored value.", MirrorCommandConfig)
		default:
			command = op.Value
		}
		seen[op.Name] = true
	}
	if r.kind == kmsg.ConfigResourceTypeBrokerLogger {
		return c.alterLoggers(r.name, rest, validateOnly)
	}
	if len(rest) > 0 || command == nil {
		err := c.alter(ctx, r, validateOnly, func(set map[string]string) (map[string]string, error) {
			return applyOps(set, rest, tableOf(r.kind), c.inEffect(r))
		})
		if err != nil {
			return err
		}
	}
	if command == nil {
		return nil
	}
	return c.commandMirror(ctx, r.name, *command, validateOnly)
}

// inEffect returns the values that APPEND and SUBTRACT start from if nothing is set.
func (c *call) inEffect(r resource) func(name string) string {
	return func(name string) string {
		entries := c.brokerEntries
		switch r.kind {
		case kmsg.ConfigResourceTypeTopic:
			entries = func() []entry { return c.topicEntries(nil) }
		case kmsg.ConfigResourceTypeGroupConfig, kmsg.ConfigResourceTypeClientMetrics:
			entries = func() []entry { return c.namedEntries(r.kind, r.name) }
		}
		for _, e := range entries() {
			if e.key.Name == name && e.value != nil {
				return *e.value
			}
		}
		return ""
	}
}

// applyOps changes set, which belongs to the caller.
func applyOps(set map[string]string, ops []configOp, table *config.Table, inEffect func(string) string) (map[string]string, error) {
	if set == nil {
		set = map[string]string{}
	}
	for _, op := range ops {
		key, known := table.Key(op.Name)
		switch op.Op {
		case kmsg.IncrementalAlterConfigOpSet:
			set[op.Name] = *op.Value
		case kmsg.IncrementalAlterConfigOpDelete:
			delete(set, op.Name)
		case kmsg.IncrementalAlterConfigOpAppend, kmsg.IncrementalAlterConfigOpSubtract:
			if !known || key.Type != config.List {
				return nil, kafka.Errorf(kafka.InvalidConfig, "Can't append to or subtract from key %s because its type is not LIST.",
					op.Name)
			}
			now, ok := set[op.Name]
			if !ok {
				now = inEffect(op.Name)
			}
			if !ok && now == "" {
				now = inEffect(key.Name) // a listener without its own value has that of the broker
			}
			set[op.Name] = changeList(now, *op.Value, op.Op)
		default:
			return nil, kafka.Errorf(kafka.InvalidRequest, "Unknown operation %d on config %s.", op.Op, op.Name)
		}
	}
	return set, nil
}

// changeList appends the elements that are missing, or removes those that exist.
func changeList(now, change string, op kmsg.IncrementalAlterConfigOp) string {
	list := elements(now)
	for _, element := range elements(change) {
		at := slices.Index(list, element)
		switch {
		case op == kmsg.IncrementalAlterConfigOpAppend && at < 0:
			list = append(list, element)
		case op == kmsg.IncrementalAlterConfigOpSubtract && at >= 0:
			list = slices.Delete(list, at, at+1)
		}
	}
	return strings.Join(list, ",")
}

func elements(list string) []string {
	if list == "" {
		return nil
	}
	parts := strings.Split(list, ",")
	for i := range parts {
		parts[i] = strings.TrimSpace(parts[i])
	}
	return parts
}

func (c *call) commandMirror(ctx context.Context, topic, command string, validateOnly bool) error {
	right := commandPermission(command)
	switch {
	case !c.clusterAllowed(kmsg.ACLOperationDescribe):
		return errClusterDenied
	case c.closedNow().LinkOf(topic):
		return errClosedLink
	case c.hasClusterACL(kmsg.ACLOperationAlter):
	case right == kmsg.ACLOperationAlter || !c.topicAllowed(kmsg.ACLOperationAlter, topic):
		return errClusterDenied
	}
	t, err := c.readable(topic, right)
	if err != nil {
		return err
	}
	switch {
	case c.Mirrors == nil:
		return kafka.Errorf(kafka.InvalidConfig, "Topic '%s' is not a mirror topic. This broker has no cluster links.", topic)
	case validateOnly:
		return c.Mirrors.ValidateCommand(ctx, t.ID, command)
	}
	return c.Mirrors.Command(ctx, t.ID, command)
}

// commandPermission returns the permission on the topic that a command needs, in addition to ALTER and DESCRIBE on the cluster. Reversals
// and restores need more than commands that stop or pause mirroring.
func commandPermission(command string) kmsg.ACLOperation {
	if strings.HasPrefix(command, "reverse-") || strings.HasPrefix(command, "truncate-") {
		return kmsg.ACLOperationAlter
	}
	return kmsg.ACLOperationDescribe
}

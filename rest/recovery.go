package rest

import (
	"fmt"
	"strings"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/link/recovery/rewind"
	"github.com/hawserio/hawser/rest/api"
)

// recoveryOf reads the state that a request chooses. It returns nil if it chooses none.
func recoveryOf(r *api.Recovery) (*rewind.Request, error) {
	if r == nil || r.AsOfMs == 0 && len(r.AtOffsets) == 0 && !r.Consistent && !r.AllowUnproven && !r.DiscardTail {
		return nil, nil
	}
	if r.AsOfMs < 0 {
		return nil, badRequest("The field 'as_of_ms' is %d. Set a time in ms since 1970.", r.AsOfMs)
	}
	if r.AsOfMs == 0 && len(r.AtOffsets) == 0 && !r.Consistent {
		return nil, badRequest("allow_unproven and discard_tail need a state to return to. Add as_of_ms, at_offsets or consistent.")
	}
	rq := &rewind.Request{AsOfMs: r.AsOfMs, Consistent: r.Consistent, DiscardTail: r.DiscardTail, Offsets: map[int32]kafka.Offset{}}
	for _, at := range r.AtOffsets {
		if _, twice := rq.Offsets[at.PartitionID]; twice {
			return nil, badRequest("The field 'at_offsets' has partition %d twice.", at.PartitionID)
		}
		rq.Offsets[at.PartitionID] = kafka.Offset(at.Offset)
	}
	return rq, nil
}

// readSelection reads the body of a command, and adds the state that it chooses to cmd.
func (c *call) readSelection(cmd *link.Command) (api.AlterMirrorsRequest, error) {
	var rq api.RecoveryRequest
	err := c.body(&rq, bodyRequired)
	if err == nil {
		cmd.Recovery, err = recoveryOf(rq.Recovery)
	}
	switch recovers := strings.HasSuffix(c.r.URL.Path, ":recover"); {
	case err != nil:
	case recovers && cmd.Recovery == nil:
		err = badRequest("The field 'recovery' chooses no state. Set as_of_ms, at_offsets or consistent in it.")
	case !recovers && cmd.Recovery != nil:
		err = badRequest("Only mirrors:recover has the field 'recovery'. Nothing was changed.")
	case recovers && rq.Recovery.KeepTorn && rq.Recovery.Consistent:
		err = badRequest("The request asks for whole transactions, and has keep_torn. Leave out one of the two.")
	case recovers:
		c.auditRecovery(rq.Recovery)
		cmd.KeepTorn = rq.Recovery.KeepTorn
		if r := cmd.Recovery; r.AsOfMs == 0 && len(r.Offsets) == 0 && !r.DiscardTail { // whole transactions alone are the default
			cmd.Recovery = nil
		}
	}
	return rq.AlterMirrorsRequest, err
}

func (c *call) auditRecovery(r *api.Recovery) {
	c.audited.forced = c.audited.forced || r.DiscardTail
	if r.AsOfMs != 0 {
		c.audited.configs = append(c.audited.configs, "as-of "+time.UnixMilli(r.AsOfMs).UTC().Format(time.RFC3339Nano))
	}
	for _, at := range r.AtOffsets[:min(len(r.AtOffsets), auditedMax)] {
		c.audited.configs = append(c.audited.configs, fmt.Sprintf("at-offset %d=%d", at.PartitionID, at.Offset))
	}
	if r.Consistent {
		c.audited.configs = append(c.audited.configs, "consistent")
	}
}

func recoveredJSON(r *link.Recovered) *api.Recovered {
	if r == nil {
		return nil
	}
	out := &api.Recovered{AsOfMs: r.AsOfMs, Consistent: r.Consistent, Discarded: r.Discarded, Quarantine: r.Quarantine, Removed: []api.RemovedOffsets{}}
	for p, part := range r.Parts {
		if part.To < part.End {
			out.Removed = append(out.Removed, api.RemovedOffsets{PartitionID: int32(p), FromOffset: int64(part.To), ToOffset: int64(part.End)})
		}
	}
	for _, g := range r.Groups {
		out.Groups = append(out.Groups, api.ChangedGroupOffset{GroupID: g.Group, PartitionID: g.Partition, Offset: int64(g.From), SetTo: int64(g.To)})
	}
	return out
}

func windowJSON(w *link.WindowInfo) *api.RecoveryWindow {
	if w == nil {
		return nil
	}
	out := &api.RecoveryWindow{EarliestMs: w.SinceMs, Bytes: w.Bytes}
	return out
}

package resttest

import (
	"context"

	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/repair/replay"
)

// Replay implements rest.Replays. The source of each named topic has one record.
func (ls *Links) Replay(_ context.Context, cmd replay.Command) (list []replay.Outcome, _ error) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if _, err := ls.find(cmd.Link); err != nil && cmd.Link != "" {
		return nil, err
	}
	for _, name := range cmd.Topics {
		one := replay.Outcome{Topic: name, Err: cmd.Permit(name, name)}
		if one.Err == nil {
			one.Parts = []replay.Part{{To: 1, Records: 1, Listed: []batch.Record{{Value: []byte("stranded")}}[:min(cmd.Limit, 1)]}}
		}
		list = append(list, one)
	}
	return list, nil
}

// Repair implements rest.Replays. Each named topic lacks one record.
func (ls *Links) Repair(_ context.Context, name string, cmd replay.Repair) (replay.Repaired, error) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	var done replay.Repaired
	for _, topic := range cmd.Topics {
		done.Lines = append(done.Lines, replay.Line{Verb: "Write", Text: "1 lost record to " + topic})
		done.Topics = append(done.Topics, topic)
		done.Written++
	}
	_, err := ls.find(name)
	return done, err
}

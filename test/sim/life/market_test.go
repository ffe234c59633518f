package life

import (
	"cmp"
	"encoding/json"
	"strconv"
	"strings"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/test/market"
)

// simulatedMarket is a market.World.
type simulatedMarket struct{ *world }

func (m simulatedMarket) Note(format string, args ...any) { m.note(format, args...) }
func (m simulatedMarket) Fail(format string, args ...any) { m.fail(format, args...) }
func (m simulatedMarket) Status() api.LinkStatus          { return m.status() }
func (m simulatedMarket) Protect()                        { m.script("pass 3s", "protect --config failover.offset.gap=100") }
func (m simulatedMarket) Flush()                          { m.do("kafka flush") }
func (m simulatedMarket) PowerCut(topic string)           { m.do("kafka power-cut %s", topic) }

var upOrDown = map[bool]string{true: "up", false: "down"}

func (m simulatedMarket) Line(up bool)  { m.do("network %s", upOrDown[up]) }
func (m simulatedMarket) Power(on bool) { m.do("kafka %s", upOrDown[on]) }

func (m simulatedMarket) Await(moment market.Moment) {
	if moment == market.Heard {
		m.do("first-advice")
		return
	}
	m.do("pass %ds", [...]int{market.Mirrored: 9, market.Missed: 40, market.Compared: 10, market.Pause: 4}[moment])
}

func (m simulatedMarket) Create(topic string, compacted bool) {
	if compacted {
		m.do("kafka create %s 1 cleanup.policy=compact", topic)
	} else {
		m.do("kafka create %s 1", topic)
	}
}

func (m simulatedMarket) Type(command string) string {
	shown, ok := m.try("%s", confirmed(command))
	if !ok && !strings.HasPrefix(command, "hawser link status") {
		m.t.Fatalf("%s has failed:\n%s", command, shown)
	}
	return shown
}

func (m simulatedMarket) Choices() []api.RepairChoice {
	var plan api.Repair
	shown, _ := m.command(strings.Fields("link repair prod --dry-run -o json"))
	m.must(json.NewDecoder(strings.NewReader(shown[max(strings.Index(shown, "{\n"), 0):])).Decode(&plan))
	return plan.Choices
}

func (m simulatedMarket) Held() map[string][]market.Record {
	held := map[string][]market.Record{}
	for _, t := range m.image().Topics {
		if t.Aside != nil && t.Aside.Cause == meta.CauseHeld && !t.Aside.Settled {
			held[t.Aside.Name] = append(held[t.Aside.Name], marketRecords(m.here(), t.Name)...)
		}
	}
	return held
}

func marketRecords(at side, topic string) (list []market.Record) {
	for _, r := range read(at, onlyPartition(topic)) {
		list = append(list, market.Record{Offset: r.Offset, Key: string(r.Key), Value: string(r.Value)})
	}
	return list
}

func (m simulatedMarket) Read(topic string) []market.Record {
	return marketRecords(m.live(topic), topic)
}

func stamped(r market.Record) batch.Record {
	made := batch.Record{Value: []byte(r.Value), Timestamp: time.Now().UnixMilli()}
	if r.Key != "" {
		made.Key = []byte(r.Key)
	}
	return made
}

func (m simulatedMarket) Write(topic string, r market.Record) error {
	_, err := m.live(topic).Write(app, onlyPartition(topic), stamped(r))
	return err
}

func (m simulatedMarket) Committed(group, topic string) kafka.Offset {
	return m.live(topic).Committed(group)[onlyPartition(topic)]
}

func (m simulatedMarket) Commit(group, topic string, next kafka.Offset) error {
	return m.live(topic).Commit(app, group, onlyPartition(topic), next)
}

// Count does what Streams does: it restores its state from the changelog, writes the new state there, and commits.
func (m simulatedMarket) Count(group, input string, exactlyOnce bool, unread []market.Record) error {
	changelog, next := market.ChangelogOf(group), unread[len(unread)-1].Offset+1
	state := market.Record{Key: "sum", Value: strconv.Itoa(market.Counted(m, group) + len(unread))}
	if !exactlyOnce {
		if err := m.Write(changelog, state); err != nil {
			return err
		}
		return m.Commit(group, input, next)
	}
	p := m.live(input).producer(app, group)
	err := p.Commit(group, onlyPartition(input), next)
	if err == nil {
		_, err = p.Write(onlyPartition(changelog), stamped(state))
	}
	return cmp.Or(err, p.End(err == nil))
}

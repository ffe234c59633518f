package explain

import sw "github.com/hawserio/hawser/link/state/switching"

var applicationWords = map[sw.Kind]words{
	sw.SendsClientsBack:      {"Send", "running clients to the source{{if .N}} ({{.Number `application`}}){{end}}. Groups commit first, and pause during the switch"},
	sw.RestartsAllOnSource:   {"Restart", "all producers and consumers with the address of the source{{if .Names}}: {{.First 20}}{{end}}"},
	sw.RestartsDirect:        {"Restart", "{{.Count `application`}} that the link does not move, with an address that leads to the source: {{.First 20}}"},
	sw.RestartsTransactional: {"Restart", "{{.Count `transactional producer`}} after the switch: {{.First 20}}"},
	sw.RestartsOutdated:      {"Restart", "{{.Count `client`}} of librdkafka 2.1 to 2.6 after the switch: {{.First 20}}"},

	sw.PositionsChange:     {"", "Stop the consumers without a group that read {{.List}}. Their positions are wrong on the source."},
	sw.ApplicationsUnknown: {"", "This cluster does not know all of its clients now, so more of them may need a restart."},
	sw.ClientsPinned:       {"", "Clients do not follow, because the link config client.target is not auto."},
	sw.StreamsLoseState: {"", "After an outage this long, exactly-once Kafka Streams 4.1 can continue with empty or old state. Stop such applications " +
		"before the failover, delete their local state, and start them afterwards. These have state: {{.First 20}}."},
}

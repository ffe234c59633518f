package switching

// What a switch means for applications.
var (
	SendsClientsBack    = kind("Send", "running clients to the source{{if .N}} ({{.Number `application`}}){{end}}. Groups commit first, and pause during the switch")
	RestartsAllOnSource = kind("Restart", "all producers and consumers with {{.SourceAddress}}{{if .Names}}: {{.First 20}}{{end}}")
	RestartsDirect      = kind("Restart", "{{.Count `application`}} that the link does not move, with an address that leads to the source: {{.First 20}}{{with .Clusters.Source.Address}}. "+
		"Use bootstrap.servers={{.}}{{end}}")
	RestartsTransactional = kind("Restart", "{{.Count `transactional producer`}} after the switch: {{.First 20}}")
	RestartsOutdated      = kind("Restart", "{{.Count `client`}} of librdkafka 2.1 to 2.6 after the switch: {{.First 20}}")

	PositionsChange     = kind("", "Stop the consumers without a group that read {{.List}}. Their positions are wrong on the source.")
	ApplicationsUnknown = kind("", "This cluster does not know all of its clients now, so more of them may need a restart.")
	ClientsPinned       = kind("", "Clients are not sent to the live cluster, because the link config client.target is not auto.")
	StreamsLoseState    = kind("", "After an outage this long, exactly-once Kafka Streams 4.1 can continue with empty or old state. Stop such applications "+
		"before the failover, delete their local state, and start them afterwards. These have state: {{.First 20}}.")

	LeavesGap = kind("Reserve", "at least {{.Number `offset`}} in each partition for unmirrored records, so that a failback keeps all offsets{{if .Yes}}. If Spark "+
		"reads compacted topics, first list them in the link config failover.offset.gap.marked.topics{{end}}")
	MarksGap      = kind("Reserve", "at least {{.Number `offset`}} in each partition of {{.List}}, which Spark reads")
	OffsetsReused = kind("OFFSETS_REUSED", "The source has written beyond the gap, so these offsets are used twice: {{.First 20}}. A reader that has "+
		"brought such a position from the source skips this cluster's records below it. Let it read these offsets again.")
	CommitsLost     = kind("COMMITS_LOST", "The failover has lost the last transaction of {{.First 50}}."+afterLostCommits)
	CommitsUnproven = kind("COMMITS_UNPROVEN", "The last transaction of {{.First 50}} may be lost: the mirrored logs end with a commit, but the source "+
		"can have more."+afterLostCommits)
	CommitsRepaired = kind("COMMITS_REPAIRED", "Hawser could not confirm the last transaction of {{.First 50}}. A repair has looked for its records since.")
	CommitsOwed     = kind("", "{{.UseFirst `REPAIR`}} first. After the failback, it cannot deliver the records of these lost commits if the source has "+
		"aborted them: {{.First 50}}.")
	SinksPending = kind("FLINK_TRANSACTIONS", "These Flink sinks would restart without end on the source, because their last checkpoint has a transaction "+
		"of this cluster: {{.First 50}}. Stop the input of each job, wait for a checkpoint, stop it with a savepoint, and repeat this command.")
	ResetsSinks       = kind("Restart", "{{.Count `Flink sink`}} with a new uid and --allowNonRestoredState, after a stop with a savepoint: {{.First 50}}")
	ResetsSinksOfPair = kind("Restart", "{{.Count `Flink sink`}} with a new uid and --allowNonRestoredState: {{.First 50}}. The last checkpoint of each has "+
		"a transaction that the other Kafka does not know, so the job would restart without end{{if .Yes}}. The output of that checkpoint can be "+
		"missing{{else}}. Stop each job with a savepoint before you confirm{{end}}")
	StopsBeforeNewAddress = kind("", "Stop clients before you point a DNS name or a load balancer there, or consumers can skip records")
	SinksOfPairUnknown    = kind("", "Hawser cannot tell whether Flink's exactly-once sinks have written lately. Those need a new uid on the other "+
		"Kafka. {{.Sentence}}")
	SinksUnknown = kind("", "Hawser cannot tell whether the checkpoints of Flink jobs have transactions of this cluster. {{.Sentence}}")
)

const afterLostCommits = "{{if .N}} Hawser has stored only the first {{.Number `ID`}}.{{end}} {{if .Yes}}Flink does not write such records again. Once the " +
	"source is back, {{.Do `REPAIR`}} delivers them.{{else}}Each producer has got an error for its commit.{{end}}"

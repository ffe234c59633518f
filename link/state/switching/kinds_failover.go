package switching

// The plan of a failover.
var (
	StillLive      = kind("", "This cluster is still live. The switch to the source is given up, and all topics accept writes.")
	LiveAlready    = kind("", "This cluster is live already.")
	OpeningAlready = kind("", "The failover is decided, and the topics are becoming writable.")
	MovedOneByOne  = kind("", "Commands for single topics have failed over all topics already.")
	LosesNothing   = kind("", "The source answers, and all of its logs can be read to their ends, so no record is lost"+
		"{{if .Names}} in the mirrored topics{{end}}{{if .Yes}} if its producers stay stopped{{end}}.")
	LosesSome          = kind("", "The source answers. Only {{.Count `topic`}} can lose records: {{.List}}.")
	SourceUnusable     = kind("", "The link cannot use its source.")
	SourceSilent       = kind("", "The source does not answer.")
	AtRiskSinceOpening = kind("", "Records that the source has accepted since it became writable may be lost.")
	NothingMirrors     = kind("", "No topic mirrors the source any more.")
	Fences             = kind("Fence", "{{.TheSource}} with ACLs. Its producers then get errors of authorization")
	FencesLater        = kind("Fence", "{{.TheSource}} with ACLs once it can be reached{{if not .Yes}}, if it has an authorizer{{end}}")
	Pauses             = kind("Pause", "all writes for at most {{.Duration}}. If the topics cannot become writable by then, hawser lifts the fence")
	OpensOnStandby     = kind("Open", "{{.Count `topic`}} on {{.TargetName}}, with the last records and group offsets")
	Promotes           = kind("Promote", "{{.Count `topic`}}, with the last records and group offsets")
	Reverses           = kind("Reverse", "{{.Count `topic`}}. The other cluster then mirrors them")
	Opens              = kind("Open", "{{.Count `topic`}} for writes")
	OpensFailed        = kind("Open", "{{.Count `topic`}} that the source has lost, or whose mirroring has failed: {{.List}}")
	OpensUnstoppable   = kind("Open", "{{.Count `topic`}} whose writers a fence may not stop: {{.List}}. Their later records "+
		"stay on the source")
	OpensDamaged = kind("Open", "{{.Count `topic`}} with a gap, because the source cannot give all records of {{.Number `partition`}}: {{.List}}. "+
		"Groups can repeat their last work")
	Rewinds = kind("Rewind", "{{.Count `topic`}} and the group offsets to {{.Date}}. That moves the records of {{.Number `offset`}} to quarantine "+
		"topics")
	KeepsWhole      = kind("Keep", "transactions whole{{if .Names}}, except as the warning says{{end}}{{if .Yes}}. That moves the records of {{.Number `offset`}} to quarantine topics{{end}}")
	LeftClientsMove = kind("", "The link's bootstrap address will lead to this cluster, where these topics stay read-only: {{.List}}. Give their clients the "+
		"addresses of the source.")
	KeepsMirroring = kind("Leave", "{{.Count `topic`}} on the source, without a fence: {{.List}}")
	MirrorsFirst   = kind("Mirror", "{{.Count `topic`}} first: {{.List}}")
	Misses         = kind("Miss", "{{.Count `topic`}} that only the source has: {{.List}}"+
		"{{if not .Clusters.TargetIsStandby}}. Producers cannot create them on this cluster{{end}}")
	Restarts = kind("Restart", "all producers{{if .Names}}, and the consumers of {{.Count `group`}} ({{.List}}),{{else}} and consumers{{end}} with "+
		"{{.Address}}. Running clients do not leave a Kafka that is alive"+exceptOfLeft+withAdvice)
	RestartsOfTwo = kind("Restart", "the clients of the other cluster with {{.Address}}, unless its link redirects them")
	RestartsAll   = kind("Restart", "all producers and consumers with {{.HereAddress}}{{if .Names}}. These groups were active: {{.First 20}}{{end}}"+exceptOfLeft+withAdvice)
	SendsClients  = kind("Send", "the clients of the link's bootstrap address to this cluster. Restart those that the status then shows as missing or left behind, with {{.HereAddress}}")
	OpensRegistry = kind("Open", "the schema registry {{.Text}} for new schemas. Give applications its URL")
	CannotFence   = kind("", "The source cannot be fenced. {{.Why}} Stop its producers: the switch waits until they are quiet, and their later records "+
		"stay there.")
	StaysUnfenced       = kind("", "The source cannot be fenced, so keep producers away from it when it is back. {{.Why}}")
	FenceDeclined       = kind("", "The failover had --no-fence.")
	NoAuthorizer        = kind("", "It has no authorizer.")
	NoController        = kind("", "Its controller does not answer. Hawser sets the fence when the controller is back.")
	FenceDenied         = kind("", "A fence needs credentials with ALTER and DESCRIBE on that cluster (--admin-config).")
	FenceLoginFails     = kind("", "Hawser cannot use its credentials for a fence: {{.Sentence}}")
	FenceNeedsPrincipal = kind("", "{{.Sentence}} Name the link's user with --principal.")
	SourceMayLive       = kind("", "The source may still be live: {{.Sentence}} Make sure that no producer writes there.")
	NoGap               = kind("", "The link has failover.offset.gap=0. If the source has unmirrored records, a failback must create their topics again or "+
		"change offsets.")
	MayTear           = kind("", "The last transactions of {{.List}} can be committed in only some partitions. {{.Why}}")
	TornAsked         = kind("", "The failover has --keep-torn.")
	NoTransactionSync = kind("", "The link does not track transactions, so exactly-once applications can repeat their last output.")
	NoTransactionLog  = kind("", "The link has no copy of the source's internal topics, so the failover removes no transaction. Exactly-once "+
		"applications can repeat their last output.")
	Unproven      = kind("", "Hawser cannot prove that no transaction is cut in two. {{.Text}}")
	TornAfterAll  = kind("", "Transactions could not be kept whole after all: {{.Sentence}}")
	StaysPresent  = kind("", "Hawser has no state of that time for {{.Count `topic`}}. These keep all of their records: {{.List}}.")
	MissesTooMany = kind("", "Hawser keeps producers from creating only the first {{.Number `missing topic`}}. Turn off auto.create.topics.enable on "+
		"this cluster.")
	RegistryBehind = kind("", "That registry may lack the newest schemas. {{.Sentence}}")
	RegistryClosed = kind("", "Schema sync is off, so the registry {{.Text}} may stay in the mode IMPORT, which refuses producers. To end that mode, set "+
		"schema.sync.enable=true.")
	GroupsAhead = kind("", "These groups are {{.Number `offset`}} further on this cluster than on the source, and keep that position: {{.List}}. If that was "+
		"only a test, their consumers skip those records. Then reset the offsets on this cluster before they start.")
	AheadUnknown  = kind("", "Hawser cannot tell whether groups have read further on this cluster than on the source. {{.Sentence}}")
	CheckHasFound = kind("", "The last check of the link has found {{.List}}. 'hawser link check' says what that costs.")
	NotStored     = kind("", "The topics fail over without a fence and a report. {{.Sentence}}")
)

// exceptOfLeft ends a line that sends all applications away from the source. Text lists the topics that stay there.
const exceptOfLeft = "{{with .Text}}. Only the applications of {{.}} stay on the source{{end}}"

// withAdvice ends a line with its Cause, if it has one.
const withAdvice = "{{if .Cause}}. {{.Why}}{{end}}"

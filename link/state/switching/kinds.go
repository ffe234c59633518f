package switching

// Kind says what a note is about. Package explain has the sentence of each kind, and its code. No number of a kind is stored or sent.
type Kind int

// The kinds.
const (
	None Kind = iota

	// The plan of a failover.

	StillLive
	LiveAlready
	OpeningAlready
	MovedOneByOne
	LosesNothing
	LosesSome
	SourceUnusable
	SourceSilent
	AtRiskSinceOpening
	NothingMirrors
	Fences
	FencesLater
	Pauses
	Promotes
	Reverses
	Opens
	OpensFailed
	OpensUnstoppable
	OpensDamaged
	Rewinds
	KeepsWhole
	KeepsMirroring
	LeftClientsMove
	MirrorsFirst
	Misses
	NamesInUse
	SkipsUnread
	GroupsAhead
	AheadUnknown
	DropsGroups
	GroupsUnsynced
	GroupsStay
	GroupsGoBack
	GroupsDoubtful
	GroupsBeyond
	TablesIncomplete
	ConfigsDiffer
	PositionsOutside
	KeepsGroupsThere
	Restarts
	RestartsOfTwo
	RestartsAll
	SendsClients
	OpensRegistry
	CannotFence
	FenceDeclined
	NoAuthorizer
	NoController
	FenceDenied
	FenceLoginFails
	FenceNeedsPrincipal
	SourceMayLive
	NoGap
	MayTear
	TornAsked
	NoTransactionSync
	NoTransactionLog
	Unproven
	TornAfterAll
	StaysPresent
	MissesTooMany
	RegistryBehind
	RegistryClosed
	CheckHasFound
	NotStored

	// The plans of a failback, and of a cancellation.

	Returns
	SourceLiveAlready
	SwitchingAlready
	Accepts
	Continues
	KeepsOffsets
	Creates
	Recreates
	Appends
	ChangesTopics
	AppendsLost
	KeepsUnmirrored
	KeepsRepaired
	KeepsUnrelated
	KeepsTransactions
	RemovesMembers
	Repairs
	Fills
	Cleans
	Commits
	CreatesStreams
	CreatesLog
	ChangesGroups
	Locks
	Leaves
	LeavesOwn
	Deletes
	MirrorsDeleted
	Grants
	Revokes
	SetsQuotas
	Trusts
	PausesFailback
	QuotedLine
	CannotLock
	ClientsStay
	ACLsStay
	ACLsLost
	ACLsKept
	AccessUnrecorded
	QuotasStay
	UsersUnknown
	UsersLacking
	Accepted
	NotDeleted
	CreatedInSwitch
	TakesBack
	ReversingAlready
	StandbyAlready
	RestoresTopics
	Saves
	MirrorsNew
	ReversesLater
	AccessOfTwo
	FailoverCanceled
	FailbackCanceled
	TakeBackCanceled
	NothingToCancel
	NoFailbackToCancel
	UndoesConfigs
	DeletesCopies
	IncompleteCopies

	// Mistakes in a command, and the obstacles of plans.

	LeavesUnknown
	LeavesAll
	RewindsLive
	NamesUnknown
	DeletesUnknown
	NamesTwice
	LeavesCopied
	OptionsOfTwo
	PlanChanged
	ModeChanged
	NoTopics
	NoTopicsOfTwo
	NoPlannedFailover
	NotWithoutLoss
	FenceUnknown
	NoAnswer
	OtherSilent
	CannotCompare
	TopicRefused
	CannotWrite
	LinkPaused
	TopicsPaused
	FailbackFinishing
	StillFailingOver
	RestoreUnconfirmed
	RPOExceeded
	NoCheckpoint
	NoEarlierState
	TooLateToCancel
	RunOnOldSource
	LeadsHere
	MirrorsOldCluster
	OtherCluster
	NeedsMethod
	CreatedOnBoth
	NamesTaken
	FalseAlarm
	NoEmergency
	SetsGoneAside
	AlarmWasReal
	AlarmMovedOn
	ClientsWrote
	ClientsCommitted
	UseUnknown
	StillUndoing
	UndoesFailover
	ChecksUseAgain
	MirrorsAsItIs
	LooksLikeFalseAlarm
	LoginRefused
	LacksPermissions
	MayNotDelete
	MayNotReadAccess
	MayNotChangeACLs
	MayNotChangeQuotas
	NeedsPasswords
	SchemasBlocked

	// Why a step waits, or was given up.

	Quoted
	CatchingUp
	NoLeaderHere
	FencePending
	FenceRefused
	TopicGone
	EndsUnknown
	StillWritten
	RecordsLeft
	TransactionOpen
	SyncTooSlow
	TookTooLong
	EndedByFailover
	FailbackEnded
	TopicDidNotFinish
	TopicsTooSlow
	AccessPending
	FenceLifting

	// The status of a link, and its causes.

	IsProtected
	LeavesUnselected
	IsNotProtected
	IsDown
	IsFailingOver
	IsFailedOver
	IsFenced
	CompactionHeld
	ComparesSource
	IsSplit
	IsCopying
	IsPrepared
	IsSwitching
	IsOpening
	IsRestoring
	IsReversing
	IsAloneOfTwo
	IsLiveOfTwo
	IsDeserted
	AtRisk
	RiskUnknown
	Down
	DownInFailover
	DownInOutage
	DownInCopy
	DownInOpening
	LostInOpening
	OtherUnknown
	LinkFails
	Throttled
	NotChecked
	LogsHidden
	CheckingAgain
	Found
	FoundAlike
	FoundMore
	NotMirrored
	TopicProblem
	Behind
	OnlyOnSource
	OtherLacks
	OtherMayBeLive
	OtherNotChecked
	ReturnOnOther
	StillMirrored
	SplitTopics
	Waiting
	Blocked
	SwitchUndone
	FailoverGivenUp
	FenceLeft
	NotFenced
	NotFencedYet
	NotLocked
	FencePassed
	FenceIneffective
	Stranded
	Rewound
	CompactionResumed
	UsersChanged
	SchemasPending
	SchemaSyncFails

	// What the operator must do around a switch, and what it can lose.

	StopsSourceProducers
	StopsHere
	StopsStale
	RepairsLater
	MarksForSpark
	WrittenLater
	UnmirroredSkipped

	// The status of a link by its purpose.

	IsPartlyProtected
	LacksProtection
	IsMirroring
	HasNoPurpose
	HaveStopped
	TopicsReturn
	TopicsPrepared
	FirstCopy
	DownWhileMirroring
	IsSharing
	GetsBytes
	LagsBy
	ChooseTopics
	IsMigrating
	CanMove
	GroupsOnSource
	OffsetsArriving
	OffsetsArrived
	RefusesWrites
	WrittenOnSource
	NotMirroredYet
	StrandedAfterMove
	StrandedOutside
	GroupsInUse
	GroupsKeepOwn
	GroupsStale
	InTransaction
	LiveOnTarget
	RecordsNotPushed
	TopicsNotPushed
	TargetFails
	StopsOnTarget
	LeftOnTarget
	StrandedHere
	DiffersOnTarget
	QuotasFailOnTarget
	CopiesToTarget
	MayLetGo
	OpensOnTarget
	OpensNowhere
	SplitByTarget
	OpenedBeforeTarget
	KeepsForRepair
	AddressInUse
	DownAfterMove
	ComparesAfterMove
	OtherNeedsLink
	FenceBeforeDeletion
	LinkIsDone

	// What a switch means for applications.

	SendsClientsBack
	RestartsAllOnSource
	RestartsDirect
	RestartsTransactional
	RestartsOutdated
	PositionsChange
	ApplicationsUnknown
	ClientsPinned
	StreamsLoseState
	LeavesGap
	MarksGap
	OffsetsReused
	CommitsLost
	CommitsUnproven
	CommitsRepaired
	CommitsOwed
	SinksPending
	SinksUnknown
	ResetsSinks

	// A source that answers, but is damaged.

	IsDamaged
	LostRecords
	DeletedMost
	LostOffsets
	BringsBack
	RewindsReturning
	SetsSuccessorsAside
	HaltedPartitions
	ReplacedTopics
	DeletedTopics
	DeletedRecords
	RemovedACLs
	ACLSyncWaits
	LacksLeaders
	LacksReplicas
	LacksController
	KeepsDeleted
	HidesDeleted
	KeepsLost
	KeepsACLs
	RestoresACLs

	// A source that stands by.

	PurgesThere
	IsReleased
	WasReleased
	MayHaveMoved
	ReleasedInDrain
	StoresUndo
	StoresUndoLater
	TakesOverAgain
	WasUnlocked
	WasUnfenced
	StandbyAge
	StandbyBehind
	NoUndo
	KeysNotRepaired
	UnmirroredExpire
	FailbackTakes
	FailbackTooSlow

	// Topics that accept writes on both of two hawser clusters.

	IsOvertaken
	HasOvertaken
	IsContested
	Overtaken
	Overtakes
	BothForced
	TakeoverUnknown
	NotFencedSingly

	// What the live cluster lacks.

	Unrepaired
	HeldBack
	Disputed
	TopicsReleased
	StaleSinceRelease

	// Kinds follows the last kind.
	Kinds
)

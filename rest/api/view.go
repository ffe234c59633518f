package api

// LinkView is a LinkStatus for a screen with buttons. Its texts name buttons where those of the status name commands.
type LinkView struct {
	Mood  string `json:"mood"`
	Title string `json:"title"`
	// Summary follows the title.
	Summary string   `json:"summary"`
	Here    ViewSide `json:"here"`
	Source  ViewSide `json:"source"`
	// Target is set for a link with a target. Records go there by way of this cluster.
	Target *ViewSide `json:"target,omitempty"`
	// Direction names the cluster that gets copies of records: LiveHere or LiveSource. It is empty if none does.
	Direction string `json:"direction,omitempty"`
	// Interrupted says that no records flow in that direction at present.
	Interrupted bool       `json:"interrupted,omitempty"`
	Lines       []ViewLine `json:"lines"`
	// Next does what NextCommand does, unless a choice or a paused topic comes first. Offers are the other actions that fit the state.
	Next   *Action  `json:"next,omitempty"`
	Offers []Action `json:"offers"`
	// Advice says what to do if that is no action.
	Advice string `json:"advice,omitempty"`
}

// The moods of a link.
const (
	MoodGood = "GOOD" // it does what it is for
	MoodWarn = "WARN" // it works, but somebody should look at it
	MoodBusy = "BUSY" // it is on its way, and needs nobody
	MoodBad  = "BAD"
)

// ViewSide is what one cluster of a link does at present.
type ViewSide struct {
	// TakesWrites says that producers belong there, for some or all topics.
	TakesWrites bool `json:"takes_writes"`
	// Unguarded says that they do not, but that it may accept their writes.
	Unguarded bool   `json:"unguarded,omitempty"`
	Down      bool   `json:"down,omitempty"`
	Role      string `json:"role"`
	Detail    string `json:"detail,omitempty"`
}

// SeverityInfo marks a line that is no problem.
const SeverityInfo = "INFO"

// CodeNext marks the line with a next command that has no button.
const CodeNext = "NEXT"

// ViewLine is a cause or a detail of a status, with what can be done about it.
type ViewLine struct {
	Severity string   `json:"severity"`
	Code     string   `json:"code,omitempty"`
	Text     string   `json:"text"`
	Actions  []Action `json:"actions,omitempty"`
}

// Action is a command for a link, in a form that a program can run.
type Action struct {
	Name  string `json:"name"`
	Title string `json:"title"`
	// Names are topics, or for ActionAcknowledge findings. Without any, the action is for the whole link.
	Names []string `json:"names,omitempty"`
	// Configs is what ActionConfigure sets. A null value removes a config.
	Configs []ConfigData `json:"configs,omitempty"`
	// Denied says which permission the caller lacks.
	Denied string `json:"denied,omitempty"`
}

// The names of actions, beside those that NextAction can have.
const (
	ActionEmergency    = "EMERGENCY_FAILOVER"
	ActionUndoFailover = "UNDO_FAILOVER"
	ActionCancel       = "CANCEL"
	ActionChoose       = "CHOOSE" // what happens to held-back records
	ActionFollow       = "FOLLOW"
	ActionFence        = "FENCE"
	ActionUnfence      = "UNFENCE"
	ActionMirrorAgain  = "MIRROR_AGAIN"
	ActionPromote      = "PROMOTE"
	ActionResume       = "RESUME"
	ActionAddTopics    = "ADD_TOPICS"
	ActionConfigure    = "CONFIGURE"
	ActionAcknowledge  = "ACKNOWLEDGE"
	ActionDeleteLink   = "DELETE_LINK"
	ActionCheck        = "CHECK"
	ActionShowTopics   = "SHOW_TOPICS"
	ActionShowSettings = "SHOW_SETTINGS"
)

// LinkPreview is what a link would find, if it were created.
type LinkPreview struct {
	SourceTopics []LinkSourceTopic `json:"source_topics"`
	// SecretConfigs names those configs of the request whose values are never shown.
	SecretConfigs []string `json:"secret_configs"`
	Warnings      []string `json:"warnings"`
	// Move is set for a link with a target.
	Move *MovePlan `json:"move,omitempty"`
}

// TopicLag is the part of a group's lag that is on one topic.
type TopicLag struct {
	TopicName    string `json:"topic_name"`
	Lag          int64  `json:"lag"` // -1 if unknown
	HasMembers   bool   `json:"has_members"`
	SyncedByLink string `json:"synced_by_link,omitempty"`
}

// ActionAcceptCluster makes a Kafka that was rebuilt the standby. Its one name is the new cluster ID.
const ActionAcceptCluster = "ACCEPT_CLUSTER"

// ActionEmergencyFailback is ActionEmergency for a standby that is a Kafka, while the link is reversed.
const ActionEmergencyFailback = "EMERGENCY_FAILBACK"

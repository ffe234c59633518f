package api

// The kinds of applications.
const (
	AppGroup    = "GROUP"
	AppProducer = "PRODUCER"
	AppClient   = "CLIENT"          // it was refused before it could show what it is
	AppWriters  = "TOPIC_PRODUCERS" // the producers of a topic, whose names the source does not tell
)

// The places of applications.
const (
	AppRefused    = "REFUSED"     // this cluster refuses its login or its requests
	AppLeftBehind = "LEFT_BEHIND" // it uses the cluster that is not live
	AppMissing    = "MISSING"     // it was active before the switch, and neither cluster sees it now
	AppArrived    = "ARRIVED"     // it uses the live cluster
)

// Applications says where the applications of a link are, during an outage and shortly after it.
type Applications struct {
	Arrived    int `json:"arrived"`
	LeftBehind int `json:"left_behind"`
	Refused    int `json:"refused"`
	Missing    int `json:"missing"`
	// SourceKnown is false if the source has not listed its groups, so that more may be left behind.
	SourceKnown bool `json:"source_known"`
	// Incomplete says that a broker has not answered, or has seen more clients than it remembers.
	Incomplete bool `json:"incomplete,omitempty"`
	// Data begins with those that need attention. It has at most 200 entries.
	Data []Application `json:"data"`
}

// Application is a group, or the clients with one name.
type Application struct {
	Kind   string `json:"kind"`
	Name   string `json:"name"`
	Place  string `json:"place"`
	Detail string `json:"detail,omitempty"`
}

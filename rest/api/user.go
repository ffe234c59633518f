package api

// Kinds of responses about users (hawser only).
const (
	KindUser           = "HawserUser"
	KindUserList       = "HawserUserList"
	KindUserImportList = "HawserUserImportList"
)

// User is a user with SCRAM credentials. The credentials themselves are never returned.
type User struct {
	Kind        string       `json:"kind"`
	Metadata    Metadata     `json:"metadata"`
	ClusterID   string       `json:"cluster_id"`
	UserName    string       `json:"user_name"`
	Credentials []Credential `json:"credentials"`
}

// Credential is a SCRAM mechanism of a user.
type Credential struct {
	Mechanism  string `json:"mechanism"` // SCRAM-SHA-256 or SCRAM-SHA-512
	Iterations int32  `json:"iterations"`
	Origin     string `json:"origin,omitempty"` // of an import
	// Disabled says that the source of a link has deleted the imported credential, so that it is refused here too.
	Disabled bool `json:"disabled,omitempty"`
}

// SetUserRequest is the body of POST …/users, which creates a user or changes a password. Defaults: both mechanisms, and 8192
// iterations.
type SetUserRequest struct {
	UserName   string   `json:"user_name"`
	Password   string   `json:"password"`
	Mechanisms []string `json:"mechanisms,omitempty"`
	Iterations *int32   `json:"iterations,omitempty"`
}

// The origins of imported users. Those of the last two can also log in with PLAIN.
const (
	OriginKRaft     = "kraft"
	OriginZooKeeper = "zookeeper"
	OriginStrimzi   = "strimzi"
	OriginJAAS      = "jaas"
	OriginList      = "list"
)

// ImportUsersMax limits the users of one ImportUsersRequest.
const ImportUsersMax = 500

// ImportUsersRequest is the body of POST …/users:import.
type ImportUsersRequest struct {
	Origin string         `json:"origin"`
	Data   []ImportedUser `json:"data,omitempty"`
	// Delete names users to delete if they were imported from this origin.
	Delete []string `json:"delete,omitempty"`
	// Overwrite also replaces credentials that were set on the cluster, or that have another origin.
	Overwrite bool `json:"overwrite,omitempty"`
	// AllowReserved names users to import although the broker's super.users or sasl.jaas.config has their names.
	AllowReserved []string `json:"allow_reserved,omitempty"`
}

// ImportedUser has either a password, or all SCRAM credentials of the user.
type ImportedUser struct {
	UserName    string      `json:"user_name"`
	Password    string      `json:"password,omitempty"`
	Credentials []ScramKeys `json:"credentials,omitempty"`
}

// ScramKeys is what a server stores instead of a password (RFC 5802). JSON has the bytes in base64.
type ScramKeys struct {
	Mechanism  string `json:"mechanism"`
	Iterations int32  `json:"iterations"`
	Salt       []byte `json:"salt"`
	StoredKey  []byte `json:"stored_key"`
	ServerKey  []byte `json:"server_key"`
}

// ImportResult is what an import has done with a user.
type ImportResult struct {
	UserName string `json:"user_name"`
	Result   string `json:"result"`
}

// The results. UserKept means that the user has other credentials, which the import does not own.
const (
	UserCreated   = "CREATED"
	UserUpdated   = "UPDATED"
	UserDeleted   = "DELETED"
	UserUnchanged = "UNCHANGED"
	UserKept      = "KEPT"
	UserReserved  = "RESERVED" // left out: see ImportUsersRequest.AllowReserved
)

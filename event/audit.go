package event

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"
)

// AuditEntry is an entry of the audit log: a command and its result. It contains no secrets, and no keys or values of records.
type AuditEntry struct {
	At        time.Time `json:"at"`
	Principal string    `json:"principal"`        // User:alice; User:ANONYMOUS without authentication
	Client    string    `json:"client,omitempty"` // address
	Interface string    `json:"door"`             // the interface: kafka, rest or console
	Verb      string    `json:"verb"`             // the action, for example promote, create-link or delete-topic
	Link      string    `json:"link,omitempty"`
	Topics    []string  `json:"topics,omitempty"`
	Configs   []string  `json:"configs,omitempty"` // only the names
	Users     []string  `json:"users,omitempty"`   // users whose credentials or quotas were changed
	ACLs      []string  `json:"acls,omitempty"`    // in the format of ACLText
	Groups    []string  `json:"groups,omitempty"`
	Subjects  []string  `json:"subjects,omitempty"` // of a schema registry
	Brokers   []string  `json:"brokers,omitempty"`  // IDs
	DryRun    bool      `json:"dry_run,omitempty"`
	Forced    bool      `json:"forced,omitempty"` // a failover that may leave two writable topics, or end a restore
	Err       string    `json:"error,omitempty"`
	// Values has the new values of those Configs that are no secrets. Nil is a reset to the default.
	Values map[string]*string `json:"values,omitempty"`
	// Offsets has the committed offsets that were changed, and the offsets of records that were produced in the console.
	Offsets []AuditedOffset `json:"offsets,omitempty"`
	// Gap is the most offsets that a failover leaves unused in a partition, as far as its command knows that.
	Gap int64 `json:"offset_gap,omitempty"`
	// Stopped is what a mirror topic was missing when a command stopped it. It belongs to the verb mirror-stopped.
	Stopped []StoppedPartition `json:"stopped,omitempty"`
}

// AuditedOffset is an offset in a partition. Old or New is nil if there was or is none.
type AuditedOffset struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Old       *int64 `json:"old,omitempty"`
	New       *int64 `json:"new,omitempty"`
}

// VerbStopped is the verb of an entry that follows a command: the mirror topic has stopped, and this is what it was missing.
const VerbStopped = "mirror-stopped"

// ACLText formats an ACL or an ACL filter: ALLOW User:alice from * to READ TOPIC orders (LITERAL).
func ACLText(permission, principal, host, operation, resourceType, resource, pattern string) string {
	any := func(text string) string { return cmp.Or(text, "ANY") }
	return fmt.Sprintf("%s %s from %s to %s %s %s (%s)", any(permission), any(principal), any(host), any(operation), any(resourceType),
		any(resource), any(pattern))
}

// Audit writes the audit log as lines of JSON. A nil Audit writes nothing.
type Audit struct {
	mu  sync.Mutex // one line at a time
	out io.WriteCloser
}

// Record writes entries and syncs them together. If it returns an error, some of them may be missing in the log.
func (a *Audit) Record(list ...AuditEntry) error {
	if a == nil || len(list) == 0 {
		return nil
	}
	var lines []byte
	for _, o := range list {
		line, err := json.Marshal(o)
		if err != nil {
			return fmt.Errorf("write audit log: %w", err)
		}
		lines = append(append(lines, line...), '\n')
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if _, err := a.out.Write(lines); err != nil {
		return fmt.Errorf("write audit log: %w", err)
	}
	if f, ok := a.out.(interface{ Sync() error }); ok {
		if err := f.Sync(); err != nil {
			return fmt.Errorf("sync audit log: %w", err)
		}
	}
	return nil
}

// Close closes the file.
func (a *Audit) Close() error {
	if a == nil {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if err := a.out.Close(); err != nil && !errors.Is(err, os.ErrClosed) {
		return fmt.Errorf("close audit log: %w", err)
	}
	return nil
}

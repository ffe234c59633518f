package broker

import (
	"context"
	"path/filepath"
	"time"

	"github.com/hawserio/hawser/event"
)

// auditKey is the config for the path of the audit log.
const auditKey = "hawser.audit.log"

// openAudit opens the audit log: audit.log in the data directory, or the configured file. It can be disabled.
func (b *Broker) openAudit(context.Context) error {
	path := filepath.Join(b.cfg.Dir, "audit.log")
	if text, is := b.cfg.Settings[auditKey]; is {
		if text == "" {
			return nil
		}
		path = text
	}
	log, err := event.OpenAudit(event.AuditFile{
		Path: path, MaxBytes: b.values.Int("hawser.audit.log.max.bytes"), Keep: int(b.values.Int("hawser.audit.log.max.files")),
		Warn: func(err error) {
			b.log.Error("the audit log continues in the same file, which grows above its limit", "error", err)
		},
	})
	if err != nil {
		return err
	}
	b.auditLog = log
	b.onClose(log.Close)
	return nil
}

// recordCommand writes a command to the audit log. If this fails, the command still runs, because a full disk must not prevent a
// failover.
func (b *Broker) recordCommand(o event.AuditEntry) {
	if err := b.auditLog.Record(o); err != nil {
		b.log.Error("cannot write a command to the audit log. The command is carried out", "order", o.Verb, "principal", o.Principal, "error", err)
	}
}

// recordStops writes to the audit log what mirror topics were missing when they stopped. This was unknown when their command was
// logged.
func (b *Broker) recordStops(stopped []event.MirrorStopped) {
	var list []event.AuditEntry
	for _, m := range stopped {
		list = append(list, event.AuditEntry{At: time.Now(), Principal: "User:hawser", Interface: "link", Verb: event.VerbStopped, Link: m.Link,
			Topics: []string{m.Topic}, Stopped: m.Partitions})
	}
	if err := b.auditLog.Record(list...); err != nil {
		b.log.Error("cannot write to the audit log which records stopped mirror topics lack", "topics", len(list), "error", err)
	}
}

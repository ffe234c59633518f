package handler

import (
	"strings"
	"testing"

	"github.com/hawserio/hawser/event"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Without its error, an entry says that the change was made.
func TestTheAuditLogHasTheErrorOfARejectedRequest(t *testing.T) {
	entries := make(chan event.AuditEntry, 1)
	c := newFullWorld(t, func(_ *world, d *Deps) {
		d.Authorizer, d.Audit = nothing{}, func(e event.AuditEntry) { entries <- e }
	}).serve().dial()
	offsets := []kmsg.OffsetDeleteRequestTopic{{Topic: "t", Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{}}}}
	for _, rq := range []kmsg.Request{
		deleteRecordsRequest("t"),
		&kmsg.OffsetDeleteRequest{Group: "g", Topics: offsets},
		&kmsg.ElectLeadersRequest{},
		&kmsg.AlterPartitionAssignmentsRequest{},
	} {
		ask[kmsg.Response](c, 0, rq)
		if e := <-entries; !strings.Contains(e.Err, "AUTHORIZATION_FAILED") {
			t.Errorf("%s has the error %q", e.Verb, e.Err)
		}
	}
}

func TestTheAuditLogShowsThatQuotasWereOnlyValidated(t *testing.T) {
	var e event.AuditEntry
	if !aboutOthers(&e, &kmsg.AlterClientQuotasRequest{ValidateOnly: true}) || !e.DryRun {
		t.Errorf("%+v", e)
	}
}

func TestTheAuditLogShowsWhoseConfigsWereChanged(t *testing.T) {
	var e event.AuditEntry
	aboutConfigs(&e, &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "1"},
		{ResourceType: kmsg.ConfigResourceTypeBroker}, // the defaults of all brokers
		{ResourceType: kmsg.ConfigResourceTypeBrokerLogger, ResourceName: "2"},
		{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "g"},
	}})
	if strings.Join(e.Brokers, ",") != "1,2" || strings.Join(e.Groups, ",") != "g" {
		t.Errorf("%+v", e)
	}
}

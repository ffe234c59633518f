package undo

import (
	"encoding/json"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// A hawser on an empty disk cannot tell a revoked ACL from one of the standby's own. So the undo of a pair also says whose each ACL, quota, group, user
// and deleted topic is (rule B9). A release ignores these records.

// KeyOwners begins their keys. They are replaced together with the other records of KeyAccess.
const KeyOwners = KeyAccess + "owners/"

// owned is one such record. Its fields have other names than those of Access, so that no version takes it for a change.
type owned struct {
	ACL     *meta.OwnedACL     `json:"owned_acl,omitempty"`
	Quota   *meta.OwnedQuota   `json:"owned_quota,omitempty"`
	Waiting *meta.WaitingTopic `json:"waiting,omitempty"`
	Group   string             `json:"group,omitempty"`
	User    *meta.SharedUser   `json:"user,omitempty"`
}

// WithOwners adds them to the result of AccessRecords.
func WithOwners(records map[string]any, owners meta.Owners) map[string]any {
	for _, a := range owners.ACLs {
		records[KeyOwners+"acl/"+a.ACL.Key().String()] = owned{ACL: &a}
	}
	for _, q := range owners.Quotas {
		records[KeyOwners+"quota/"+q.Entity.Key().String()+"/"+q.Kafka] = owned{Quota: &q}
	}
	for _, w := range owners.Waiting {
		w.Quarantine = kafka.TopicID{} // the successor does not have that topic
		records[KeyOwners+"topic/"+w.Name+"/"+w.Kafka] = owned{Waiting: &w}
	}
	for _, group := range owners.Groups {
		records[KeyOwners+"group/"+group] = owned{Group: group}
	}
	for _, user := range owners.Users {
		records[KeyOwners+"user/"+user.Name] = owned{User: &user}
	}
	return records
}

func (u *Undo) addOwner(value []byte) error {
	var one owned
	if err := json.Unmarshal(value, &one); err != nil {
		return err
	}
	if u.Owners == nil {
		u.Owners = &meta.Owners{}
	}
	switch o := u.Owners; {
	case one.ACL != nil:
		o.ACLs = append(o.ACLs, *one.ACL)
	case one.Quota != nil:
		o.Quotas = append(o.Quotas, *one.Quota)
	case one.Group != "": // the keys are read in their order
		o.Groups = append(o.Groups, one.Group)
	case one.User != nil:
		o.Users = append(o.Users, *one.User)
	case one.Waiting != nil:
		o.Waiting = append(o.Waiting, *one.Waiting)
		return kafka.CheckTopicName(one.Waiting.Name)
	}
	return nil
}

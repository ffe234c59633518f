package aclplan

import (
	"slices"
	"testing"
)

func TestAForgottenLockIsRecognized(t *testing.T) {
	app := ACL{ResourceType: aclTopic, Resource: "t", PatternType: aclLiteral, Principal: "User:app", Host: aclEvery, Operation: aclAll, Permission: aclAllow}
	for _, before := range [][]ACL{nil, {app}} {
		lock, _ := Lock(before, "t", "User:link")
		if got := LikeLock(slices.Concat(before, lock), "t", "User:link"); !slices.Equal(got, lock) || len(LikeLock(before, "t", "User:link")) > 0 {
			t.Errorf("beside %v, found %v, want %v", before, got, lock)
		}
	}
}

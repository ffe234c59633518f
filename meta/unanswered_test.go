package meta

import (
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// gRPC gives the HTTP status of a proxy only in words.
func TestAFailingProxyIsNoAnswerOfEtcd(t *testing.T) {
	for text, want := range map[string]bool{
		"unexpected HTTP status code received from server: 500 (Internal Server Error)": true,
		"unexpected HTTP status code received from server: 405 (Method Not Allowed)":    false,
	} {
		if got := Unanswered(status.Error(codes.Unknown, text)); got != want {
			t.Errorf("%s: got %v", text, got)
		}
	}
}

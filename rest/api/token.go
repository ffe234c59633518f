package api

import "net/url"

// TokenHeader carries the token of a cluster. A broker also accepts it as a bearer token or password, but one of the previous release would refuse those,
// while it ignores this header.
const TokenHeader = "Hawser-Token"

// CLIClientID is the Kafka client ID of the command line.
const CLIClientID = "hawser-cli"

// Token has the credentials of a cluster's owner.
type Token struct {
	Token string `json:"token"`
	// KafkaClientID lets a client use closed topics on a Kafka listener that has no logins.
	KafkaClientID string `json:"kafka_client_id"`
}

// ConsoleURL returns the address that opens the console at root, such as http://127.0.0.1:8090, with a token.
func ConsoleURL(root, token string) string { return root + "/#token=" + url.QueryEscape(token) }

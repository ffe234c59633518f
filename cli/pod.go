package cli

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"

	"github.com/spf13/cobra"
)

// With these variables, a command finds the broker beside which it runs. The Kubernetes operator sets them in its pods.
const (
	envCA           = "HAWSER_REST_CA_PATH"
	envServerName   = "HAWSER_REST_SERVER_NAME"
	envBrokerConfig = "HAWSER_BROKER_CONFIG"
	envBrokerSet    = "HAWSER_BROKER_SET"
)

// ofEnvURL returns a variable that describes the server of HAWSER_REST_URL, or "" if a flag names another server.
func (d *endpoint) ofEnvURL(name string) string {
	if d.url != "" || d.bootstrap != "" {
		return ""
	}
	return os.Getenv(name)
}

// envSettings returns the broker configs of the environment. It returns none if a flag names the cluster, because a mix of two clusters
// could restore into the wrong one.
func envSettings(cmd *cobra.Command) (map[string]string, error) {
	if given := cmd.Flags().Changed; given("config") || given("store") || given("data") {
		return map[string]string{}, nil
	}
	settings, err := serveSettings(os.Getenv(envBrokerConfig), nil, "")
	if err != nil {
		return nil, fmt.Errorf("%s: %w", envBrokerConfig, err)
	}
	var set map[string]string
	if err := json.Unmarshal([]byte(envOr(envBrokerSet, "{}")), &set); err != nil {
		return nil, fmt.Errorf(`read %s: %w. Write it as {"key": "value"}`, envBrokerSet, err)
	}
	maps.Copy(settings, set)
	return settings, nil
}

// idle keeps a container running, in which people run other commands. The image has no other program.
func idle() *cobra.Command {
	return &cobra.Command{Use: "idle", Short: "Wait for SIGINT or SIGTERM", Hidden: true, Args: noArgs,
		Run: func(cmd *cobra.Command, _ []string) { <-cmd.Context().Done() }}
}

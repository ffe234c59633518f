package cli

import (
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

func (a *app) broker() *cobra.Command {
	return a.group("broker", "Manage the brokers of a cluster", a.brokerList(),
		a.brokerCommand("drain", "Move all partitions of a broker to other brokers", "Broker %d gives its partitions to other brokers. "+
			"To see how many are left, use 'hawser broker list'.", (*client.Client).DrainBroker),
		a.brokerCommand("undrain", "Let a drained broker lead partitions again", "Broker %d gets partitions again.", (*client.Client).UndrainBroker),
		a.brokerCommand("remove", "Remove a broker that is stopped for good", "Removed broker %d.", (*client.Client).RemoveBroker))
}

// brokerState is a broker and its load.
type brokerState struct {
	ID         int32  `human:"Broker" json:"broker_id"`
	Address    string `human:"Address" json:"address"`
	Rack       string `human:"Rack" json:"rack"`
	State      string `human:"State" json:"state"`
	Partitions int32  `human:"Partitions" json:"partitions"`
	Version    string `human:"Version" json:"version"`
}

func brokerStateOf(b api.Broker) brokerState {
	row := brokerState{ID: b.BrokerID, Address: addressOf(b), Rack: kafka.OrEmpty(b.Rack), State: b.State, Version: b.Version}
	if b.Partitions != nil {
		row.Partitions = *b.Partitions
	}
	return row
}

func (a *app) brokerList() *cobra.Command {
	cmd := &cobra.Command{Use: "list", Short: "List the running brokers and how many partitions they lead", Args: noArgs}
	cmd.RunE = a.withClient(func(cmd *cobra.Command, c *client.Client, _ []string) error {
		brokers, err := c.Brokers(cmd.Context())
		if err != nil {
			return err
		}
		rows := make([]brokerState, len(brokers))
		for i, b := range brokers {
			rows[i] = brokerStateOf(b)
		}
		return printRows(a, rows)
	})
	return cmd
}

// brokerCommand returns a command whose argument is a broker ID.
func (a *app) brokerCommand(name, short, done string, do func(*client.Client, context.Context, int32) error) *cobra.Command {
	cmd := &cobra.Command{Use: name + " <broker-id>", Short: short, Args: exactArgs("<broker-id>")}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		id, err := strconv.ParseInt(args[0], 10, 32)
		if err != nil {
			return fmt.Errorf("the broker ID must be a number, not %q. To list the brokers, use 'hawser broker list'", args[0])
		}
		c, err := a.client(cmd.Context())
		if err != nil {
			return err
		}
		if err := do(c, cmd.Context(), int32(id)); err != nil {
			return err
		}
		return a.say(done, id)
	}
	return cmd
}

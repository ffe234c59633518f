//go:build e2e

package e2e

import (
	"fmt"
	"testing"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/test/standby"
)

// To repeat a seed, set HAWSER_SEED to it and HAWSER_STANDBY_SEEDS to 1.
func TestStandby_AllowsAndRefusesWhatKafkaDoes(t *testing.T) {
	t.Parallel()
	for name, libs := range map[string]string{"zookeeper": "HAWSER_KAFKA39_LIBS", "kraft": "HAWSER_KAFKA44_LIBS"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := standby.NewLab(t, binary, tool(t, libs), name == "zookeeper")
			t.Run("defaults", lab.ProtectDefaults)
			for seed := range tier.Seeds(t, "HAWSER_STANDBY_SEEDS", 2, 40) {
				t.Run(fmt.Sprint(seed), func(t *testing.T) { lab.Compare(t, seed) })
			}
		})
	}
}

func TestStandby_KnowsEveryConfigInKafkasJars(t *testing.T) {
	t.Parallel()
	versions := []string{"HAWSER_KAFKA39_LIBS", "HAWSER_KAFKA44_LIBS"}
	if tier.IsNightly() {
		versions = append(versions, "HAWSER_KAFKA28_SERVER_LIBS", "HAWSER_KAFKA35_LIBS", "HAWSER_KAFKA_LIBS")
	}
	for _, libs := range versions {
		standby.CheckKeys(t, tool(t, libs))
	}
}

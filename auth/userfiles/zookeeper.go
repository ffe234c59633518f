package userfiles

import (
	"encoding/base64"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"strconv"
	"strings"

	"github.com/hawserio/hawser/rest/api"
)

const describeZooKeeper = "kafka-configs.sh --zookeeper HOST:PORT --describe --entity-type users"

var (
	describedUser = regexp.MustCompile(`onfigs for user-principal '(.*)' are (.*)`)
	describedKeys = regexp.MustCompile(`(SCRAM-SHA-\d+)=salt=([^,]+),stored_key=([^,]+),server_key=([^,]+),iterations=(\d{4,9})\b`)
)

// described reads the output of describeZooKeeper. Its other lines are warnings and quotas.
func (r *reader) described(text []byte) error {
	n := 0
	for line := range strings.Lines(string(text)) {
		n++
		if user := describedUser.FindStringSubmatch(line); user != nil {
			if err := r.addKeys(user[1], user[2]); err != nil {
				return fmt.Errorf("line %d: %w", n, err)
			}
		}
	}
	return nil
}

func (r *reader) addKeys(user, configs string) error {
	if strings.Contains(configs, "=iterations=") {
		return errors.New("with --bootstrap-server, Kafka does not show the keys. Use '" + describeZooKeeper + "', or with KRaft, the directory " + metadataDir)
	}
	var list []api.ScramKeys
	for _, found := range describedKeys.FindAllStringSubmatch(configs, -1) {
		salt, err1 := base64.StdEncoding.DecodeString(found[2])
		storedKey, err2 := base64.StdEncoding.DecodeString(found[3])
		serverKey, err3 := base64.StdEncoding.DecodeString(found[4])
		iterations, err4 := strconv.ParseInt(found[5], 10, 32)
		if errors.Join(err1, err2, err3, err4) == nil {
			list = append(list, api.ScramKeys{Mechanism: found[1], Salt: salt, StoredKey: storedKey, ServerKey: serverKey, Iterations: int32(iterations)})
		}
	}
	switch other, twice := r.zookeeper[user]; {
	case len(list) != strings.Count(configs, "SCRAM-SHA-"):
		return fmt.Errorf("the keys of user %.100q are cut off or hidden. Redirect the output of kafka-configs.sh into a file", user)
	case len(list) == 0:
	case twice && !reflect.DeepEqual(other, list):
		return fmt.Errorf("user %.100q has two different credentials. Use only the newest output of one cluster", user)
	default:
		r.zookeeper[user] = list
	}
	return nil
}

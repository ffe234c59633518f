package create

import (
	"context"
	"slices"
	"strings"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/rest/api"
)

// Allows finds out what a source lets a link sync, and adds the reasons for the rest to done.
func Allows(ctx context.Context, src source.Client, done *api.Protection) (can config.Protectable, err error) {
	_, err = src.ACLs(ctx)
	switch code := kafka.CodeOf(err); {
	case code == kafka.SecurityDisabled:
		done.NotSet = append(done.NotSet, "ACL sync: the source has no authorizer.")
	case err != nil:
		done.NotSet = append(done.NotSet, "ACL sync: "+explain.Sentence(err.Error()))
	default:
		can.ACLs = true
	}
	if _, err := src.Quotas(ctx); err != nil {
		done.NotSet = append(done.NotSet, "Quota sync: "+explain.Sentence(err.Error()))
	} else {
		can.Quotas = true
	}
	internal := []string{kafka.TransactionStateTopic, kafka.ConsumerOffsetsTopic}
	found, err := src.Permissions(ctx, internal)
	if err != nil {
		return can, err
	}
	if denied := slices.DeleteFunc(internal, func(name string) bool { return len(found[name].Missing(source.Read)) == 0 }); len(denied) > 0 {
		done.NotSet = append(done.NotSet, "Transaction sync: the link's user needs READ on "+strings.Join(denied, " and ")+". A failover can tear transactions.")
	} else {
		can.Transactions = true
	}
	return can, nil
}

package backend

import (
	"cmp"
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/auth"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest"
	"github.com/hawserio/hawser/rest/api"
)

// restUsers provides SCRAM credentials to the REST API, with the same data as for Kafka clients. It implements rest.Users.
type restUsers struct{ b *Backend }

// Users implements rest.Users.
func (u *restUsers) Users(ctx context.Context) ([]rest.User, error) {
	answer := u.b.Security.DescribeUserSCRAMCredentials(ctx, kmsg.NewPtrDescribeUserSCRAMCredentialsRequest())
	var list []rest.User
	kept := u.b.Metadata.Image().Scrams
	for _, result := range answer.Results {
		user := rest.User{Name: result.User}
		for _, info := range result.CredentialInfos {
			mechanism, err := auth.ScramName(info.Mechanism)
			if err != nil {
				return nil, err
			}
			scram := cmp.Or(kept[meta.ScramKey{User: result.User, Mechanism: mechanism}], &meta.Scram{})
			user.Credentials = append(user.Credentials, rest.Credential{Mechanism: mechanism, Iterations: info.Iterations, Origin: scram.Origin,
				Disabled: scram.Disabled})
		}
		list = append(list, user)
	}
	return list, nil
}

// SetUser implements rest.Users.
func (u *restUsers) SetUser(ctx context.Context, change rest.UserChange) error {
	if u.b.HasOtherPassword(change.Name, change.Password) {
		return kafka.Errorf(kafka.InvalidRequest, "The password was not changed, because the broker config sasl.jaas.config has another one for user '%s', "+
			"which would keep working. Change or remove the user in that config first.", change.Name)
	}
	mechanisms := change.Mechanisms
	if len(mechanisms) == 0 {
		mechanisms = []string{auth.ScramSHA256, auth.ScramSHA512}
	}
	rq := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	for _, mechanism := range mechanisms {
		upsertion, err := auth.NewCredential(change.Name, mechanism, change.Password, change.Iterations)
		if err != nil {
			return err
		}
		rq.Upsertions = append(rq.Upsertions, upsertion)
	}
	return u.alter(ctx, rq)
}

// ImportUsers implements rest.Users.
func (u *restUsers) ImportUsers(ctx context.Context, rq api.ImportUsersRequest, validateOnly bool) ([]api.ImportResult, error) {
	how := auth.Importing{ValidateOnly: validateOnly, Reserved: u.b.ReservedUsers()}
	if !validateOnly {
		how.NowMs = time.Now().UnixMilli()
	}
	return u.b.Security.Import(ctx, rq, how)
}

// DeleteUser implements rest.Users.
func (u *restUsers) DeleteUser(ctx context.Context, name string, mechanisms []string) error {
	rq := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	for _, mechanism := range mechanisms {
		number, err := auth.ScramNumber(mechanism)
		if err != nil {
			return err
		}
		deletion := kmsg.NewAlterUserSCRAMCredentialsRequestDeletion()
		deletion.Name, deletion.Mechanism = name, number
		rq.Deletions = append(rq.Deletions, deletion)
	}
	return u.alter(ctx, rq)
}

func (u *restUsers) alter(ctx context.Context, rq *kmsg.AlterUserSCRAMCredentialsRequest) error {
	for _, result := range u.b.Security.AlterUserSCRAMCredentials(ctx, rq).Results {
		if code := kafka.ErrorCode(result.ErrorCode); code != kafka.None {
			text := code.Error()
			if result.ErrorMessage != nil {
				text = *result.ErrorMessage
			}
			return kafka.Errorf(code, "%s", text)
		}
	}
	return nil
}

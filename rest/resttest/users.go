package resttest

import (
	"context"

	"github.com/hawserio/hawser/auth"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest"
	"github.com/hawserio/hawser/rest/api"
)

// noUsers is metadata without users, which forgets all changes.
type noUsers struct{}

func (noUsers) Image() *meta.Image { return &meta.Image{} }

func (n noUsers) Update(_ context.Context, decide func(*meta.Image) ([]meta.Change, error)) error {
	_, err := decide(n.Image())
	return err
}

// ImportUsers refuses what a broker refuses, and creates the others.
func (us *Users) ImportUsers(ctx context.Context, rq api.ImportUsersRequest, validateOnly bool) ([]api.ImportResult, error) {
	results, err := auth.NewKeeper(noUsers{}).Import(ctx, rq, auth.Importing{ValidateOnly: validateOnly})
	for i := 0; i < len(rq.Data) && err == nil && !validateOnly; i++ {
		err = us.SetUser(ctx, rest.UserChange{Name: rq.Data[i].UserName, Password: rq.Data[i].Password, Iterations: 4096})
	}
	return results, err
}

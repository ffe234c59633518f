package source

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/aws"
)

// iamMechanism authenticates with AWS credentials. It searches them like Amazon's own tools: in the environment, in the profile
// file, and in the metadata of the container or instance.
func iamMechanism(options map[string]string) (sasl.Mechanism, error) {
	for _, option := range []string{"awsRoleArn", "awsRoleSessionName", "awsStsRegion"} {
		if options[option] != "" {
			return nil, &Error{Class: Auth, Err: fmt.Errorf("sasl.jaas.config: %s is not supported", option),
				Hint: "Set the role for the broker (AWS_ROLE_ARN and AWS_WEB_IDENTITY_TOKEN_FILE, or the instance profile), or set awsProfileName."}
		}
	}
	providers := []credentials.Provider{&credentials.EnvAWS{}, &credentials.FileAWSCredentials{Profile: options["awsProfileName"]},
		&credentials.IAM{}}
	if options["awsProfileName"] != "" {
		providers = providers[1:2]
	}
	chain := credentials.NewChainCredentials(providers)
	return aws.ManagedStreamingIAM(func(ctx context.Context) (aws.Auth, error) {
		// All connections wait for this request, and the library has no timeout for it.
		ctx, cancel := context.WithTimeout(ctx, tokenTimeout)
		defer cancel()
		found, err := chain.GetWithContext(&credentials.CredContext{Client: http.DefaultClient, Context: ctx})
		if err == nil && found.AccessKeyID == "" {
			err = errors.New("no credentials were found")
			if ctx.Err() != nil { // the chain drops the errors of its providers
				err = fmt.Errorf("%w: %w", err, ctx.Err())
			}
		}
		if err != nil {
			return aws.Auth{}, &Error{Class: Auth, Err: fmt.Errorf("get AWS credentials: %w", err),
				Hint: "Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY for the broker, set awsProfileName in sasl.jaas.config, or run the broker " +
					"with a role."}
		}
		return aws.Auth{AccessKey: found.AccessKeyID, SecretKey: found.SecretAccessKey, SessionToken: found.SessionToken,
			UserAgent: "hawser"}, nil
	}), nil
}

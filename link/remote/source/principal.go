package source

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
)

// Kafka has no request that asks for the client's principal, and only the broker knows its mapping rules. But it names the principal when it
// refuses a delegation token. It refuses each one whose renewer is no user, also where tokens are turned off, and needs no permission for that.

func principalProbe() *kmsg.CreateDelegationTokenRequest {
	return &kmsg.CreateDelegationTokenRequest{MaxLifetimeMillis: 1,
		Renewers: []kmsg.CreateDelegationTokenRequestRenewer{{PrincipalType: "hawser.probe", PrincipalName: "none"}}}
}

// IsPrincipalProbe reports whether a request is that of Principal, which creates no token.
func IsPrincipalProbe(rq *kmsg.CreateDelegationTokenRequest) bool {
	want := principalProbe()
	return rq.MaxLifetimeMillis == want.MaxLifetimeMillis && len(rq.Renewers) == 1 && rq.Renewers[0].PrincipalType == want.Renewers[0].PrincipalType
}

func tellsPrincipal(offered []kmsg.ApiVersionsResponseApiKey) bool {
	return slices.ContainsFunc(offered, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == kmsg.CreateDelegationToken.Int16() })
}

// Principal implements Target.
func (c *Cluster) Principal(ctx context.Context) (string, error) {
	offered, err := c.apiVersions(ctx)
	if err != nil || !tellsPrincipal(offered) {
		return "", err
	}
	resp, err := c.askAny(ctx, func() kmsg.Request { return principalProbe() })
	if err != nil {
		return "", err
	}
	answer := resp.(*kmsg.CreateDelegationTokenResponse)
	// With other errors, the response has User:ANONYMOUS for everybody.
	named := answer.ErrorCode == int16(kafka.InvalidPrincipalType) || answer.ErrorCode == int16(kafka.DelegationTokenRequestNotAllowed)
	if !named || answer.PrincipalName == "" {
		return "", nil
	}
	return answer.PrincipalType + ":" + answer.PrincipalName, nil
}

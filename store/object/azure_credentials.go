package object

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"

	"github.com/hawserio/hawser/internal/textfile"
)

// azureAccount is a storage account with its secret, if there is one.
type azureAccount struct{ name, server, key, sas string }

var azureAccountName = regexp.MustCompile(`^[a-z0-9]{3,24}$`)

// azureAccess returns the URL of the account, and how requests prove who sends them: with a secret, or else with an identity.
func (l Location) azureAccess() (server string, _ access, err error) {
	account, err := l.azureAccount()
	if err != nil {
		return "", access{}, err
	}
	server = cmp.Or(l.server(), account.server)
	if (server == "" || account.key != "") && !azureAccountName.MatchString(account.name) {
		return "", access{}, errors.New("the storage account is missing or not valid. Add ?account=NAME to the URL, with 3 to 24 lowercase letters and digits")
	}
	server = cmp.Or(server, "https://"+account.name+".blob.core.windows.net")
	if account.key != "" || account.sas != "" {
		return server, access{authorize: func(rq *http.Request) error {
			current, err := l.azureAccount() // secrets in a file are rotated without a restart
			if err != nil {
				return err
			}
			return current.authorize(rq)
		}}, nil
	}
	if !strings.HasPrefix(server, "https://") {
		return "", access{}, errors.New("the credentials are missing, and an identity is used only with https. Set AZURE_STORAGE_KEY, or name a " +
			"credentials-file in the URL")
	}
	identity, err := l.azureIdentity()
	return server, access{identity.authorize, identity.rejected}, err
}

// azureAccount reads the credentials-file, or the variables of Azure's command line.
func (l Location) azureAccount() (azureAccount, error) {
	a := azureAccount{name: os.Getenv("AZURE_STORAGE_ACCOUNT"), key: os.Getenv("AZURE_STORAGE_KEY"), sas: os.Getenv("AZURE_STORAGE_SAS_TOKEN")}
	text, place := os.Getenv("AZURE_STORAGE_CONNECTION_STRING"), cmp.Or(l.Credentials, "AZURE_STORAGE_CONNECTION_STRING")
	if l.Credentials != "" {
		content, err := textfile.Read(l.Credentials)
		if err != nil {
			return a, fmt.Errorf("read the credentials-file: %w", err)
		}
		text = string(content)
	}
	if text != "" || l.Credentials != "" {
		a = parseConnectionString(text)
		if a.key == "" && a.sas == "" {
			return a, fmt.Errorf("%s must have a connection string with AccountKey or SharedAccessSignature", place)
		}
	}
	if l.Account != "" && a.name != "" && a.name != l.Account {
		if l.Credentials != "" {
			return a, fmt.Errorf("%s is for account %q, but the URL names %q. Correct one of them", place, a.name, l.Account)
		}
		a = azureAccount{} // a backup for another account must not end up in that of the environment
	}
	a.name = cmp.Or(l.Account, a.name)
	return a, nil
}

func parseConnectionString(text string) azureAccount {
	fields := map[string]string{}
	for field := range strings.SplitSeq(text, ";") {
		name, value, _ := strings.Cut(strings.TrimSpace(field), "=")
		fields[strings.ToLower(name)] = value
	}
	a := azureAccount{name: fields["accountname"], key: fields["accountkey"], sas: fields["sharedaccesssignature"],
		server: strings.TrimRight(fields["blobendpoint"], "/")}
	if name, _, is := strings.Cut(strings.TrimPrefix(a.server, "https://"), ".blob."); is {
		a.name = cmp.Or(a.name, name)
	}
	if suffix := fields["endpointsuffix"]; suffix != "" && a.name != "" {
		a.server = cmp.Or(a.server, "https://"+a.name+".blob."+suffix)
	}
	return a
}

// authorize signs a request with the key, or adds the shared access signature.
func (a azureAccount) authorize(rq *http.Request) error {
	if a.key == "" {
		// Without api-version, the version of the SAS counts instead of the header, and an older one cannot start a listing at a key.
		rq.URL.RawQuery = strings.TrimPrefix(rq.URL.RawQuery+"&api-version="+rq.Header.Get("X-Ms-Version")+"&"+strings.Trim(a.sas, "? \r\n"), "&")
		return nil
	}
	key, err := base64.StdEncoding.DecodeString(a.key)
	if err != nil {
		return classified{errors.New("the key of the account is not in Base64"), ErrDenied}
	}
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(a.textToSign(rq)))
	rq.Header.Set("Authorization", "SharedKey "+a.name+":"+base64.StdEncoding.EncodeToString(mac.Sum(nil)))
	return nil
}

// textToSign follows "Authorize with Shared Key" in the reference of Azure Storage.
func (a azureAccount) textToSign(rq *http.Request) string {
	length := ""
	if rq.ContentLength > 0 {
		length = strconv.FormatInt(rq.ContentLength, 10)
	}
	h := rq.Header.Get
	lines := []string{rq.Method, h("Content-Encoding"), h("Content-Language"), length, h("Content-MD5"), h("Content-Type"), h("Date"),
		h("If-Modified-Since"), h("If-Match"), h("If-None-Match"), h("If-Unmodified-Since"), h("Range")}
	for _, name := range slices.Sorted(maps.Keys(rq.Header)) {
		if strings.HasPrefix(name, "X-Ms-") {
			lines = append(lines, strings.ToLower(name)+":"+h(name))
		}
	}
	lines = append(lines, "/"+a.name+rq.URL.EscapedPath())
	query := rq.URL.Query()
	for _, name := range slices.Sorted(maps.Keys(query)) {
		lines = append(lines, strings.ToLower(name)+":"+query.Get(name))
	}
	return strings.Join(lines, "\n")
}

// azureIdentity gets tokens for a service principal, a workload identity, a managed identity, or the user of Azure's command line.
func (l Location) azureIdentity() (*bearer, error) {
	client, err := issuerClient(l)
	if err != nil {
		return nil, err
	}
	// The discovery would ask the public cloud about AZURE_AUTHORITY_HOST, which a closed network cannot.
	options := &azidentity.DefaultAzureCredentialOptions{DisableInstanceDiscovery: true, ClientOptions: policy.ClientOptions{Transport: client}}
	identity, err := azidentity.NewDefaultAzureCredential(options)
	tokens := &bearer{}
	tokens.fetch = func(ctx context.Context) (string, time.Time, error) {
		if tokens.revoked.Swap(false) { // the library would return the same token
			if fresh, err := azidentity.NewDefaultAzureCredential(options); err == nil {
				identity = fresh
			}
		}
		token, err := identity.GetToken(ctx, policy.TokenRequestOptions{Scopes: []string{"https://storage.azure.com/.default"}})
		if err != nil {
			failed, asked := errors.AsType[*azidentity.AuthenticationFailedError](err)
			return "", time.Time{}, tokenError(err, ctx.Err() != nil || asked && (failed.RawResponse == nil || passes(failed.RawResponse.StatusCode)))
		}
		return token.Token, token.ExpiresOn, nil
	}
	return tokens, err
}

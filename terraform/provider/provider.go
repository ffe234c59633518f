// Package provider is the Terraform provider of hawser: links, mirror topics, topics and ACLs. It compares and plans with package
// manifest, as `hawser apply` does, and talks to the REST API.
package provider

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/provider"
	"github.com/hashicorp/terraform-plugin-framework/provider/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/hawserio/hawser/internal/textfile"
	"github.com/hawserio/hawser/rest/client"
)

const (
	envURL      = "HAWSER_REST_URL"
	envUser     = "HAWSER_REST_USER"
	envPassword = "HAWSER_REST_PASSWORD"
	envToken    = "HAWSER_REST_TOKEN"
	// requestTime bounds one request. To create a link, the cluster reaches the other cluster first.
	requestTime = time.Minute
)

type hawser struct{ version string }

// New makes the provider.
func New(version string) func() provider.Provider {
	return func() provider.Provider { return &hawser{version} }
}

type settings struct {
	URL       types.String `tfsdk:"url"`
	User      types.String `tfsdk:"user"`
	Password  types.String `tfsdk:"password"`
	Token     types.String `tfsdk:"token"`
	ClusterID types.String `tfsdk:"cluster_id"`
	CAFile    types.String `tfsdk:"ca_file"`
	CertFile  types.String `tfsdk:"cert_file"`
	KeyFile   types.String `tfsdk:"key_file"`
}

// Metadata implements provider.Provider.
func (p *hawser) Metadata(_ context.Context, _ provider.MetadataRequest, resp *provider.MetadataResponse) {
	resp.TypeName, resp.Version = "hawser", p.version
}

// Schema implements provider.Provider.
func (p *hawser) Schema(_ context.Context, _ provider.SchemaRequest, resp *provider.SchemaResponse) {
	text := func(about string) schema.StringAttribute {
		return schema.StringAttribute{Optional: true, MarkdownDescription: about}
	}
	password := text("Password of `user`. Default: the environment variable `" + envPassword + "`.")
	token := text("Output of `hawser token`. A link with a login needs it, or a `user`. Default: the environment variable `" + envToken + "`.")
	password.Sensitive, token.Sensitive = true, true
	resp.Schema = schema.Schema{
		MarkdownDescription: "Manages links, mirror topics, topics and ACLs of hawser clusters. Use one provider configuration for each cluster.",
		Attributes: map[string]schema.Attribute{
			"url":        text("URL of the cluster's REST API, such as `http://broker-1:8090`. Default: the environment variable `" + envURL + "`."),
			"user":       text("SASL user of the cluster. Default: the environment variable `" + envUser + "`."),
			"password":   password,
			"token":      token,
			"cluster_id": text("Expected id of the cluster. Every request fails if the URL leads to another cluster."),
			"ca_file":    text("PEM file with the CA certificates of an https URL. Default: those of the machine."),
			"cert_file":  text("PEM file with the client certificate."),
			"key_file":   text("PEM file with the private key of the client certificate."),
		},
	}
}

// Configure implements provider.Provider.
func (p *hawser) Configure(ctx context.Context, req provider.ConfigureRequest, resp *provider.ConfigureResponse) {
	var s settings
	resp.Diagnostics.Append(req.Config.Get(ctx, &s)...)
	if resp.Diagnostics.HasError() {
		return
	}
	for _, value := range []types.String{s.URL, s.User, s.Password, s.Token, s.ClusterID} {
		if value.IsUnknown() {
			return // a plan goes on without the cluster, and an apply knows the value
		}
	}
	url := or(s.URL, envURL)
	if url == "" {
		resp.Diagnostics.AddAttributeError(path.Root("url"), "The URL of the cluster is missing",
			"Set url in the provider block, or the environment variable "+envURL+", to the address of the REST API, such as http://broker-1:8090.")
		return
	}
	transport, err := s.transport()
	if err != nil {
		resp.Diagnostics.AddError("The TLS files cannot be used", err.Error())
		return
	}
	c, err := client.New(url, client.Options{User: or(s.User, envUser), Password: or(s.Password, envPassword), Token: strings.TrimSpace(or(s.Token, envToken)),
		ClusterID: s.ClusterID.ValueString(), HTTP: transport, UserAgent: "terraform-provider-hawser/" + p.version})
	if err != nil {
		resp.Diagnostics.AddAttributeError(path.Root("url"), "The URL of the cluster is wrong", err.Error())
		return
	}
	resp.ResourceData, resp.DataSourceData = c, c
}

func or(value types.String, env string) string {
	if text := value.ValueString(); text != "" {
		return text
	}
	return os.Getenv(env)
}

func (s settings) transport() (*http.Client, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if name := s.CAFile.ValueString(); name != "" {
		pem, err := textfile.Read(name)
		if err != nil {
			return nil, fmt.Errorf("read ca_file: %w", err)
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("ca_file %s has no PEM certificate. Give the CA that signed the certificate of the URL", name)
		}
	}
	if cert, key := s.CertFile.ValueString(), s.KeyFile.ValueString(); cert != "" || key != "" {
		pair, err := keyPair(cert, key)
		if err != nil {
			return nil, fmt.Errorf("read cert_file and key_file, which go together: %w", err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.TLSClientConfig = config
	return &http.Client{Timeout: requestTime, Transport: transport}, nil
}

// keyPair is tls.LoadX509KeyPair for files that can have a byte order mark.
func keyPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, err := textfile.Read(certFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := textfile.Read(keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}

// Resources implements provider.Provider.
func (p *hawser) Resources(context.Context) []func() resource.Resource {
	return []func() resource.Resource{
		func() resource.Resource { return &linkResource{} }, func() resource.Resource { return &mirrorResource{} },
		func() resource.Resource { return &topicResource{} }, func() resource.Resource { return &aclResource{} },
	}
}

// DataSources implements provider.Provider.
func (p *hawser) DataSources(context.Context) []func() datasource.DataSource {
	return []func() datasource.DataSource{
		func() datasource.DataSource { return &clusterData{} }, func() datasource.DataSource { return &linkData{} },
		func() datasource.DataSource { return &mirrorData{} }, func() datasource.DataSource { return &topicData{} },
	}
}

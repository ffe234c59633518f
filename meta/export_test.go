package meta

// UsedEndpoints lists the members of etcd that get requests.
func (m *Meta) UsedEndpoints() []string { return m.client.Endpoints() }

package stubtest

// Open makes the cluster one without logins and without an authorizer.
func (c *Cluster) Open() {
	c.Revoke(c.ACLs()...)
	defer c.lock()()
	c.password, c.superUsers = "", nil
	delete(c.settings, "authorizer.class.name")
	delete(c.settings, "super.users")
}

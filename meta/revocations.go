package meta

// Revocations is needed for Link.RevokedACLs.
var Revocations = Feature{10, "the failback of topics whose ACLs were revoked on the target"}

package protocol

// LinkClientPrefix begins the client ID of every link. A hawser shows links the stored IDs of its topics, which the private requests use and
// which are never used again (rule T10). Other clients see the ID of a mirror topic's source.
const LinkClientPrefix = "hawser-link-"

// ShownIDTag is a tagged field of a topic in the Metadata responses for links. It has the ID that other clients see, if that differs.
const ShownIDTag = 0x4857

// SoftwareName is how a link names its software in an ApiVersions request.
const SoftwareName = "hawser"

// NetworksTag is an empty tagged field of the response to such a request. It says that the broker matches networks in ACLs.
const NetworksTag = 0x4858

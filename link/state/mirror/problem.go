package mirror

// Problem is an error code of the link, with a text for the operator.
type Problem struct{ Code, Text string }

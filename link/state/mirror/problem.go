package mirror

// Problem is an error code of the link, with a text for the operator.
type Problem struct{ Code, Text string }

// IsRefusal reports whether the other cluster has refused a request, and will go on refusing it until somebody corrects the cause.
func (p Problem) IsRefusal() bool {
	code := Reason(p.Code)
	return code == Authorization || code == PolicyViolation || code == InvalidRequest
}

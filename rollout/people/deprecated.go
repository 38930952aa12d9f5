package people

// Question is the former name of ApprovalRequest.
//
// Deprecated: Use [ApprovalRequest].
type Question = ApprovalRequest

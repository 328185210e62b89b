//! Answers SCIM 2.0 requests (RFC 7643 and RFC 7644), without I/O.

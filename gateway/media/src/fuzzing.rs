//! The harnesses through which `tests/fuzz` reaches this crate's private packet handling.

pub use crate::event_loop::fuzzing::{FuzzedCall, Sender};
pub use crate::webrtc::fuzzing::FuzzedBrowser;

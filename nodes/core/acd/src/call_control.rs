//! Handles what gateways, phones and timers report about a call.
//!
//! Such an event can concern any part, depending on the state of the call. This layer knows all the
//! parts and passes each event to the right one.

mod agent_dialling;
mod call_merging;
mod call_timeouts;
mod call_variables;
mod click_to_call;
mod destinations;
mod dispositions;
mod dtmf_dispatch;
mod emergency_calls;
mod in_call_star_codes;
mod leg_events;
mod masked_dtmf;
mod media_connection;
mod new_calls;
mod phone_requests;
mod script_answers;

pub(crate) use call_timeouts::expire_call;
pub use call_variables::check_variables;
pub(crate) use call_variables::{change_call, report_dropped_headers};
pub(crate) use click_to_call::originate_call;
pub(crate) use dispositions::{set_disposition, set_latest_disposition};
pub(crate) use dtmf_dispatch::press_digits;
pub(crate) use emergency_calls::report_emergency_call;
pub(crate) use leg_events::{answer_leg, confirm_leg, end_leg, end_speech};
pub(crate) use masked_dtmf::{
    DtmfUnmaskRequest, digit_requests, drain_input, has_input_to_drain, resolve_digits,
};
pub(crate) use new_calls::offer_call;
pub(crate) use phone_requests::{hold_leg, refer_leg};

//! Converts between messages and SMPP 3.4 PDUs, without I/O. Section numbers refer to that standard.

mod deliver_sm;
mod delivery;

use api_types::{
    sms::{Alphabet, split, split_latin1},
    v1::{SmppSettings, SmscAlphabet},
};
pub use delivery::{MalformedPdu, delivery};
pub use rusmpp::{Command, CommandId, CommandStatus, Pdu, pdus};
use rusmpp::{
    decode::DecodeWithLength as _,
    encode::owned::Encode as _,
    pdus::{BindReceiver, BindTransceiver, BindTransmitter, SubmitSm},
    types::OctetString,
    values::{DataCoding, InterfaceVersion, Npi, Ton},
};
use tokio_util::{
    bytes::{Bytes, BytesMut},
    codec::LengthDelimitedCodec,
};

/// The maximum size of a PDU, which leaves room for the largest `message_payload`.
const PDU_BYTES_MAX: usize = 72 << 10;
/// The size of the header after `command_length`.
const HEADER_BYTES: usize = 12;
/// The bit of `esm_class` that announces a user data header (UDH).
const HAS_HEADER: u8 = 0x40;

/// A received PDU.
pub struct Incoming {
    /// The `command_id`.
    pub id: CommandId,
    /// The `command_status`.
    pub status: CommandStatus,
    /// The `sequence_number`.
    pub sequence: u32,
    /// `None` for a `deliver_sm` or `data_sm`, which [`delivery`] reads, and if the body is missing
    /// or malformed, which does not end the connection.
    pub pdu: Option<Pdu>,
    body: Vec<u8>,
}

/// What a bind lets a connection do (section 2.2).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BindType {
    /// The connection submits messages, and receives replies and receipts.
    Transceiver,
    /// The connection only submits messages.
    Transmitter,
    /// The connection only receives replies and receipts.
    Receiver,
}

/// Returns the codec that divides a stream at each `command_length`, which counts itself.
pub fn framing() -> LengthDelimitedCodec {
    LengthDelimitedCodec::builder()
        .length_adjustment(-4)
        .max_frame_length(PDU_BYTES_MAX)
        .new_codec()
}

/// Encodes a PDU as a frame, without its `command_length`.
pub fn encode(command: &Command) -> Bytes {
    let mut frame = BytesMut::new();
    command.encode(&mut frame);
    frame.freeze()
}

/// Decodes a frame, or returns `None` if it is shorter than a header.
pub fn decode(mut frame: BytesMut) -> Option<Incoming> {
    let word = |at: usize| Some(u32::from_be_bytes(frame.get(at..at + 4)?.try_into().ok()?));
    let (id, status, sequence, length) = (word(0)?, word(4)?, word(8)?, frame.len());
    let (id, status) = (CommandId::from(id), CommandStatus::from(status));
    if matches!(id, CommandId::DeliverSm | CommandId::DataSm) {
        let body = frame[HEADER_BYTES..].to_vec();
        return Some(Incoming { id, status, sequence, pdu: None, body });
    }

    let command = Command::decode(&mut frame, length).ok();
    let pdu = command.and_then(|(command, _)| command.pdu().cloned());
    Some(Incoming { id, status, sequence, pdu, body: Vec::new() })
}

/// Returns true if the command is a response to a request.
pub fn is_response(id: CommandId) -> bool {
    u32::from(id) & 0x8000_0000 != 0
}

/// Names a status as carriers' documentation does, such as `ESME_RTHROTTLED (0x58)`.
pub fn describe_status(status: CommandStatus) -> String {
    let (name, code) = (format!("{status:?}").to_uppercase(), u32::from(status));
    match name.strip_prefix("ESME") {
        Some(name) => format!("ESME_{name} ({code:#04x})"),
        None => format!("status {code:#04x}"),
    }
}

/// Returns the bind request for these settings.
pub fn bind_pdu(smpp: &SmppSettings, password: &str, bind_type: BindType) -> Result<Pdu, String> {
    let invalid = |what: &str, max: u32| format!("SMPP allows {max} ASCII characters in {what}");
    // The three requests have the same fields, but no common type.
    macro_rules! bind {
        ($request:ident) => {
            Pdu::from($request {
                system_id: smpp.system_id.parse().map_err(|_| invalid("system_id", 15))?,
                password: password.parse().map_err(|_| invalid("the password", 8))?,
                system_type: smpp.system_type.parse().map_err(|_| invalid("system_type", 12))?,
                interface_version: InterfaceVersion::Smpp3_4,
                ..$request::default()
            })
        };
    }
    Ok(match bind_type {
        BindType::Transceiver => bind!(BindTransceiver),
        BindType::Transmitter => bind!(BindTransmitter),
        BindType::Receiver => bind!(BindReceiver),
    })
}

/// Returns a `submit_sm` for each segment of a message. The segments share `reference`.
pub fn submit_pdus(
    sender: &str,
    recipient: &str,
    text: &str,
    (reference, default_alphabet): (u8, SmscAlphabet),
) -> Result<Vec<SubmitSm>, String> {
    let mut pdu = SubmitSm::default();
    // The library's default would announce an acknowledgement (section 5.2.12).
    pdu.esm_class = 0_u8.into();
    (pdu.source_addr_ton, pdu.source_addr_npi) = if sender.starts_with('+') {
        (Ton::International, Npi::Isdn)
    } else if sender.bytes().all(|byte| byte.is_ascii_digit()) {
        (Ton::Unknown, Npi::Isdn)
    } else {
        (Ton::Alphanumeric, Npi::Unknown)
    };
    (pdu.dest_addr_ton, pdu.dest_addr_npi) = (Ton::International, Npi::Isdn);
    let address = |text: &str| {
        text.trim_start_matches('+')
            .parse()
            .map_err(|_| "an address is too long for SMPP".to_owned())
    };
    (pdu.source_addr, pdu.destination_addr) = (address(sender)?, address(recipient)?);
    // This asks for a receipt on success and on failure (section 5.2.17).
    pdu.registered_delivery = 1_u8.into();
    let (alphabet, segments) = match default_alphabet {
        SmscAlphabet::Latin1 => split_latin1(text),
        SmscAlphabet::Gsm | SmscAlphabet::Unspecified => split(text),
    };
    pdu.data_coding = match alphabet {
        Alphabet::Gsm => DataCoding::McSpecific,
        Alphabet::Ucs2 => DataCoding::Ucs2,
    };
    let too_long = || "the text is too long".to_owned();
    let total = u8::try_from(segments.len()).map_err(|_| too_long())?;
    let mut pdus = Vec::new();
    for (number, mut segment) in (1..=total).zip(segments) {
        if total > 1 {
            pdu.esm_class = HAS_HEADER.into();
            segment.splice(..0, [5, 0x00, 3, reference, total, number]);
        }
        let text = OctetString::from_vec(segment).map_err(|_| too_long())?;
        pdus.push(pdu.clone().with_short_message(text));
    }
    Ok(pdus)
}

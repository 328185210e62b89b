//! Converts between messages and SMPP 3.4 PDUs, without I/O. Section numbers refer to that standard.

use api_types::{
    sms::{Alphabet, Delivery, InboundPart, decode_gsm, split},
    v1::{Country, SmppSettings, SmsInbound, SmsProvider, SmsReceipt},
};
pub use rusmpp::{Command, CommandId, CommandStatus, Pdu, pdus};
use rusmpp::{
    decode::DecodeWithLength as _,
    encode::owned::Encode as _,
    pdus::{BindTransceiver, SubmitSm},
    tlvs::{Tlv, TlvValue},
    types::OctetString,
    values::{DataCoding, InterfaceVersion, Npi, Ton},
};
use tokio_util::{
    bytes::{Bytes, BytesMut},
    codec::LengthDelimitedCodec,
};

/// The maximum size of a PDU, which leaves room for the largest `message_payload`.
const PDU_BYTES_MAX: usize = 72 << 10;
/// The bits of `esm_class` that give the message type (section 5.2.12).
const MESSAGE_TYPE_MASK: u8 = 0x3c;
const DELIVERY_RECEIPT: u8 = 0x04;
/// The bit of `esm_class` that announces a user data header (UDH).
const HAS_HEADER: u8 = 0x40;
/// The names that receipts use for the values of `message_state` from 1 (section 5.2.28).
const STATES: [&str; 8] =
    ["ENROUTE", "DELIVRD", "EXPIRED", "DELETED", "UNDELIV", "ACCEPTD", "UNKNOWN", "REJECTD"];

/// A received PDU.
pub struct Incoming {
    /// The `command_id`.
    pub id: CommandId,
    /// The `command_status`.
    pub status: CommandStatus,
    /// The `sequence_number`.
    pub sequence: u32,
    /// `None` if the body is missing or malformed, which does not end the connection.
    pub pdu: Option<Pdu>,
}

/// The fields that `deliver_sm` and `data_sm` share.
struct Delivered<'a> {
    source: (Ton, &'a str),
    destination: (Ton, &'a str),
    esm_class: u8,
    data_coding: u8,
    short_message: &'a [u8],
    tlvs: &'a [Tlv],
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
    let command = Command::decode(&mut frame, length).ok();
    let pdu = command.and_then(|(command, _)| command.pdu().cloned());
    Some(Incoming { id: id.into(), status: status.into(), sequence, pdu })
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

/// Returns the `bind_transceiver` for these settings.
pub fn bind_pdu(smpp: &SmppSettings, password: &str) -> Result<Pdu, String> {
    let invalid = |what: &str, max: u32| format!("SMPP allows {max} ASCII characters in {what}");
    let bind = BindTransceiver {
        system_id: smpp.system_id.parse().map_err(|_| invalid("system_id", 15))?,
        password: password.parse().map_err(|_| invalid("the password", 8))?,
        system_type: smpp.system_type.parse().map_err(|_| invalid("system_type", 12))?,
        interface_version: InterfaceVersion::Smpp3_4,
        ..BindTransceiver::default()
    };
    Ok(bind.into())
}

/// Returns a `submit_sm` for each segment of a message. The segments share `reference`.
pub fn submit_pdus(
    sender: &str,
    recipient: &str,
    text: &str,
    reference: u8,
) -> Result<Vec<SubmitSm>, String> {
    let mut pdu = SubmitSm::default();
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
    let (alphabet, segments) = split(text);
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

/// Returns what to store for a `deliver_sm` or `data_sm`. An intermediate receipt has nothing.
pub fn delivery(pdu: &Pdu, provider: &SmsProvider, country: Option<&Country>) -> Option<Delivery> {
    let delivered = match pdu {
        Pdu::DeliverSm(it) => Delivered {
            source: (it.source_addr_ton, it.source_addr.as_str()),
            destination: (it.dest_addr_ton, it.destination_addr.as_str()),
            esm_class: it.esm_class.into(),
            data_coding: it.data_coding.into(),
            short_message: it.short_message(),
            tlvs: it.tlvs(),
        },
        Pdu::DataSm(it) => Delivered {
            source: (it.source_addr_ton, it.source_addr.as_str()),
            destination: (it.dest_addr_ton, it.destination_addr.as_str()),
            esm_class: it.esm_class.into(),
            data_coding: it.data_coding.into(),
            short_message: &[],
            tlvs: it.tlvs(),
        },
        _ => return None,
    };
    match delivered.esm_class & MESSAGE_TYPE_MASK {
        0 => Some(delivered.message(provider, country)),
        DELIVERY_RECEIPT => delivered.receipt(provider).map(Delivery::Receipt),
        _ => None,
    }
}

impl Delivered<'_> {
    fn values(&self) -> impl Iterator<Item = &TlvValue> {
        self.tlvs.iter().filter_map(Tlv::value)
    }

    fn user_data(&self) -> &[u8] {
        let payload = self.values().find_map(|value| match value {
            TlvValue::MessagePayload(payload) => Some(&payload.value[..]),
            _ => None,
        });
        payload.unwrap_or(self.short_message)
    }

    fn message(&self, provider: &SmsProvider, country: Option<&Country>) -> Delivery {
        let (mut header, mut body): (&[u8], &[u8]) = (&[], self.user_data());
        if self.esm_class & HAS_HEADER != 0
            && let Some((length, rest)) = body.split_first()
            && let Some(divided) = rest.split_at_checked(usize::from(*length))
        {
            (header, body) = divided;
        }
        let units = decode_text(self.data_coding, body);
        let message = SmsInbound {
            provider: Some(provider.clone()),
            provider_message_id: String::new(),
            from: normalise(self.source, country),
            to: normalise(self.destination, country),
            text: String::from_utf16_lossy(&units),
        };
        match concatenation(header).or_else(|| self.segmentation()) {
            Some((reference, total, number)) if total > 1 && (1..=total).contains(&number) => {
                Delivery::Part(message, InboundPart { reference, total, number, units })
            }
            _ => Delivery::Message(message),
        }
    }

    /// Returns the reference, the number of parts and the part's number from the SAR parameters.
    fn segmentation(&self) -> Option<(u16, u8, u8)> {
        let (mut reference, mut total, mut number) = (None, None, None);
        for value in self.values() {
            match value {
                TlvValue::SarMsgRefNum(value) => reference = Some(*value),
                TlvValue::SarTotalSegments(value) => total = Some(*value),
                TlvValue::SarSegmentSeqnum(value) => number = Some(*value),
                _ => {}
            }
        }
        Some((reference?, total?, number?))
    }

    /// Reads a final receipt from its parameters, or else from its text (appendix B).
    fn receipt(&self, provider: &SmsProvider) -> Option<SmsReceipt> {
        let text = String::from_utf8_lossy(self.user_data()).replace('\0', "").to_uppercase();
        // The last field quotes the message, which must not be mistaken for other fields.
        let fields = text.split(" TEXT:").next().unwrap_or_default();
        let field = |name: &str| fields.split(' ').find_map(|word| word.strip_prefix(name));
        let (mut id, mut state) = (field("ID:"), field("STAT:"));
        for value in self.values() {
            match value {
                TlvValue::ReceiptedMessageId(it) if !it.is_empty() => id = Some(it.as_str()),
                TlvValue::MessageState(it) => {
                    let index = usize::from(u8::from(*it)).checked_sub(1);
                    state = index.and_then(|index| STATES.get(index).copied()).or(state);
                }
                _ => {}
            }
        }
        let state = state.filter(|state| !["ENROUTE", "ACCEPTD", "UNKNOWN"].contains(state))?;
        let error = field("ERR:").map(|code| format!(" with error {code}")).unwrap_or_default();
        Some(SmsReceipt {
            provider: provider.name.clone(),
            provider_message_id: id?.to_owned(),
            is_delivered: state.starts_with("DELIV"),
            detail: format!("{state}{error}"),
            number: self.source.1.to_owned(),
        })
    }
}

/// Returns the reference, the number of parts and the part's number from a user data header.
fn concatenation(mut header: &[u8]) -> Option<(u16, u8, u8)> {
    while let [tag, length, rest @ ..] = header {
        let (value, rest) = rest.split_at_checked(usize::from(*length))?;
        match (*tag, value) {
            (0x00, &[reference, total, number]) => return Some((reference.into(), total, number)),
            (0x08, &[high, low, total, number]) => {
                return Some((u16::from_be_bytes([high, low]), total, number));
            }
            _ => header = rest,
        }
    }
    None
}

/// Decodes user data to UTF-16 according to `data_coding` (section 5.2.19).
fn decode_text(data_coding: u8, bytes: &[u8]) -> Vec<u16> {
    let text = match data_coding {
        // The higher values add a message class to UCS-2 (3GPP TS 23.038, section 4).
        0x08 | 0x18..=0x1b => {
            return bytes.as_chunks::<2>().0.iter().map(|pair| u16::from_be_bytes(*pair)).collect();
        }
        0x01..=0x04 => return bytes.iter().copied().map(u16::from).collect(),
        0x06 => encoding_rs::ISO_8859_5.decode_without_bom_handling(bytes).0.into_owned(),
        0x07 => encoding_rs::ISO_8859_8.decode_without_bom_handling(bytes).0.into_owned(),
        _ => decode_gsm(bytes),
    };
    text.encode_utf16().collect()
}

/// Returns an address in E.164 format if it has one.
fn normalise((ton, address): (Ton, &str), country: Option<&Country>) -> String {
    let typed = match (ton, country) {
        (Ton::International, _) => api_types::with_plus_sign(address),
        // A national number has no trunk prefix (3GPP TS 23.040, section 9.1.2.5).
        (Ton::National, Some(country)) if !address.starts_with(&country.national) => {
            country.to_e164(&format!("{}{address}", country.national))
        }
        _ => None,
    };
    typed.unwrap_or_else(|| api_types::sms::normalise_number(address, country))
}

#[cfg(test)]
mod tests {
    use rusmpp::pdus::DeliverSm;

    use super::*;

    fn deliver(esm_class: u8, data_coding: u8, user_data: &[u8]) -> Option<Delivery> {
        let pdu = DeliverSm::builder()
            .source_addr_ton(Ton::International)
            .source_addr("4915112340001".parse().expect("the address is short"))
            .esm_class(esm_class.into())
            .data_coding(data_coding.into())
            .short_message(OctetString::from_slice(user_data).expect("the text is short"))
            .build();
        let frame = encode(&Command::new(CommandStatus::EsmeRok, 1, pdu));
        delivery(&decode(frame.as_ref().into())?.pdu?, &SmsProvider::default(), None)
    }

    #[test]
    fn sender_is_read_by_its_type_of_number() {
        let (national, international) = ("0".to_owned(), vec!["00".to_owned()]);
        let germany = Country {
            code: 49,
            national,
            international,
            digits_min: 6,
            digits_max: 13,
            ..Country::default()
        };
        for sender in [
            (Ton::International, "4915130000131"),
            (Ton::National, "15130000131"),
            (Ton::National, "015130000131"),
            (Ton::Unknown, "015130000131"),
            (Ton::Unknown, "4915130000131"),
        ] {
            assert_eq!(normalise(sender, Some(&germany)), "+4915130000131", "{sender:?}");
        }
    }

    #[test]
    fn receipt_ignores_the_quoted_message_and_intermediate_states() {
        let text = b"id:00A3F sub:001 done date:2601010000 stat:UNDELIV err:011 Text: stat:DELIVRD";
        let Some(Delivery::Receipt(receipt)) = deliver(4, 0, text) else { panic!("no receipt") };
        assert_eq!((receipt.provider_message_id.as_str(), receipt.is_delivered), ("00A3F", false));
        assert_eq!(receipt.detail, "UNDELIV with error 011");
        assert_eq!(deliver(4, 0, b"id:1 stat:ENROUTE"), None);
        assert_eq!(deliver(4, 0, b"id:1 text: stat:DELIVRD"), None);
    }

    #[test]
    fn header_with_a_wide_reference_marks_a_part() {
        let data = [6, 0x08, 4, 1, 2, 3, 2, 0x04, 0x2f];
        let Some(Delivery::Part(message, part)) = deliver(0x40, 8, &data) else {
            panic!("no part")
        };
        assert_eq!(message.from, "+4915112340001");
        assert_eq!(part, InboundPart { reference: 258, total: 3, number: 2, units: vec![0x42f] });
    }

    #[test]
    fn truncated_header_or_pdu_is_tolerated() {
        for data in [&[][..], &[9, 0], &[2, 0, 9], &[5, 0, 3, 1, 2, 0]] {
            assert!(matches!(deliver(0x40, 0, data), Some(Delivery::Message(_))), "{data:?}");
        }
        let pdu = Command::new(CommandStatus::EsmeRok, 1, DeliverSm::default());
        let frame = encode(&pdu);
        for length in 0..frame.len() {
            assert_eq!(decode(frame[..length].into()).is_some(), length >= 12);
        }
    }
}

//! Interprets a `deliver_sm` or `data_sm` as a reply, a part of a reply or a delivery receipt.

use api_types::{
    sms::{Delivery, InboundPart, decode_gsm},
    v1::{Country, SmsInbound, SmsProvider, SmsReceipt, SmscAlphabet},
};
use rusmpp::values::Ton;

use crate::{
    HAS_HEADER, Incoming,
    deliver_sm::{Address, DeliverSm},
};

/// The bits of `esm_class` that give the message type (section 5.2.12).
const MESSAGE_TYPE_MASK: u8 = 0x3c;
const DELIVERY_RECEIPT: u8 = 0x04;
/// The `data_coding` of ISO 8859-1 (section 5.2.19).
const LATIN_1: u8 = 0x03;
/// The names that receipts use for the values of `message_state` from 1 (section 5.2.28).
const STATES: [&str; 8] =
    ["ENROUTE", "DELIVRD", "EXPIRED", "DELETED", "UNDELIV", "ACCEPTD", "UNKNOWN", "REJECTD"];

// The tags of optional parameters (section 5.3.2).
const RECEIPTED_MESSAGE_ID: u16 = 0x001e;
const SAR_MSG_REF_NUM: u16 = 0x020c;
const SAR_TOTAL_SEGMENTS: u16 = 0x020e;
const SAR_SEGMENT_SEQNUM: u16 = 0x020f;
const MESSAGE_PAYLOAD: u16 = 0x0424;
const MESSAGE_STATE: u16 = 0x0427;

/// The PDU ends before its user data.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MalformedPdu;

/// Returns what to store for a `deliver_sm` or `data_sm`. An intermediate receipt has nothing.
pub fn delivery(
    incoming: &Incoming,
    provider: &SmsProvider,
    country: Option<&Country>,
) -> Result<Option<Delivery>, MalformedPdu> {
    let pdu = DeliverSm::parse(incoming.id, &incoming.body).ok_or(MalformedPdu)?;
    Ok(match pdu.esm_class & MESSAGE_TYPE_MASK {
        0 => Some(pdu.message(provider, country)),
        DELIVERY_RECEIPT => pdu.receipt(provider).map(Delivery::Receipt),
        _ => None,
    })
}

impl DeliverSm<'_> {
    fn user_data(&self) -> &[u8] {
        self.parameter(MESSAGE_PAYLOAD).unwrap_or(self.short_message)
    }

    fn message(&self, provider: &SmsProvider, country: Option<&Country>) -> Delivery {
        let (mut header, mut body): (&[u8], &[u8]) = (&[], self.user_data());
        if self.esm_class & HAS_HEADER != 0
            && let Some((length, rest)) = body.split_first()
            && let Some(divided) = rest.split_at_checked(usize::from(*length))
        {
            (header, body) = divided;
        }
        let alphabet = provider.smpp.as_ref().map(|smpp| smpp.default_alphabet());
        let is_latin1 = self.data_coding == 0 && alphabet == Some(SmscAlphabet::Latin1);
        let units = decode_text(if is_latin1 { LATIN_1 } else { self.data_coding }, body);
        let message = SmsInbound {
            provider: Some(provider.clone()),
            from: normalise(&self.source, country),
            to: normalise(&self.destination, country),
            text: String::from_utf16_lossy(&units),
            ..SmsInbound::default()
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
        let reference = u16::from_be_bytes(self.fixed_parameter(SAR_MSG_REF_NUM)?);
        let [total] = self.fixed_parameter(SAR_TOTAL_SEGMENTS)?;
        let [number] = self.fixed_parameter(SAR_SEGMENT_SEQNUM)?;
        Some((reference, total, number))
    }

    /// Reads a final receipt from its parameters, or else from its text (appendix B).
    fn receipt(&self, provider: &SmsProvider) -> Option<SmsReceipt> {
        let without_nul = |bytes: &[u8]| String::from_utf8_lossy(bytes).replace('\0', "");
        let text = without_nul(self.user_data()).to_uppercase();
        // The last field quotes the message, which must not be mistaken for other fields.
        let fields = text.split(" TEXT:").next().unwrap_or_default();
        let field = |name: &str| fields.split(' ').find_map(|word| word.strip_prefix(name));

        let id = self.parameter(RECEIPTED_MESSAGE_ID).map(without_nul).filter(|id| !id.is_empty());
        let id = id.or_else(|| field("ID:").map(str::to_owned))?;
        let index = self.fixed_parameter(MESSAGE_STATE).and_then(|[state]| state.checked_sub(1));
        let state = index.and_then(|index| STATES.get(usize::from(index)).copied());
        let state = state.or_else(|| field("STAT:"))?;
        if ["ENROUTE", "ACCEPTD", "UNKNOWN"].contains(&state) {
            return None;
        }

        let error = field("ERR:").map(|code| format!(" with error {code}")).unwrap_or_default();
        Some(SmsReceipt {
            provider: provider.name.clone(),
            provider_message_id: id,
            is_delivered: state.starts_with("DELIV"),
            detail: format!("{state}{error}"),
            number: self.source.text.clone(),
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
fn normalise(Address { ton, text: address }: &Address, country: Option<&Country>) -> String {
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
    use rusmpp::{Command, CommandStatus, pdus::DeliverSm, types::OctetString};

    use super::*;
    use crate::{decode, encode};

    fn deliver(esm_class: u8, data_coding: u8, user_data: &[u8]) -> Option<Delivery> {
        let pdu = DeliverSm::builder()
            .source_addr_ton(Ton::International)
            .source_addr("4915112340001".parse().expect("the address is short"))
            .esm_class(esm_class.into())
            .data_coding(data_coding.into())
            .short_message(OctetString::from_slice(user_data).expect("the text is short"))
            .build();
        let frame = encode(&Command::new(CommandStatus::EsmeRok, 1, pdu));
        delivery(&decode(frame.as_ref().into())?, &SmsProvider::default(), None).ok()?
    }

    /// Reads a `deliver_sm` with a `service_type`, an `esm_class`, and the bytes from `sm_length` on.
    fn deliver_raw(service_type: &[u8], esm_class: u8, rest: &[u8]) -> Option<Delivery> {
        let header = [5_u32, 0, 1].map(u32::to_be_bytes);
        let addresses = b"\0\x01\x014915112340001\0\x01\x014930555000\0";
        let fields = [esm_class, 0, 0, 0, 0, 0, 0, 0, 0];
        let frame = [header.as_flattened(), service_type, addresses, &fields, rest].concat();
        let incoming = decode(frame.as_slice().into())?;
        delivery(&incoming, &SmsProvider::default(), None).expect("the PDU has its user data")
    }

    #[test]
    fn default_alphabet_decides_how_coding_0_is_read() {
        let text = OctetString::from_slice(b"a_b@c $5").expect("the text is short");
        let pdu = DeliverSm::builder().esm_class(0.into()).data_coding(0.into());
        let pdu = pdu.short_message(text).build();
        let frame = encode(&Command::new(CommandStatus::EsmeRok, 1, pdu));
        let incoming = decode(frame.as_ref().into()).expect("the frame is valid");
        for (alphabet, expected) in
            [(SmscAlphabet::Unspecified, "a§b¡c ¤5"), (SmscAlphabet::Latin1, "a_b@c $5")]
        {
            let mut provider = SmsProvider::default();
            provider.smpp.get_or_insert_default().set_default_alphabet(alphabet);
            let Ok(Some(Delivery::Message(message))) = delivery(&incoming, &provider, None) else {
                panic!("the message is lost")
            };
            assert_eq!(message.text, expected);
        }
    }

    #[test]
    fn reply_with_a_malformed_field_is_kept() {
        for (service_type, rest) in [
            (&b"LONG-SERVICE-TYPE"[..], &b"\x04STOP"[..]),
            (b"\xff", b"\x04STOP"),
            (b"", b"\x09STOP"),
            (b"", b"\x04STOP\x02"),
            (b"", b"\x04STOP\x02\x04\x00\x01\x07"),
            (b"", b"\x04STOP\x02\x0c\x00\x09\x07"),
            (b"", b"\x04STOP\x04\x24\x00\x00"),
            (b"", b"\x00\x02\x0c\x00\x01\x07\x04\x24\x00\x04STOP"),
            (b"", b"\x00\x04\x24\x00\x09STOP"),
        ] {
            let delivery = deliver_raw(service_type, 0, rest);
            let Some(Delivery::Message(message)) = delivery else { panic!("{rest:?} is lost") };
            assert_eq!((message.from.as_str(), message.text.as_str()), ("+4915112340001", "STOP"));
        }
    }

    #[test]
    fn receipt_with_a_malformed_field_is_kept() {
        for rest in [
            &b"\x00\x00\x1e\x00\x03A3\0\x04\x27\x00\x01\x02"[..],
            b"\x00\x00\x1e\x00\x02A3\x04\x27\x00\x01\x02",
            b"\x00\x04\x23\x00\x01\x03\x00\x1e\x00\x03A3\0\x04\x27\x00\x01\x02",
            b"\x12id:A3 stat:DELIVRD\x04\x27\x00\x00",
            b"\x12id:A3 stat:DELIVRD\x00\x1e\x00\x01\0",
        ] {
            let delivery = deliver_raw(b"", 4, rest);
            let Some(Delivery::Receipt(receipt)) = delivery else { panic!("{rest:?} is lost") };
            assert_eq!((receipt.provider_message_id.as_str(), receipt.is_delivered), ("A3", true));
        }
    }

    #[test]
    fn data_sm_with_sar_parameters_is_a_part() {
        let header = [0x103_u32, 0, 1].map(u32::to_be_bytes);
        let fields = b"\0\x01\x014915112340001\0\0\0\0\0\0\x01\x04\x24\x00\x01A";
        let sar = b"\x02\x0c\x00\x02\x01\x07\x02\x0e\x00\x01\x03\x02\x0f\x00\x01\x02";
        let frame = [header.as_flattened(), fields, sar].concat();
        let incoming = decode(frame.as_slice().into()).expect("the frame has a header");
        let delivery = delivery(&incoming, &SmsProvider::default(), None);
        let Ok(Some(Delivery::Part(_, part))) = delivery else { panic!("no part") };
        assert_eq!(part, InboundPart { reference: 263, total: 3, number: 2, units: vec![65] });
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
        for (ton, text) in [
            (Ton::International, "4915130000131"),
            (Ton::National, "15130000131"),
            (Ton::National, "015130000131"),
            (Ton::Unknown, "015130000131"),
            (Ton::Unknown, "4915130000131"),
        ] {
            let sender = Address { ton, text: text.to_owned() };
            assert_eq!(normalise(&sender, Some(&germany)), "+4915130000131", "{ton:?} {text}");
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
            let incoming = decode(frame[..length].into());
            let delivery = incoming.map(|it| delivery(&it, &SmsProvider::default(), None));
            assert_eq!(delivery, (length >= 12).then_some(Err(MalformedPdu)));
        }
    }
}

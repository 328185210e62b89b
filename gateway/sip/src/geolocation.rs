//! Sends a caller's location by value: a civic address (RFC 5139) in a PIDF-LO document (RFC 4119)
//! beside the SDP of an INVITE (RFC 6442).

use bytes::Bytes;

use crate::message_writer;
use crate::uri::is_unsafe_char;

/// No part can contain a line with this boundary, because the address has no line breaks.
const BOUNDARY: &str = "cordboard-location";

/// A postal address. Empty fields are left out.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct CivicAddress {
    /// The ISO 3166 code of the country.
    pub country: String,
    /// The state, province or region.
    pub state: String,
    /// The city or town.
    pub city: String,
    /// The street.
    pub street: String,
    /// The house number.
    pub house_number: String,
    /// Directions within the building.
    pub room: String,
    /// The floor.
    pub floor: String,
    /// The postal code.
    pub postal_code: String,
}

/// Finishes an INVITE with the Geolocation headers and a body of two parts. `token` makes the
/// location's Content-ID unique.
pub(crate) fn finish_invite(
    mut out: Vec<u8>,
    sdp: &[u8],
    address: &CivicAddress,
    token: &str,
) -> Bytes {
    let id = format!("{token}@cordboard.invalid");
    message_writer::field(&mut out, "Geolocation", &format!("<cid:{id}>"));
    message_writer::field(&mut out, "Geolocation-Routing", "yes");

    let location = format!(
        "\r\n--{BOUNDARY}\r\nContent-Type: application/pidf+xml\r\nContent-ID: <{id}>\r\n\
         Content-Disposition: by-reference;handling=optional\r\n\r\n{}\r\n--{BOUNDARY}--\r\n",
        pidf(address)
    );
    let first = format!("--{BOUNDARY}\r\nContent-Type: application/sdp\r\n\r\n");
    let body = [first.as_bytes(), sdp, location.as_bytes()].concat();
    message_writer::finish_body(out, &format!("multipart/mixed;boundary={BOUNDARY}"), &body)
}

fn pidf(address: &CivicAddress) -> String {
    // The schema prescribes this order.
    let elements = [
        ("country", &address.country),
        ("A1", &address.state),
        ("A3", &address.city),
        ("RD", &address.street),
        ("HNO", &address.house_number),
        ("LOC", &address.room),
        ("FLR", &address.floor),
        ("PC", &address.postal_code),
    ];
    let present = elements.into_iter().filter(|(_, text)| !text.is_empty());
    let civic: Vec<_> =
        present.map(|(name, text)| format!("<ca:{name}>{}</ca:{name}>", escape(text))).collect();
    format!(
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\
         <presence xmlns=\"urn:ietf:params:xml:ns:pidf\" \
         xmlns:gp=\"urn:ietf:params:xml:ns:pidf:geopriv10\" \
         xmlns:ca=\"urn:ietf:params:xml:ns:pidf:geopriv10:civicAddr\" \
         entity=\"pres:caller@cordboard.invalid\">\
         <tuple id=\"site\"><status><gp:geopriv>\
         <gp:location-info><ca:civicAddress>{}</ca:civicAddress></gp:location-info>\
         <gp:usage-rules/><gp:method>Manual</gp:method>\
         </gp:geopriv></status></tuple></presence>",
        civic.concat()
    )
}

fn escape(text: &str) -> String {
    let is_xml = |c: &char| !is_unsafe_char(*c) && !matches!(c, '\u{fffe}' | '\u{ffff}');
    let printable: String = text.chars().filter(is_xml).collect();
    printable.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}

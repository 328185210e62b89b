//! Finds the phrases that announce a kind of number, such as "security code".

use std::{collections::HashMap, ops::Range, sync::LazyLock};

use super::Token;
use crate::{language::WordList, tokenizer::Boundary};

/// A topic lasts for this many words.
pub(super) const TOPIC_WORDS: usize = 50;

/// The kind of number that a dialogue is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Topic {
    /// A card is mentioned.
    Card,
    /// A card's number is asked for or announced.
    CardNumber,
    /// A security code, a PIN or a one-time password.
    Secret,
    Expiry,
    Phone,
    Order,
    /// An address, a date of birth, an account or an identity document.
    Personal,
}

/// A phrase that announces a topic.
#[derive(Clone, Debug)]
pub(super) struct Cue {
    pub(super) topic: Topic,
    pub(super) tokens: Range<usize>,
}

/// What a phrase means.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Meaning {
    Topic(Topic),
    /// A code, which is a secret if the agent speaks of it and does not name a harmless kind.
    Code,
    /// A verb such as "expires", which is about a card only if one has been mentioned.
    Expires,
    /// Something other than a card that can expire.
    Expirable,
}

/// The phrases in the tokenizer's normal form, separated by commas.
const PHRASES: [(Meaning, &str); 10] = [
    (
        Meaning::Topic(Topic::Card),
        "card, visa, mastercard, amex, american express, maestro, karte, kreditkarte, карта, карты, \
         карту, картой, карте, tarjeta, carte, carta, cartão, kaart, creditcard",
    ),
    (
        Meaning::Topic(Topic::CardNumber),
        "card number, card numbers, card details, long number, long card, 16 digit, 16 digits, \
         sixteen digit, sixteen digits, 15 digit, fifteen digit, on the front, across the front, \
         across the middle, number on the card, number on your card, number on my card, \
         kartennummer, kreditkartennummer, номер карты, número de tarjeta, número de la tarjeta, \
         número de su tarjeta, numéro de carte, numéro de la carte, numéro de votre carte, \
         numero della carta, número do cartão, kaartnummer",
    ),
    (
        Meaning::Topic(Topic::Secret),
        "security code, security number, security digits, verification code, verification value, \
         verification number, cvv, cvv2, cvc, cvc2, cv2, ccv, csc, cid, c v v, c v c, cv v, \
         cbv, cbc, cbd, cbb, ccb, on the reverse, three numbers, 3 numbers, \
         on the back, from the back, back of the card, back of your card, signature strip, \
         three digit code, 3 digit code, three digits, 3 digits, four digit code, 4 digit code, pin, p i n, pi n, \
         passcode, pass code, password, one time code, access code, otp, sicherheitscode, \
         prüfziffer, prüfnummer, kartenprüfnummer, rückseite, geheimzahl, geheimnummer, tan, \
         код безопасности, защитный код, обратной стороне, обороте, три цифры, пин, пароль, \
         код из смс, código de seguridad, código de verificación, reverso, parte de atrás, nip, \
         clave, cryptogramme, code de sécurité, au dos, code secret, code confidentiel, \
         codice di sicurezza, código de segurança, senha, beveiligingscode, pincode",
    ),
    (Meaning::Code, "code"),
    (
        Meaning::Topic(Topic::Expiry),
        "expiry, expiration, exp, valid thru, good thru, good through, ablaufdatum, \
         gültigkeitsdatum, gültigkeit, срок действия, caducidad, vencimiento, expiración, \
         validité, scadenza, validade, vervaldatum",
    ),
    (
        Meaning::Expires,
        "expire, expires, expiring, valid until, valid till, valid to, valid through, good until, \
         good till, end date, run out, runs out, gültig, läuft, действует до, действительна до, \
         caduca, vence, expira, valable, scade",
    ),
    (
        Meaning::Expirable,
        "contract, plan, policy, warranty, guarantee, subscription, membership, trial, offer, \
         voucher, coupon, discount, passport, license, licence, lease, link, vertrag, gutschein, \
         договора, договор, contrato, póliza, oferta, contrat, abonnement, offre",
    ),
    (
        Meaning::Topic(Topic::Phone),
        "phone, telephone, mobile, cell, cellphone, landline, callback, call back, call me, call us, \
         call you, ring me, ring you, reach me, reach you, reach them, reach us, text me, \
         contact number, best number, extension, telefon, telefonnummer, handy, handynummer, \
         mobilnummer, rufnummer, rückruf, zurückrufen, erreichen, erreichbar, телефон, телефона, \
         перезвоните, перезвонить, teléfono, móvil, celular, llámeme, téléphone, portable, rappeler, \
         rappelez, joindre, telefono, cellulare, telefone, telefoonnummer",
    ),
    (
        Meaning::Topic(Topic::Order),
        "order, reference, tracking, invoice, ticket, booking, reservation, confirmation, \
         case number, claim, receipt, customer number, policy number, bestellnummer, bestellung, \
         auftragsnummer, rechnungsnummer, kundennummer, sendungsnummer, vorgangsnummer, заказ, \
         заказа, заявки, pedido, factura, referencia, reserva, commande, facture, référence, \
         dossier, ordine, bestelnummer",
    ),
    (
        Meaning::Topic(Topic::Personal),
        "address, street, road, avenue, apartment, zip, postcode, post code, postal code, birth, \
         birthday, born, account number, sort code, routing, iban, social, ssn, national insurance, \
         passport number, license number, licence number, adresse, postleitzahl, geburtsdatum, \
         geboren, kontonummer, адрес, индекс, рождения, паспорта, счета, dirección, código postal, \
         nacimiento, dni, número de cuenta, code postal, naissance, numéro de compte",
    ),
];

/// The words before "code" that name another kind than a secret.
const HARMLESS_CODES: WordList = WordList(
    "zip area country dialling dialing error fault status promo promotional discount voucher coupon \
     product item part bar qr tax reference booking order tracking",
);

/// An expiry date is not a card's if one of this many words on either side names something else.
const SUBJECT_DISTANCE: usize = 6;

/// The words of a phrase, and its meaning.
type Phrase = (Vec<&'static str>, Meaning);

/// The phrases by their first word, longest first.
static BY_FIRST_WORD: LazyLock<HashMap<&str, Vec<Phrase>>> = LazyLock::new(|| {
    let mut phrases: HashMap<&str, Vec<Phrase>> = HashMap::new();
    for (meaning, list) in PHRASES {
        for phrase in list.split(',') {
            let words: Vec<&str> = phrase.split_ascii_whitespace().collect();
            phrases.entry(words[0]).or_default().push((words, meaning));
        }
    }
    for candidates in phrases.values_mut() {
        candidates.sort_by_key(|(words, _)| usize::MAX - words.len());
    }
    phrases
});

/// Returns the cues in the order of their tokens.
pub(super) fn find(tokens: &[Token<'_>]) -> Vec<Cue> {
    let mut cues = Vec::new();
    let mut has_mentioned_card = false;
    let mut start = 0;
    while start < tokens.len() {
        let (length, meaning) = phrase_at(tokens, start).unzip();
        let topic = match meaning {
            Some(Meaning::Topic(Topic::Expiry) | Meaning::Expires)
                if names_something_else(tokens, start) =>
            {
                None
            }
            Some(Meaning::Expires) => has_mentioned_card.then_some(Topic::Expiry),
            Some(Meaning::Code) => {
                let is_harmless =
                    tokens[..start].last().is_some_and(|it| HARMLESS_CODES.contains(&it.text));
                (tokens[start].source.is_agent && !is_harmless).then_some(Topic::Secret)
            }
            Some(Meaning::Topic(topic)) => Some(topic),
            Some(Meaning::Expirable) | None => None,
        };

        let end = start + length.unwrap_or(1);
        has_mentioned_card |=
            matches!(topic, Some(Topic::Card | Topic::CardNumber | Topic::Secret))
                || tokens[start].text.starts_with(char::is_numeric)
                    && tokens[start].text.len() >= 4;
        cues.extend(topic.map(|topic| Cue { topic, tokens: start..end }));
        start = end;
    }
    cues
}

/// Returns the length and the meaning of the longest phrase that begins at a token.
fn phrase_at(tokens: &[Token<'_>], start: usize) -> Option<(usize, Meaning)> {
    let candidates = BY_FIRST_WORD.get(tokens[start].text.as_str())?;
    let matches = |words: &[&str]| {
        let said = tokens[start..].iter().take(words.len());
        said.map(|token| token.text.as_str()).eq(words.iter().copied())
    };
    candidates
        .iter()
        .find(|(words, _)| matches(words))
        .map(|(words, meaning)| (words.len(), *meaning))
}

/// Returns true if the sentence around a token names a contract or the like, and no card.
fn names_something_else(tokens: &[Token<'_>], index: usize) -> bool {
    let is_inside = |index: &usize| tokens[*index].boundary != Boundary::Sentence;
    let before = (1..=index).rev().take_while(is_inside).map(|index| index - 1);
    let after = (index + 1..tokens.len()).take_while(is_inside);
    let near = before.take(SUBJECT_DISTANCE).chain(after.take(SUBJECT_DISTANCE));
    let meanings: Vec<_> = near.filter_map(|index| Some(phrase_at(tokens, index)?.1)).collect();
    meanings.contains(&Meaning::Expirable) && !meanings.contains(&Meaning::Topic(Topic::Card))
}

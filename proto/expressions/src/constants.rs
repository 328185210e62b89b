//! Refuses a comparison with a constant that its other side can never have the form of.

use cel::common::ast::{CallExpr, Expr, LiteralValue, operators};

use crate::Error;

const CHANNELS: [&str; 4] = ["voice", "chat", "sms", "email"];
const SEARCHES: [&str; 5] = ["contains", "startsWith", "endsWith", "indexOf", "lastIndexOf"];

pub(crate) fn check_comparison(call: &CallExpr) -> Result<(), Error> {
    use operators::{EQUALS, GREATER, GREATER_EQUALS, IN, LESS, LESS_EQUALS, NOT_EQUALS};

    let comparisons = [EQUALS, NOT_EQUALS, LESS, LESS_EQUALS, GREATER, GREATER_EQUALS, IN];
    match call.args.as_slice() {
        [left, right] if comparisons.contains(&call.func_name.as_str()) => {
            check_constant(&left.expr, &right.expr)?;
            check_constant(&right.expr, &left.expr)
        }
        // Only the rules about case hold for the parts of a text too.
        [part] if SEARCHES.contains(&call.func_name.as_str()) => {
            match call.target.as_deref().map(|it| &it.expr) {
                Some(field @ Expr::Select(select)) if matches!(&*select.field, "from" | "to") => {
                    check_constant(field, &part.expr)
                }
                Some(converted @ Expr::Call(_)) => check_constant(converted, &part.expr),
                _ => Ok(()),
            }
        }
        _ => Ok(()),
    }
}

fn check_constant(field: &Expr, constant: &Expr) -> Result<(), Error> {
    let text = match constant {
        Expr::Literal(LiteralValue::String(text)) => text.inner(),
        Expr::List(list) => {
            return list.elements.iter().try_for_each(|it| match &it.expr {
                Expr::List(_) => Ok(()),
                item => check_constant(field, item),
            });
        }
        _ => return Ok(()),
    };
    let has_form = |form: &str| {
        let fits = |(it, wanted): (u8, u8)| {
            if wanted == b'0' { it.is_ascii_digit() } else { it == wanted }
        };
        text.len() == form.len() && text.bytes().zip(form.bytes()).all(fits)
    };

    let rule = match field {
        Expr::Ident(name) if name == "channel" && !CHANNELS.contains(&text) => {
            "channel is voice, chat, sms or email"
        }
        Expr::Call(call) => match call.func_name.as_str() {
            "lowerAscii" if text.contains(|it: char| it.is_ascii_uppercase()) => {
                "the result of lowerAscii() has no capitals, so write the text in lower case"
            }
            "upperAscii" if text.contains(|it: char| it.is_ascii_lowercase()) => {
                "the result of upperAscii() has no small letters, so write the text in upper case"
            }
            _ => return Ok(()),
        },
        Expr::Select(select) => {
            let Expr::Ident(parent) = &select.operand.expr else { return Ok(()) };
            match (parent.as_str(), select.field.as_str()) {
                ("message", "from" | "to") if text.contains(char::is_uppercase) => {
                    "a message's addresses have no capitals, so write the text in lower case"
                }
                ("now", "time") if !has_form("00:00") => {
                    "now.time is compared as text, so write a time like '09:00'"
                }
                ("now", "date") if !has_form("0000-00-00") => {
                    "now.date is compared as text, so write a date like '2031-01-09'"
                }
                _ => return Ok(()),
            }
        }
        _ => return Ok(()),
    };
    Err(Error::new(rule))
}

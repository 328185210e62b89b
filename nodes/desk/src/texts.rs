//! News as JSON. Colleagues are told the same at the same moment, so a text is made once for all of them. It is found by the whole
//! message that a node has sent for this page: nobody gets another's.

use std::{
    collections::HashMap,
    sync::{Mutex, PoisonError},
};

use bytes::Bytes;
use prost_reflect::MessageDescriptor;
use tokio_tungstenite::tungstenite::Utf8Bytes;

use crate::json;

/// Texts that are kept; beyond it all are forgotten.
const TEXTS_MAX: usize = 512;
/// Larger news are a whole centre, as one person sees it.
const NEWS_BYTES_MAX: usize = 8 << 10;

/// The latest texts, by their messages.
#[derive(Default)]
pub(crate) struct Texts(Mutex<HashMap<Box<[u8]>, Utf8Bytes>>);

impl Texts {
    /// None: it is no message of this kind.
    pub(crate) fn of(&self, kind: &MessageDescriptor, news: &Bytes) -> Option<Utf8Bytes> {
        let known = || self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(text) = known().get(&**news) {
            return Some(text.clone());
        }
        let text = Utf8Bytes::try_from(json::write(kind.clone(), news.clone()).ok()?).ok()?;
        if news.len() <= NEWS_BYTES_MAX {
            let mut known = known();
            if known.len() >= TEXTS_MAX {
                known.clear();
            }
            known.insert(news[..].into(), text.clone());
        }
        Some(text)
    }
}

#[cfg(test)]
mod tests {
    use prost::Message as _;
    use proto::v1::DeskNews;

    use super::*;

    #[test]
    fn the_same_news_are_one_text_and_few_are_kept() {
        let kind = json::Words::new().expect("ours").method("Desk", "WatchDesk").expect("a method").output();
        let texts = Texts::default();
        for at_ms in 0..2_000 {
            let news = DeskNews { at_ms, ..DeskNews::default() }.encode_to_vec().into();
            let [first, second] = [(); 2].map(|()| texts.of(&kind, &news).expect("a text"));
            assert!(first.contains(&format!("\"at_ms\":{at_ms},")), "{first}");
            assert_eq!(first.as_ptr(), second.as_ptr());
        }
        assert!(texts.0.lock().expect("whole").len() <= TEXTS_MAX);
    }
}

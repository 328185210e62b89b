//! Keeps the classifiers of recently used speech menus, and the embeddings of their phrases.
//!
//! A menu is identified by its phrases, so a changed menu is a new one. It is trained in the
//! background, and only its new phrases are fetched.

use std::{
    collections::HashMap,
    hash::{BuildHasher as _, RandomState},
    sync::Arc,
    time::Duration,
};

use proto::v1::SpeechGrammar;
use speech_text::{Embedding, IntentClassifier};
use tokio::{sync::watch, time::Instant};

/// The least recently used menus are dropped when all menus together have more phrases.
const PHRASES_MAX: usize = 20_000;
/// A menu whose training has failed is trained again after this time. Until then, no caller waits.
const RETRY_DELAY: Duration = Duration::from_secs(5);

/// The result of training a menu, or `None` while it is in progress.
pub(super) type Training = Option<Result<Arc<IntentClassifier>, (Instant, String)>>;

#[derive(Default)]
pub(super) struct MenuCache {
    hasher: RandomState,
    menus: HashMap<u64, CachedMenu>,
    pub(super) embeddings: HashMap<String, Embedding>,
}

/// A menu whose classifier is ready or is being trained.
#[derive(Clone)]
pub(crate) struct CachedMenu {
    pub(super) training: watch::Receiver<Training>,
    pub(super) started_at: Instant,
    used_at: Instant,
    phrases: usize,
}

impl MenuCache {
    /// Returns the grammar's menu. If it is new, the caller must train it and send the result.
    pub(super) fn menu(
        &mut self,
        grammar: &SpeechGrammar,
        phrases: usize,
    ) -> (CachedMenu, Option<watch::Sender<Training>>) {
        let intents: Vec<_> = grammar.intents.iter().map(|it| (&it.name, &it.phrases)).collect();
        let key = self.hasher.hash_one((&grammar.language, intents, &grammar.out_of_scope));
        let now = Instant::now();
        if let Some(menu) = self.menus.get_mut(&key).filter(|menu| !menu.is_due_for_retry(now)) {
            menu.used_at = now;
            return (menu.clone(), None);
        }

        self.menus.remove(&key);
        self.make_room(phrases);
        let (sender, training) = watch::channel(None);
        let menu = CachedMenu { training, started_at: now, used_at: now, phrases };
        self.menus.insert(key, menu.clone());
        (menu, Some(sender))
    }

    /// Forgets everything, because the service now runs another model.
    pub(super) fn clear(&mut self) {
        self.menus.clear();
        self.embeddings.clear();
    }

    fn make_room(&mut self, phrases: usize) {
        while self.menus.values().map(|menu| menu.phrases).sum::<usize>() + phrases > PHRASES_MAX {
            let oldest = self.menus.iter().min_by_key(|(_, menu)| menu.used_at);
            let Some(key) = oldest.map(|(key, _)| *key) else { break };
            self.menus.remove(&key);
        }
        self.make_room_for_embeddings(phrases);
    }

    /// Drops the embeddings that no menu uses, if further ones would exceed the limit.
    pub(super) fn make_room_for_embeddings(&mut self, count: usize) {
        if count > 0 && self.embeddings.len() + count > 2 * PHRASES_MAX {
            self.embeddings.retain(|_, embedding| Arc::strong_count(embedding) > 1);
        }
    }
}

impl CachedMenu {
    fn is_due_for_retry(&self, now: Instant) -> bool {
        matches!(&*self.training.borrow(), Some(Err((failed_at, _))) if now >= *failed_at + RETRY_DELAY)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn grammar(number: usize) -> SpeechGrammar {
        SpeechGrammar { out_of_scope: vec![number.to_string()], ..SpeechGrammar::default() }
    }

    #[tokio::test(start_paused = true)]
    async fn least_recently_used_menu_makes_room() {
        let mut cache = MenuCache::default();
        let mut trained = Vec::new();
        for number in [1, 2, 1, 3, 1, 2] {
            tokio::time::advance(Duration::from_millis(1)).await;
            trained.extend(cache.menu(&grammar(number), PHRASES_MAX / 2).1.map(|_| number));
        }
        assert_eq!(trained, [1, 2, 3, 2]);
    }

    #[tokio::test(start_paused = true)]
    async fn failed_training_is_repeated_after_a_delay() {
        let mut cache = MenuCache::default();
        let sender = cache.menu(&grammar(1), 1).1.expect("the menu is new");
        sender.send_replace(Some(Err((Instant::now(), "status 500".to_owned()))));
        assert!(cache.menu(&grammar(1), 1).1.is_none());
        tokio::time::advance(RETRY_DELAY).await;
        assert!(cache.menu(&grammar(1), 1).1.is_some());
    }
}

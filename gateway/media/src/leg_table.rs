//! Stores the call legs of one media thread and routes audio between them. A leg that receives
//! another leg's audio is called its subscriber. The table also schedules the legs that need a
//! generated frame every 20 ms.
//!
//! This module performs no I/O and is generic over the socket type.

use std::collections::HashMap;
use std::sync::Arc;

use crate::announcement_playback::AnnouncementPlayback;
use crate::media_interface::MediaLegId;
use crate::media_leg::MediaLeg;
use crate::mixer::{AudioOutputMode, LEGS_MAX, MixerSourceLeg};
use crate::prompt_store::EncodedPrompt;
use crate::timer_wheel::TimerWheel;
use crate::voice_bot::BotMediaPort;

/// The legs of one media thread and the audio routing between them.
#[derive(Debug)]
pub(crate) struct LegTable<L> {
    pub(crate) slots: Vec<LegTableEntry<L>>,
    /// The timer wheel that triggers a 20 ms frame for each leg that is playing a prompt, an
    /// announcement or mixed audio.
    pub(crate) wheel: TimerWheel,
    /// The legs that have just changed from mixing to relaying, and whose mixers must be flushed.
    pub(crate) unflushed: Vec<u32>,
    free: Vec<u32>,
    by_key: HashMap<MediaLegId, u32>,
}

/// The table entry for a leg. It exists while the leg is open or another leg subscribes to it.
#[derive(Debug)]
pub(crate) struct LegTableEntry<L> {
    pub(crate) open_leg: Option<LegWithSocket<L>>,
    /// The indices in the leg table of the other legs that receive this leg's audio.
    subscribers: Vec<u32>,
}

/// An open leg and its socket.
#[derive(Debug)]
pub(crate) struct LegWithSocket<L> {
    pub(crate) leg: MediaLeg,
    pub(crate) connection: L,
}

/// The error for a media command that was ignored because its call leg is not open, or that was
/// only partly applied because it exceeds a limit.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct MediaCommandIgnored;

impl<L> LegTable<L> {
    pub(crate) fn new() -> LegTable<L> {
        LegTable {
            slots: Vec::new(),
            wheel: TimerWheel::new(),
            unflushed: Vec::new(),
            free: Vec::new(),
            by_key: HashMap::new(),
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.by_key.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.by_key.is_empty()
    }

    pub(crate) fn get_mut(&mut self, index: u32) -> Option<&mut LegWithSocket<L>> {
        self.slots.get_mut(index as usize)?.open_leg.as_mut()
    }

    /// Returns the number of legs whose codec is not G.711 and whose audio must be encoded for them,
    /// because they hear a prompt, a mix or a leg with another codec.
    pub(crate) fn transcoded_legs(&self) -> usize {
        let codec_of = |leg: &MediaLeg| Some(leg.remote_party.as_ref()?.remote.codec);
        let source_codec = |key| {
            let entry = self.slots.get(*self.by_key.get(&key)? as usize)?;
            codec_of(&entry.open_leg.as_ref()?.leg)
        };
        let is_transcoded = |leg: &&MediaLeg| {
            let Some(codec) = codec_of(leg).filter(|codec| !codec.is_g711()) else { return false };
            match leg.sources.mode {
                AudioOutputMode::Silence => false,
                AudioOutputMode::Generated => true,
                AudioOutputMode::Relay(key) => source_codec(key).is_some_and(|it| it != codec),
            }
        };

        let legs = self.slots.iter().filter_map(|entry| Some(&entry.open_leg.as_ref()?.leg));
        legs.filter(is_transcoded).count()
    }

    /// Returns the table index of one of the legs that receive audio from the leg at `index`.
    /// `number` is the zero-based position in that list of receivers, and `None` marks the end of
    /// the list.
    pub(crate) fn subscriber(&self, index: u32, number: usize) -> Option<u32> {
        self.slots.get(index as usize)?.subscribers.get(number).copied()
    }

    /// Returns the slot index of a leg, allocating a slot if the leg has none.
    pub(crate) fn slot_of(&mut self, key: MediaLegId) -> u32 {
        *self.by_key.entry(key).or_insert_with(|| {
            self.free.pop().unwrap_or_else(|| {
                self.slots.push(LegTableEntry { open_leg: None, subscribers: Vec::new() });
                self.slots.len() as u32 - 1
            })
        })
    }

    /// Adds newly opened legs, or legs that moved here from another media thread together with
    /// their audio sources. `MediaPlane` guarantees that none of the keys is already open.
    pub(crate) fn add_legs(&mut self, open_legs: Vec<LegWithSocket<L>>) {
        let indices = open_legs.into_iter().map(|mut open_leg| {
            let index = self.slot_of(open_leg.leg.key);
            for source_leg in &mut open_leg.leg.sources.source_legs {
                source_leg.slot = self.subscribe(index, source_leg.key);
            }
            self.slots[index as usize].open_leg = Some(open_leg);
            index
        });
        // Connect the legs to their audio sources only after all of them are in the table, so that
        // bridged legs have no audio gap.
        for index in indices.collect::<Vec<u32>>() {
            self.refresh_sources(index);
            self.refresh_subscribers(index);
        }
    }

    /// Removes and returns all legs of a call, so that they can move to another thread.
    pub(crate) fn remove_call(&mut self, call: u64) -> Vec<LegWithSocket<L>> {
        let keys: Vec<MediaLegId> =
            self.by_key.keys().filter(|key| key.call == call).copied().collect();
        keys.into_iter()
            .filter_map(|key| self.take(key).ok())
            .map(|(_, open_leg)| open_leg)
            .collect()
    }

    /// Replaces a leg's audio sources with an optional looping prompt and at most [`LEGS_MAX`]
    /// other legs.
    pub(crate) fn set_sources(
        &mut self,
        key: MediaLegId,
        prompt: Option<Arc<EncodedPrompt>>,
        others: &[MediaLegId],
    ) -> Result<(), MediaCommandIgnored> {
        let (index, open_leg) = self.find_open_mut(key)?;
        open_leg.leg.sources.prompt_loop.play(prompt);
        let mut before = std::mem::take(&mut open_leg.leg.sources.source_legs);
        let source_legs = others.iter().take(LEGS_MAX).map(|leg| {
            match before.iter().position(|source_leg| source_leg.key == *leg) {
                Some(known) => before.swap_remove(known),
                None => MixerSourceLeg::new(*leg, self.subscribe(index, *leg)),
            }
        });
        let source_legs = source_legs.collect();
        before.iter().for_each(|source_leg| self.unsubscribe(index, source_leg));
        let mixer = &mut self.find_open_mut(key)?.1.leg.sources;
        mixer.source_legs = source_legs;
        before.into_iter().for_each(|source_leg| mixer.fade_out(source_leg));
        self.refresh_sources(index);
        if others.len() > LEGS_MAX { Err(MediaCommandIgnored) } else { Ok(()) }
    }

    /// Plays an announcement on a leg in place of its sources.
    pub(crate) fn announce(
        &mut self,
        key: MediaLegId,
        number: u32,
        announcement: Option<AnnouncementPlayback>,
        notify: bool,
    ) -> Result<(), MediaCommandIgnored> {
        self.update_leg(key, |leg| leg.announce(number, announcement, notify))
    }

    /// Plays an announcement that has no ID on a leg in place of its sources.
    pub(crate) fn play(
        &mut self,
        key: MediaLegId,
        announcement: Option<AnnouncementPlayback>,
    ) -> Result<(), MediaCommandIgnored> {
        self.update_leg(key, |leg| leg.play(announcement))
    }

    /// Makes a change to a leg that may start or stop its generated audio.
    pub(crate) fn update_leg(
        &mut self,
        key: MediaLegId,
        change: impl FnOnce(&mut MediaLeg),
    ) -> Result<(), MediaCommandIgnored> {
        let (index, open_leg) = self.find_open_mut(key)?;
        change(&mut open_leg.leg);
        self.update_schedule(index);
        Ok(())
    }

    /// Connects or disconnects a leg's voice bot.
    pub(crate) fn set_bot(
        &mut self,
        key: MediaLegId,
        bot: Option<Box<BotMediaPort>>,
    ) -> Result<(), MediaCommandIgnored> {
        let (index, open_leg) = self.find_open_mut(key)?;
        open_leg.leg.sources.bot = bot;
        self.refresh_sources(index);
        Ok(())
    }

    /// Adds the leg to the timer wheel if it needs a generated frame every 20 ms, and removes it
    /// otherwise. Call this when an announcement starts or ends.
    pub(crate) fn update_schedule(&mut self, index: u32) {
        match self.get_mut(index).is_some_and(|open_leg| open_leg.leg.needs_frames()) {
            true => self.wheel.add(index),
            false => self.wheel.remove(index),
        }
    }

    /// Removes a leg and returns its state.
    pub(crate) fn close(
        &mut self,
        key: MediaLegId,
    ) -> Result<LegWithSocket<L>, MediaCommandIgnored> {
        let (index, open_leg) = self.take(key)?;
        self.refresh_subscribers(index);
        Ok(open_leg)
    }

    fn take(&mut self, key: MediaLegId) -> Result<(u32, LegWithSocket<L>), MediaCommandIgnored> {
        let (index, _) = self.find_open_mut(key)?;
        let open_leg = self.slots[index as usize].open_leg.take().ok_or(MediaCommandIgnored)?;
        self.wheel.remove(index);
        open_leg
            .leg
            .sources
            .source_legs
            .iter()
            .for_each(|source_leg| self.unsubscribe(index, source_leg));
        self.free_if_unused(index, key);
        Ok((index, open_leg))
    }

    pub(crate) fn find_open_mut(
        &mut self,
        key: MediaLegId,
    ) -> Result<(u32, &mut LegWithSocket<L>), MediaCommandIgnored> {
        let index = *self.by_key.get(&key).ok_or(MediaCommandIgnored)?;
        Ok((index, self.get_mut(index).ok_or(MediaCommandIgnored)?))
    }

    /// Makes the leg in slot `index` receive the audio of leg `other`, which need not be open yet.
    /// Returns the slot index of `other`.
    fn subscribe(&mut self, index: u32, other: MediaLegId) -> u32 {
        let slot = self.slot_of(other);
        self.slots[slot as usize].subscribers.push(index);
        slot
    }

    /// Stops the leg in slot `index` from receiving the audio of `source_leg`.
    fn unsubscribe(&mut self, index: u32, source_leg: &MixerSourceLeg) {
        self.slots[source_leg.slot as usize].subscribers.retain(|subscriber| *subscriber != index);
        self.free_if_unused(source_leg.slot, source_leg.key);
    }

    /// Frees an entry of the leg table if its leg is closed and no other leg lists it as an audio
    /// source.
    fn free_if_unused(&mut self, index: u32, key: MediaLegId) {
        let slot = &self.slots[index as usize];
        if slot.open_leg.is_none() && slot.subscribers.is_empty() {
            self.by_key.remove(&key);
            self.free.push(index);
        }
    }

    fn refresh_subscribers(&mut self, index: u32) {
        let subscribers = self.slots[index as usize].subscribers.clone();
        subscribers.into_iter().for_each(|subscriber| self.refresh_sources(subscriber));
    }

    /// Decides again whether the leg at `index` gets relayed audio, mixed audio or silence, and
    /// starts or stops its 20 ms frame timer. Call this when one of the leg's audio sources is
    /// added, removed, opened or closed.
    fn refresh_sources(&mut self, index: u32) {
        let Some(open_leg) = self.get_mut(index) else { return };
        let mut source_legs = std::mem::take(&mut open_leg.leg.sources.source_legs);
        let mut source_added = false;
        for source_leg in &mut source_legs {
            let is_open = self.get_mut(source_leg.slot).is_some();
            source_added |= is_open && !source_leg.is_open;
            source_leg.is_open = is_open;
        }
        if let Some(open_leg) = self.get_mut(index) {
            open_leg.leg.sources.source_legs = source_legs;
            open_leg.leg.update_output_mode(source_added);
            if open_leg.leg.sources.needs_flush() {
                self.unflushed.push(index);
            }
        }
        self.update_schedule(index);
    }
}

#[cfg(test)]
mod tests;

//! Holds the counts of visits and work until the statistics interval ends and they are written.
//!
//! A visit counts in the interval of its arrival, and a wrap-up in that of its conversation. Either may
//! be earlier than the current one, so the counts are kept by interval, and by name, which outlasts a
//! deleted queue or agent.

use std::collections::BTreeMap;

use core_types::v1::{Channel, Counts, IntervalRecord, VisitCounts, WorkCounts};

use crate::snapshot_encoding::{Corrupt, Result, SnapshotValue};
use crate::tenant_limits::INTERVAL_MS;
use crate::{Name, Timestamp};

#[derive(Clone, Debug, Default)]
pub(crate) struct FigureStore {
    /// When the tenant reached cluster version 16.
    since: Timestamp,
    unwritten: BTreeMap<FigureKey, Figures>,
    day_began: Timestamp,
    /// Each queue's visits that began today and have ended.
    today: BTreeMap<Name, VisitCounts>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[repr(u32)]
pub(crate) enum Subject {
    Queue,
    Agent,
    Number,
    Region,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct FigureKey {
    subject: Subject,
    name: Name,
    from: Timestamp,
    channel: Channel,
    team: String,
}

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Figures {
    pub(crate) visits: VisitCounts,
    pub(crate) work: WorkCounts,
}

impl Subject {
    pub(crate) const ALL: [Self; 4] = [Self::Queue, Self::Agent, Self::Number, Self::Region];

    /// Returns the `subject` of its records.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Queue => "queue",
            Self::Agent => "agent",
            Self::Number => "number",
            Self::Region => "region",
        }
    }
}

impl FigureStore {
    /// Begins to count. `today` has each queue's figures of the day so far.
    pub(crate) fn begin(since: Timestamp, today: BTreeMap<Name, VisitCounts>) -> Self {
        Self { since, today, ..Self::default() }
    }

    pub(crate) fn since(&self) -> Timestamp {
        self.since
    }

    pub(crate) fn day_began(&self) -> Timestamp {
        self.day_began
    }

    pub(crate) fn begin_day(&mut self, midnight: Timestamp) {
        self.day_began = midnight;
        self.today.clear();
    }

    pub(crate) fn today(&self, queue: &str) -> VisitCounts {
        self.today.get(queue).copied().unwrap_or_default()
    }

    pub(crate) fn add_to_today(&mut self, queue: &Name, visits: &VisitCounts) {
        self.today.entry(queue.clone()).or_default().add(visits);
    }

    pub(crate) fn forget_today(&mut self, queue: &str) {
        self.today.remove(queue);
    }

    /// Returns the counts for the interval that contains `at`.
    pub(crate) fn entry(
        &mut self,
        subject: Subject,
        name: &Name,
        channel: Channel,
        team: &str,
        at: Timestamp,
    ) -> &mut Figures {
        let key = FigureKey::new(subject, name, channel, team, at);
        self.unwritten.entry(key).or_default()
    }

    /// Changes a queue's counts for the interval and the day in which a visit began.
    pub(crate) fn count_visit(
        &mut self,
        queue: &Name,
        channel: Channel,
        began_at: Timestamp,
        count: impl Fn(&mut VisitCounts),
    ) {
        count(&mut self.entry(Subject::Queue, queue, channel, "", began_at).visits);
        if began_at >= self.day_began {
            count(self.today.entry(queue.clone()).or_default());
        }
    }

    /// Returns a queue's visits that began in the interval that contains `at`, and have ended.
    pub(crate) fn visits_and_work(&self, queue: &Name, channel: Channel, at: Timestamp) -> Figures {
        let key = FigureKey::new(Subject::Queue, queue, channel, "", at);
        self.unwritten.get(&key).copied().unwrap_or_default()
    }

    /// Removes the counts that belong into one record.
    pub(crate) fn take(
        &mut self,
        (subject, name): (Subject, &Name),
        channel: Channel,
        team: &str,
        at: Timestamp,
    ) -> Figures {
        self.unwritten.remove(&FigureKey::new(subject, name, channel, team, at)).unwrap_or_default()
    }

    /// Removes all counts, and returns them as records.
    pub(crate) fn take_records(&mut self, now: Timestamp) -> Vec<IntervalRecord> {
        let all = std::mem::take(&mut self.unwritten);
        all.iter().map(|(key, figures)| key.record(*figures, now)).collect()
    }

    /// Returns the counts of a subject, or of one of its names, as records.
    pub(crate) fn records(
        &self,
        subject: Subject,
        name: Option<&str>,
        now: Timestamp,
    ) -> impl Iterator<Item = IntervalRecord> {
        let first =
            FigureKey::new(subject, &name.unwrap_or_default().into(), Channel::Voice, "", 0);
        let is_wanted = move |key: &FigureKey| {
            key.subject == subject && name.is_none_or(|name| *key.name == *name)
        };
        let rows = self.unwritten.range(first..).take_while(move |(key, _)| is_wanted(key));
        rows.map(move |(key, figures)| key.record(*figures, now))
    }
}

impl FigureKey {
    fn new(subject: Subject, name: &Name, channel: Channel, team: &str, at: Timestamp) -> Self {
        let from = at - at % INTERVAL_MS;
        Self { subject, name: name.clone(), from, channel, team: team.to_owned() }
    }

    fn record(&self, figures: Figures, now: Timestamp) -> IntervalRecord {
        IntervalRecord {
            subject: self.subject.name().to_owned(),
            name: self.name.to_string(),
            from_ms: self.from,
            until_ms: now.clamp(self.from, self.from + INTERVAL_MS),
            counts: Some(figures.added_to(Counts::default())),
            team: self.team.clone(),
            channel: self.channel.into(),
            late: true,
            ..IntervalRecord::default()
        }
    }
}

impl Figures {
    /// Completes the released counters of the same period.
    pub(crate) fn added_to(self, counts: Counts) -> Counts {
        Counts { visits: Some(Box::new(self.visits)), work: Some(Box::new(self.work)), ..counts }
    }
}

message! {
    SavedFigureStore {
        since: uint64 = 1 as time,
        unwritten: repeated message<SavedFigures> = 2,
        day_began: uint64 = 3 as time,
        today: repeated message<SavedFigures> = 4,
    }

    SavedFigures {
        subject: uint32 = 1,
        name: string = 2,
        from: uint64 = 3 as time,
        channel: int32 = 4,
        team: string = 5,
        visits: required message<VisitCounts> = 6,
        work: required message<WorkCounts> = 7,
    }
}

stored_enum! {
    Subject { Queue, Agent, Number, Region } else "invalid statistics subject"
}

impl SnapshotValue<Option<SavedFigureStore>> for FigureStore {
    fn save(&self) -> Option<SavedFigureStore> {
        let unwritten = self.unwritten.iter().map(|(key, figures)| SavedFigures {
            subject: key.subject.save(),
            name: key.name.save(),
            from: key.from,
            channel: key.channel.into(),
            team: key.team.clone(),
            visits: figures.visits,
            work: figures.work,
        });
        let today = self.today.iter().map(|(name, visits)| SavedFigures {
            name: name.save(),
            visits: *visits,
            ..SavedFigures::default()
        });
        let Self { since, day_began, .. } = *self;
        let saved = SavedFigureStore {
            since,
            unwritten: unwritten.collect(),
            day_began,
            today: today.collect(),
        };
        Some(saved).filter(|saved| *saved != SavedFigureStore::default())
    }

    fn restore(saved: Option<SavedFigureStore>) -> Result<Self> {
        let SavedFigureStore { since, unwritten, day_began, today } = saved.unwrap_or_default();
        let today = today.into_iter().map(|row| (row.name.into(), row.visits)).collect();
        let mut store = Self { since, day_began, today, ..Self::default() };

        // A repair of log time can move two rows into one interval.
        for row in unwritten {
            let channel = Channel::try_from(row.channel).map_err(|_| Corrupt("invalid channel"))?;
            let subject = Subject::restore(row.subject)?;
            let figures = store.entry(subject, &row.name.into(), channel, &row.team, row.from);
            figures.visits.add(&row.visits);
            figures.work.add(&row.work);
        }
        Ok(store)
    }
}

//! The `stored!` macro, which declares how a type is saved in snapshots, and the conversions that
//! it uses.

use std::collections::VecDeque;
use std::sync::Arc;

use core_types::v1::hear_audio::VoiceBotStream;
use core_types::v1::{
    CallPart, CallSegment, CallVariable, Campaign, DispositionRecord, LegRecordingControl, Mailbox,
    Question, RecordingRecord, RecordingSpan, RequiredSkill, StepRecord, SurveyAnswer, Visit,
    WaitAccuracy, Work,
};

use crate::Name;
use crate::slab_table::{AgentKey, CallKey, GatewayKey, QueueKey, SlabKey};

/// A value that snapshots contain as the protobuf type `S`.
pub(crate) trait SnapshotValue<S>: Sized {
    fn save(&self) -> S;
    fn restore(saved: S) -> Result<Self>;
}

/// Declares the protobuf message of a struct and implements [`SnapshotValue`] for the struct.
///
/// ```text
/// stored! {
///     QueueMembership as SavedMembership {
///         queue: uint32 = 1,
///     }
///     save(row) {
///         tier: uint32 = 2 => row.tier.into(),
///     }
///     restore(saved) {
///         tier: saved.tier.clamp(1, 9) as u8,
///         order: 0,
///     }
/// }
/// ```
///
/// The first block lists the plain fields in the syntax of `message!`. They have the same name in
/// the struct and the message, and [`SnapshotValue`] converts them. The other two blocks are
/// optional: `save` declares and computes the remaining fields of the message, and `restore`
/// computes the remaining fields of the struct. A struct field that is not listed is a compile
/// error.
///
/// `in_place` is for a struct that is restored step by step. Instead of [`SnapshotValue`], it gives
/// the message `From<&Struct>` and `restore_plain_fields`, and it cannot detect an unlisted field.
/// `in_place Struct.inner` takes the plain fields from the field `inner`.
macro_rules! stored {
    (
        in_place $row_type:ident.$inner:ident as $message:ident {$(
            $(#[$doc:meta])* $field:ident: $($kind:ident)+ $(<$type:ty>)? = $tag:tt $(as $time:ident)?,
        )*}
        save($row:ident) {$(
            $extra:ident: $($extra_kind:ident)+ $(<$extra_type:ty>)? = $extra_tag:tt => $save:expr,
        )*}
    ) => {
        message! {
            $message {
                $($(#[$doc])* $field: $($kind)+ $(<$type>)? = $tag $(as $time)?,)*
                $($extra: $($extra_kind)+ $(<$extra_type>)? = $extra_tag,)*
            }
        }

        impl From<&$row_type> for $message {
            fn from($row: &$row_type) -> Self {
                Self { $($field: SnapshotValue::save(&$row.$inner.$field),)* $($extra: $save,)* }
            }
        }

        impl $message {
            fn restore_plain_fields(&mut self, row: &mut $row_type) -> Result<()> {
                $(row.$inner.$field = SnapshotValue::restore(std::mem::take(&mut self.$field))?;)*
                Ok(())
            }
        }
    };
    ($row_type:ident as $message:ident $plain:tt) => {
        stored! { $row_type as $message $plain save(row) {} restore(saved) {} }
    };
    (
        $row_type:ident as $message:ident {$(
            $(#[$doc:meta])* $field:ident: $($kind:ident)+ $(<$type:ty>)? = $tag:tt $(as $time:ident)?,
        )*}
        save($row:ident) {$(
            $(#[$extra_doc:meta])*
            $extra:ident: $($extra_kind:ident)+ $(<$extra_type:ty>)? $(($oneof:ident) in $tags:tt)?
            $(= $extra_tag:tt $(as $extra_time:ident)?)? => $save:expr,
        )*}
        restore($saved:ident) {$(
            $computed:ident: $restore:expr,
        )*}
    ) => {
        message! {
            $message {
                $($(#[$doc])* $field: $($kind)+ $(<$type>)? = $tag $(as $time)?,)*
                $(
                    $(#[$extra_doc])*
                    $extra: $($extra_kind)+ $(<$extra_type>)? $(($oneof) in $tags)?
                    $(= $extra_tag $(as $extra_time)?)?,
                )*
            }
        }

        impl SnapshotValue<$message> for $row_type {
            fn save(&self) -> $message {
                let $row = self;
                $message { $($field: SnapshotValue::save(&$row.$field),)* $($extra: $save,)* }
            }

            fn restore(#[allow(unused_mut)] mut $saved: $message) -> Result<Self> {
                // Evaluate the expressions of the `restore` block first, so that they can borrow
                // the saved message's fields before those are moved.
                Ok(Self { $($computed: $restore,)* $($field: SnapshotValue::restore($saved.$field)?,)* })
            }
        }
    };
}

/// Declares protobuf messages. Fields are encoded in tag order, and take one of these forms:
///
/// ```text
/// since: uint64 = 1 as time,
/// path: optional string = 2,
/// legs: repeated message<SavedLeg> = 3,
/// state: oneof(SavedCallState) in "4, 5",
/// ```
///
/// A `required message` is always written, and has its default value if a snapshot lacks it.
/// `as time` marks a point in log time, which a repair of that time moves.
macro_rules! message {
    ($($(#[$message_doc:meta])* $message:ident {$(
        $(#[$doc:meta])*
        $field:ident: $($kind:ident)+ $(<$type:ty>)? $(($oneof:ident) in $tags:tt)?
        $(= $tag:tt $(as $time:ident)?)?,
    )*})*) => {$(
        $(#[$message_doc])*
        #[derive(Clone, PartialEq, prost::Message)]
        pub(crate) struct $message {$(
            $(#[$doc])*
            #[prost($($kind),+ $(($oneof), tags = $tags)? $(, tag = $tag)?)]
            pub(crate) $field: rust_type!($($kind)+ $($type)? $($oneof)?),
        )*}

        impl $crate::time_shift::ShiftTimes for $message {
            fn shift_times(&mut self, shift: $crate::time_shift::TimeShift) {$(
                $crate::time_shift::ShiftTimes::shift_times(&mut self.$field, shift);
                $($(shift.$time(&mut self.$field);)?)?
            )*}
        }
    )*};
}

/// Expands to the Rust type that prost uses for a protobuf type.
macro_rules! rust_type {
    (optional $($inner:tt)+) => { Option<rust_type!($($inner)+)> };
    (repeated $($inner:tt)+) => { Vec<rust_type!($($inner)+)> };
    (required message $type:ty) => { $type };
    (message $type:ty) => { $type };
    (oneof $type:ty) => { Option<$type> };
    (string) => { String };
    (bytes) => { Vec<u8> };
    (bool) => { bool };
    (uint32) => { u32 };
    (uint64) => { u64 };
    (fixed64) => { u64 };
    (int32) => { i32 };
    (sint32) => { i32 };
    (sint64) => { i64 };
}

/// Implements snapshot storage for an enum as its discriminant. An unknown number makes the restore
/// fail with the message `$check`, and a variant that is not listed is a compile error.
macro_rules! stored_enum {
    ($enum:ident { $($variant:ident),+ $(,)? } else $check:literal) => {
        impl SnapshotValue<u32> for $enum {
            fn save(&self) -> u32 {
                match self {
                    $(Self::$variant)|+ => *self as u32,
                }
            }

            fn restore(saved: u32) -> Result<Self> {
                let mut variants = [$(Self::$variant),+].into_iter();
                variants.find(|variant| *variant as u32 == saved).ok_or(Corrupt($check))
            }
        }
    };
}

/// Implements [`SnapshotValue`] for types whose conversions cannot fail.
macro_rules! conversions {
    ($($($type:ty),+ => $saved:ty: $save:expr, $restore:expr;)*) => {$($(
        impl SnapshotValue<$saved> for $type {
            fn save(&self) -> $saved {
                let save: fn(&Self) -> $saved = $save;
                save(self)
            }

            fn restore(saved: $saved) -> Result<Self> {
                let restore: fn($saved) -> Self = $restore;
                Ok(restore(saved))
            }
        }
    )+)*};
}

conversions! {
    bool, u32, u64, i32, String => Self: Clone::clone, |saved| saved;
    Mailbox, Question, VoiceBotStream, RequiredSkill, StepRecord, SurveyAnswer => Self:
        Clone::clone, |saved| saved;
    Campaign, CallVariable, RecordingRecord, RecordingSpan => Self: Clone::clone, |saved| saved;
    CallPart, CallSegment, DispositionRecord, LegRecordingControl => Self: Clone::clone, |saved| saved;
    Visit, Work, WaitAccuracy, crate::LegMediaQuality => Self: Clone::clone, |saved| saved;
    core_types::v1::TextFlowState => Self: Clone::clone, |saved| saved;
    u8, u16 => u32: |number| u32::from(*number), |saved| saved as Self;
    AgentKey, CallKey, GatewayKey, QueueKey => u32: |key| key.slot(), SlabKey::from_slot;
    Name => String: |name| String::from(&**name), Into::into;
    Box<[u8]>, Arc<[u8]> => Vec<u8>: |bytes| bytes.to_vec(), Into::into;
}

impl<S, T: SnapshotValue<S>> SnapshotValue<S> for Box<T> {
    fn save(&self) -> S {
        T::save(self)
    }

    fn restore(saved: S) -> Result<Self> {
        T::restore(saved).map(Box::new)
    }
}

impl<S, T: SnapshotValue<S>> SnapshotValue<Option<S>> for Option<T> {
    fn save(&self) -> Option<S> {
        self.as_ref().map(T::save)
    }

    fn restore(saved: Option<S>) -> Result<Self> {
        saved.map(T::restore).transpose()
    }
}

impl<S, T: SnapshotValue<S>> SnapshotValue<Vec<S>> for Vec<T> {
    fn save(&self) -> Vec<S> {
        self.iter().map(T::save).collect()
    }

    fn restore(saved: Vec<S>) -> Result<Self> {
        saved.into_iter().map(T::restore).collect()
    }
}

impl<S, T: SnapshotValue<S>> SnapshotValue<Vec<S>> for VecDeque<T> {
    fn save(&self) -> Vec<S> {
        self.iter().map(T::save).collect()
    }

    fn restore(saved: Vec<S>) -> Result<Self> {
        saved.into_iter().map(T::restore).collect()
    }
}

/// The reason why a snapshot cannot be restored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TenantRestoreError {
    /// The bytes are not a valid snapshot message.
    Decode(String),
    /// The snapshot's data is inconsistent. The text names the failed check.
    Corrupt(&'static str),
}

impl std::fmt::Display for TenantRestoreError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            TenantRestoreError::Decode(detail) => write!(f, "cannot decode the snapshot: {detail}"),
            TenantRestoreError::Corrupt(row) => {
                write!(f, "the snapshot is corrupt (failed check: {row})")
            }
        }
    }
}

impl std::error::Error for TenantRestoreError {}

pub(crate) type Result<T, E = TenantRestoreError> = std::result::Result<T, E>;

pub(crate) use TenantRestoreError::Corrupt;

//! The names of shared objects and of the keys to their slices (ADR 0110). Both are under `chunks`,
//! so a gateway needs no further permission to write them.

use std::{fmt, ops::Range};

use crate::{ChunkName, object_names::parse_id};

/// The number of consecutive shared objects that may have slices of one capture, which is an hour's
/// worth. It limits how many objects one call can keep from being deleted.
const OBJECTS_PER_CAPTURE_MAX: u64 = 2_400;
/// The number of objects in a folder. It limits what a worker lists beyond the end of a call.
const OBJECTS_PER_FOLDER: u64 = 1_200;

/// The name of a shared object: `chunks/TENANT/shared/GROUP-FOLDER/NUMBER`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SharedObjectName {
    /// The tenant's number.
    pub tenant: u32,
    /// The random ID of the upload group, which is a set of calls on one gateway.
    pub group: u64,
    /// The object's number within the group, from 0.
    pub number: u64,
}

/// The name of a capture's slice key: `chunks/TENANT/RECORDING/CAPTURE-GROUP-FIRST_OBJECT.key`. It is
/// in the folder of the recording's chunks, and says which shared objects may have its slices.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SliceKeyName {
    /// The recording's ID.
    pub recording: u64,
    /// The random ID of the capture.
    pub capture: u64,
    /// The first object that may have a slice of the capture.
    pub first_object: SharedObjectName,
}

impl SharedObjectName {
    /// Returns the folder that has all of a tenant's shared objects in its subfolders.
    pub fn tenant_prefix(tenant: u32) -> String {
        format!("{}/shared", ChunkName::tenant_prefix(tenant))
    }

    /// Returns the object's folder.
    pub fn folder(&self) -> String {
        let folder = self.number / OBJECTS_PER_FOLDER;
        format!("{}/{:016x}-{folder}", Self::tenant_prefix(self.tenant), self.group)
    }

    /// Parses a name relative to the root of the store. Returns `None` for any other object.
    pub fn parse(text: &str) -> Option<SharedObjectName> {
        let (tenant, rest) = text.strip_prefix("chunks/")?.split_once("/shared/")?;
        let name = SharedObjectName {
            tenant: tenant.parse().ok()?,
            group: parse_id(rest.split_once('-')?.0)?,
            number: rest.split_once('/')?.1.parse().ok()?,
        };
        (name.to_string() == text).then_some(name)
    }
}

impl fmt::Display for SharedObjectName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{:010}", self.folder(), self.number)
    }
}

impl SliceKeyName {
    /// Returns the numbers of the objects that may have slices of the capture.
    pub fn object_numbers(&self) -> Range<u64> {
        let first = self.first_object.number;
        first..first.saturating_add(OBJECTS_PER_CAPTURE_MAX)
    }

    /// Returns true if an object may have slices of the capture.
    pub fn covers(&self, object: &SharedObjectName) -> bool {
        (object.tenant, object.group) == (self.first_object.tenant, self.first_object.group)
            && self.object_numbers().contains(&object.number)
    }

    /// Returns the first of the capture's possible objects in each folder, up to the number `last`.
    pub fn first_object_of_each_folder(&self, last: u64) -> Vec<SharedObjectName> {
        let next_folder =
            |number: &u64| (number / OBJECTS_PER_FOLDER + 1).checked_mul(OBJECTS_PER_FOLDER);
        std::iter::successors(Some(self.first_object.number), next_folder)
            .map(|number| SharedObjectName { number, ..self.first_object })
            .take_while(|object| object.number <= last && self.covers(object))
            .collect()
    }

    /// Parses a name relative to the root of the store. Returns `None` for any other object.
    pub fn parse(text: &str) -> Option<SliceKeyName> {
        let (prefix, file) = text.strip_suffix(".key")?.rsplit_once('/')?;
        let (tenant, recording) = ChunkName::parse_recording_prefix(prefix)?;

        let mut parts = file.split('-');
        let capture = parse_id(parts.next()?)?;
        let group = parse_id(parts.next()?)?;
        let first_object = SharedObjectName { tenant, group, number: parts.next()?.parse().ok()? };

        let name = SliceKeyName { recording, capture, first_object };
        (name.to_string() == text).then_some(name)
    }
}

impl fmt::Display for SliceKeyName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let SharedObjectName { tenant, group, number } = self.first_object;
        let prefix = ChunkName::recording_prefix(tenant, self.recording);
        write!(f, "{prefix}/{:016x}-{group:016x}-{number}.key", self.capture)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(number: u64) -> SliceKeyName {
        let first_object = SharedObjectName { tenant: 3, group: 0xab, number };
        SliceKeyName { recording: 1, capture: 2, first_object }
    }

    #[test]
    fn names_are_stable_and_no_kind_is_taken_for_another() {
        let key = key(1_300);
        let (key_text, object_text) = (key.to_string(), key.first_object.to_string());
        assert_eq!(
            key_text,
            "chunks/3/0000000000000001/0000000000000002-00000000000000ab-1300.key"
        );
        assert_eq!(object_text, "chunks/3/shared/00000000000000ab-1/0000001300");
        assert_eq!(SliceKeyName::parse(&key_text), Some(key));
        assert_eq!(SharedObjectName::parse(&object_text), Some(key.first_object));

        assert_eq!((ChunkName::parse(&key_text), ChunkName::parse(&object_text)), (None, None));
        assert_eq!(ChunkName::parse_recording_prefix(&SharedObjectName::tenant_prefix(3)), None);
        assert_eq!(SharedObjectName::parse(&object_text.replace("-1/", "-2/")), None);
    }

    #[test]
    fn capture_is_sought_only_in_the_folders_that_it_can_reach() {
        let starts = |first, last| -> Vec<u64> {
            key(first).first_object_of_each_folder(last).iter().map(|it| it.number).collect()
        };
        assert_eq!(starts(1_100, 1_199), [1_100]);
        assert_eq!(starts(1_100, 1_200), [1_100, 1_200]);
        assert_eq!(starts(1_100, u64::MAX), [1_100, 1_200, 2_400]);
        assert_eq!(starts(u64::MAX - 1, u64::MAX), [u64::MAX - 1]);
    }
}

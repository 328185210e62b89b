//! Measures free disk space and decides when it is low.

use std::{io, path::Path};

use nix::sys::statvfs::statvfs;

/// The free space in bytes below which a disk counts as low, so that call detail records cannot
/// fill it.
const FREE_BYTES_MIN: u64 = 1 << 30;
/// A small disk counts as low on space only when less than `size / FREE_SPACE_DIVISOR` is free.
/// This threshold applies if it is below [`FREE_BYTES_MIN`].
const FREE_SPACE_DIVISOR: u64 = 10;

/// The size and free space of a file system.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DiskSpace {
    /// Total size in bytes.
    pub size: u64,
    /// Bytes available to this process.
    pub free: u64,
}

impl DiskSpace {
    /// Measures the file system that contains `path`.
    ///
    /// # Errors
    /// Fails if the path does not exist or cannot be queried.
    pub fn of(path: &Path) -> io::Result<Self> {
        let disk = statvfs(path)?;
        let bytes = |blocks: u64| blocks.saturating_mul(disk.fragment_size());
        Ok(Self { size: bytes(disk.blocks()), free: bytes(disk.blocks_available()) })
    }

    /// Returns whether free space is so low that the store of call detail records and events must
    /// stop growing.
    #[must_use]
    pub const fn is_low(self) -> bool {
        self.free < self.reserve()
    }

    /// Returns the number of bytes that can be written before free space is low.
    #[must_use]
    pub const fn spare(self) -> u64 {
        self.free.saturating_sub(self.reserve())
    }

    const fn reserve(self) -> u64 {
        let share = self.size / FREE_SPACE_DIVISOR;
        if share < FREE_BYTES_MIN { share } else { FREE_BYTES_MIN }
    }
}

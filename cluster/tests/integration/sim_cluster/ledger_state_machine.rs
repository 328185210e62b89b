//! The simulation's state machine: a list of command IDs, a hash of their order, and a set of
//! registers.

use std::hash::{DefaultHasher, Hasher};

use cluster::{SnapshotRestoreError, StateMachine};

use crate::linearizability::SequentialSpecification as _;
use crate::linearizability::cas_register::{
    CasRegisterOperation, CasRegisterResult, CasRegisterSpecification,
};

/// The number of command IDs that one `save_slice` call adds to a snapshot. It is small, so that a
/// snapshot takes many calls and other events occur between them.
const SLICE_IDS: usize = 150;

/// The number of registers that simulated clients read and write for the linearizability check.
pub(crate) const REGISTERS: usize = 8;

/// A state machine that records every command, so that a lost one is detected.
#[derive(Default, Clone)]
pub(crate) struct LedgerStateMachine {
    pub(crate) last_index: u64,
    pub(crate) ids: Vec<u64>,
    pub(crate) hash: u64,
    pub(crate) registers: [u64; REGISTERS],
    /// Enables an injected bug: a snapshot also includes entries that are applied while it is being
    /// saved.
    pub(crate) saves_too_much: bool,
    pub(crate) saving: Option<PartialLedgerSnapshot>,
}

/// A snapshot that is being saved in steps. It copies the command IDs gradually, which is safe
/// because new commands are only ever appended to the list.
#[derive(Clone)]
pub(crate) struct PartialLedgerSnapshot {
    last_index: u64,
    hash: u64,
    registers: [u64; REGISTERS],
    ids: usize,
    saved: Vec<u64>,
}

/// The result of applying a command: its ID and the hash of the resulting state.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct LedgerApplyResult {
    pub(crate) id: u64,
    pub(crate) hash: u64,
    /// The result of the command's register operation, if it has one.
    pub(crate) answer: Option<CasRegisterResult>,
}

/// Encodes a test command for the Raft log. `call` is an optional register index and the operation
/// to perform on that register. Commands with an operation are exactly `REGISTER_COMMAND_BYTES`
/// long, so that the decoder can recognize them.
pub(crate) fn command(
    id: u64,
    call: Option<(usize, CasRegisterOperation)>,
    padding: usize,
) -> Vec<u8> {
    let mut data = id.to_be_bytes().to_vec();
    match call {
        None => data.resize(8 + padding, 7),
        Some((register, call)) => {
            let values = match call {
                CasRegisterOperation::Read => [0, 0, 0],
                CasRegisterOperation::Write(value) => [1, value, 0],
                CasRegisterOperation::Swap(from, to) => [2, from, to],
            };
            data.extend(
                [register as u64].iter().chain(&values).flat_map(|word| word.to_be_bytes()),
            );
            data.resize(REGISTER_COMMAND_BYTES, 7);
        }
    }
    data
}

const REGISTER_COMMAND_BYTES: usize = 200;

fn register_call(data: &[u8]) -> Option<(usize, CasRegisterOperation)> {
    let data = data.get(8..40).filter(|_| data.len() == REGISTER_COMMAND_BYTES)?;
    let value = |at: usize| {
        u64::from_be_bytes(data[at * 8..at * 8 + 8].try_into().expect("the slice has eight bytes"))
    };
    let call = match value(1) {
        0 => CasRegisterOperation::Read,
        1 => CasRegisterOperation::Write(value(2)),
        _ => CasRegisterOperation::Swap(value(2), value(3)),
    };
    Some((value(0) as usize % REGISTERS, call))
}

impl StateMachine for LedgerStateMachine {
    type Output = LedgerApplyResult;

    fn apply(&mut self, index: u64, data: &[u8]) -> LedgerApplyResult {
        assert!(
            index > self.last_index,
            "index {index} is applied after index {}",
            self.last_index
        );
        let id = data
            .get(..8)
            .map_or(0, |id| u64::from_be_bytes(id.try_into().expect("the slice has eight bytes")));
        let mut hasher = DefaultHasher::new();
        hasher.write_u64(self.hash);
        hasher.write_u64(index);
        hasher.write(data);
        self.last_index = index;
        self.ids.push(id);
        self.hash = hasher.finish();
        let answer = register_call(data).map(|(register, call)| {
            let (value, answer) = CasRegisterSpecification.call(&self.registers[register], &call);
            self.registers[register] = value;
            answer
        });
        LedgerApplyResult { id, hash: self.hash, answer }
    }

    fn begin_save(&mut self) {
        let (last_index, hash, ids) = (self.last_index, self.hash, self.ids.len());
        self.saving = Some(PartialLedgerSnapshot {
            last_index,
            hash,
            registers: self.registers,
            ids,
            saved: Vec::new(),
        });
    }

    fn save_slice(&mut self) -> Option<Vec<u8>> {
        let saving = self.saving.as_mut().expect("a snapshot is in progress");
        if self.saves_too_much {
            (saving.last_index, saving.hash, saving.ids) =
                (self.last_index, self.hash, self.ids.len());
            saving.registers = self.registers;
        }
        let from = saving.saved.len();
        let to = saving.ids.min(from + SLICE_IDS);
        saving.saved.extend(&self.ids[from..to]);
        if to < saving.ids {
            return None;
        }
        let PartialLedgerSnapshot { last_index, hash, registers, saved, .. } =
            self.saving.take()?;
        Some(
            [last_index, hash]
                .iter()
                .chain(&registers)
                .chain(&saved)
                .flat_map(|value| value.to_be_bytes())
                .collect(),
        )
    }

    fn restore(&mut self, data: &[u8]) -> Result<(), SnapshotRestoreError> {
        let mut values = data.as_chunks::<8>().0.iter().map(|value| u64::from_be_bytes(*value));
        let missing = || SnapshotRestoreError("too short".into());
        self.last_index = values.next().ok_or_else(missing)?;
        self.hash = values.next().ok_or_else(missing)?;
        for register in &mut self.registers {
            *register = values.next().ok_or_else(missing)?;
        }
        self.ids = values.collect();
        self.saving = None;
        Ok(())
    }
}

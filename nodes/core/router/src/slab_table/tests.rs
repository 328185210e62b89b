//! Tests that a slab's rows can be read in batches, as they were at one moment, while the slab
//! keeps changing.

use super::*;
use crate::ItemKey;

type TestSlabTable = SlabTable<ItemKey, String>;

/// Reads the rest of the table's copy-on-write view, two slots at a time.
fn read_remaining(table: &mut TestSlabTable) -> Vec<(u32, String)> {
    let mut rows = Vec::new();
    while table.read_frozen(2, |slot, row| rows.push((slot, row.clone()))) {}
    rows
}

fn current_rows(table: &TestSlabTable) -> Vec<(u32, String)> {
    table.iter().map(|(key, row)| (key.slot(), row.clone())).collect()
}

fn table_of(names: &[&str]) -> TestSlabTable {
    let mut table = TestSlabTable::default();
    for name in names {
        table.insert((*name).into());
    }
    table
}

#[test]
fn freeze_does_not_see_later_writes() {
    let mut table = table_of(&["a", "b", "c", "d"]);
    table.remove(ItemKey::from_slot(1));
    table.begin_freeze();
    table[ItemKey::from_slot(0)].push('!');
    table.get_mut(ItemKey::from_slot(0)).expect("the row exists").push('!');
    assert_eq!(
        table.insert("late".into()).slot(),
        1,
        "the insert reuses the slot that was free at the freeze"
    );
    assert_eq!(table.insert("later".into()).slot(), 4, "the insert adds a new slot");
    table.remove(ItemKey::from_slot(2));
    assert_eq!(table.insert("instead of c".into()).slot(), 2);

    let frozen = [(0, "a".into()), (2, "c".into()), (3, "d".into())];
    assert_eq!(read_remaining(&mut table), frozen);
    assert_eq!(table[ItemKey::from_slot(0)], "a!!");
    assert_eq!(table.len(), 5);
    assert_eq!(table.get(ItemKey::from_slot(2)).map(String::as_str), Some("instead of c"));
}

#[test]
fn batch_respects_its_slot_limit() {
    let mut table = table_of(&["a", "b", "c", "d", "e"]);
    table.remove(ItemKey::from_slot(1));
    table.begin_freeze();
    let mut batches = Vec::new();
    loop {
        let mut batch = Vec::new();
        let more = table.read_frozen(2, |slot, _| batch.push(slot));
        batches.push(batch);
        if !more {
            break;
        }
    }
    assert_eq!(batches, [vec![0], vec![2, 3], vec![4]]);
}

#[test]
fn freeze_ends_when_read_or_replaced() {
    let mut table = table_of(&["a", "b"]);
    assert!(
        !table.read_frozen(9, |_, _| unreachable!("a table that is not frozen yields no rows"))
    );
    table.begin_freeze();
    assert_eq!(read_remaining(&mut table).len(), 2);
    assert!(table.freeze.is_none());
    assert_eq!(read_remaining(&mut table), []);
    table.begin_freeze();
    assert!(table.read_frozen(1, |_, _| {}));
    table[ItemKey::from_slot(1)] = "z".into();
    table.begin_freeze();
    assert_eq!(read_remaining(&mut table), [(0, "a".into()), (1, "z".into())]);
}

#[test]
fn frozen_empty_table_has_no_rows() {
    let mut table = TestSlabTable::default();
    table.begin_freeze();
    table.insert("late".into());
    assert_eq!(read_remaining(&mut table), []);
    assert!(table.freeze.is_none());
}

#[test]
fn rows_already_read_are_not_copied() {
    let mut table = table_of(&["a", "b", "c"]);
    table.begin_freeze();
    table.read_frozen(2, |_, _| {});
    table[ItemKey::from_slot(0)].push('!');
    table[ItemKey::from_slot(2)].push('!');
    table[ItemKey::from_slot(2)].push('!');
    table.insert("d".into());
    let copied: Vec<_> =
        table.freeze.as_ref().expect("a snapshot is in progress").originals.iter().collect();
    assert_eq!(copied, [(&2, &Some("c".into()))]);
}

#[test]
fn freeze_is_consistent_under_random_writes() {
    let mut rows_read = 0;
    for seed in 0..500 {
        let mut rng = fastrand::Rng::with_seed(seed);
        let mut table = TestSlabTable::default();
        // This reference table gets the same operations but is never frozen.
        let mut reference = TestSlabTable::default();
        for _ in 0..rng.usize(..150) {
            mutate_both(&mut rng, &mut table, &mut reference);
        }
        for _ in 0..3 {
            let expected = current_rows(&table);
            table.begin_freeze();
            let mut frozen = Vec::new();
            let is_abandoned = rng.u8(..10) == 0;
            loop {
                for _ in 0..rng.usize(..12) {
                    mutate_both(&mut rng, &mut table, &mut reference);
                }
                let more = table
                    .read_frozen(rng.usize(1..8), |slot, row| frozen.push((slot, row.clone())));
                if is_abandoned {
                    assert!(frozen.iter().eq(&expected[..frozen.len()]), "seed {seed}");
                    break;
                }
                if !more {
                    assert_eq!(frozen, expected, "seed {seed}");
                    rows_read += frozen.len();
                    break;
                }
            }
            assert!(is_abandoned || table.freeze.is_none());
            assert_eq!(current_rows(&table), current_rows(&reference), "seed {seed}");
            let slots = table.rows.len() as u32;
            let restored =
                TestSlabTable::from_rows(frozen, slots).expect("the slots are in ascending order");
            assert!(is_abandoned || current_rows(&restored) == expected, "seed {seed}");
        }
    }
    assert!(
        rows_read > 10_000,
        "only {rows_read} rows were read, which is too few for a meaningful test"
    );
}

/// Applies one random operation to both tables.
fn mutate_both(rng: &mut fastrand::Rng, table: &mut TestSlabTable, reference: &mut TestSlabTable) {
    let keys = table.keys();
    match rng.u8(..5) {
        0 if !keys.is_empty() => {
            let key = keys[rng.usize(..keys.len())];
            assert_eq!(table.remove(key), reference.remove(key));
        }
        1 if !keys.is_empty() => {
            let key = keys[rng.usize(..keys.len())];
            table[key].push('+');
            reference[key].push('+');
        }
        2 => {
            let key = ItemKey::from_slot(rng.u32(..40));
            table
                .get_mut(key)
                .into_iter()
                .chain(reference.get_mut(key))
                .for_each(|row| row.push('-'));
        }
        _ => {
            let name = format!("{:04x}", rng.u16(..));
            assert_eq!(table.insert(name.clone()).slot(), reference.insert(name).slot());
        }
    }
}

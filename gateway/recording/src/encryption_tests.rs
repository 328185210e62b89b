//! Tests keys, names, chunks and files together, as gateways and workers use them.

use api_types::v1::{RecordingChunk, RecordingGapCause, RecordingKey};
use ring::digest;

use crate::cipher::to_hex;
use crate::*;

type TestResult<T = ()> = Result<T, Box<dyn std::error::Error>>;

const TENANT: u32 = 7;
const RECORDING: u64 = 0xabc;
const NOW_MS: u64 = 1_800_000_000_000;

fn tenant() -> TestResult<(MasterKeys, RecordingKey, TenantKeys)> {
    let master = MasterKeys::new([MasterKey::generate()?])?;
    let key = master.create_tenant_key(TENANT, 1, NOW_MS)?;
    let keys = TenantKeys::new(&master, TENANT, std::slice::from_ref(&key));
    Ok((master, key, keys))
}

fn chunk() -> RecordingChunk {
    RecordingChunk { from_ms: NOW_MS, gateway: "gateway-one".into(), ..RecordingChunk::default() }
}

/// Encrypts a file in pieces of random sizes.
fn store(keys: &TenantKeys, plaintext: &[u8]) -> TestResult<(EncryptedFile, Vec<u8>)> {
    let name = FileName::generate(TENANT, RECORDING, NOW_MS)?;
    let (mut encryptor, mut object) =
        (FileEncryptor::new(&keys.newest_public_key()?, name)?, vec![]);
    let piece_bytes = fastrand::Rng::with_seed(plaintext.len() as u64).usize(1..100_000);
    plaintext.chunks(piece_bytes).for_each(|piece| encryptor.push(piece, &mut object));
    Ok((encryptor.finish(&mut object), object))
}

fn read(
    keys: &TenantKeys,
    file: &EncryptedFile,
    object: &[u8],
    (offset, length): (u64, u64),
) -> Result<Vec<u8>, EncryptionError> {
    let decryptor = FileDecryptor::new(keys, &file.name, &file.key, file.size_bytes)?;
    let range = decryptor.stored_range(offset, length);
    let [start, end] = [range.start, range.end].map(|at| object.len().min(at as usize));
    decryptor.decrypt(offset, length, &object[start..end])
}

#[test]
fn master_key_file_survives_editors() -> TestResult {
    let key = MasterKey::generate()?;
    let text = key.to_file_contents();
    let windows = format!("\u{feff}{}\r\n", text.replace('\n', " \r\n"));
    let files = [
        text.clone().into_bytes(),
        text.trim_end().replace('\n', "\r").into_bytes(),
        windows.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        windows.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        windows.into_bytes(),
    ];
    for file in files {
        assert_eq!(MasterKey::parse(&file)?.fingerprint(), key.fingerprint());
    }
    assert_ne!(MasterKey::generate()?.fingerprint(), key.fingerprint());
    let (hex, base64) = ("FF".repeat(32), "/".repeat(42) + "8=");
    assert_eq!(
        MasterKey::parse(hex.as_bytes())?.fingerprint(),
        MasterKey::parse(base64.as_bytes())?.fingerprint()
    );
    for bad in ["", "# comment", "my password", &hex[2..], &text.repeat(2)] {
        assert_eq!(MasterKey::parse(bad.as_bytes()).err(), Some(EncryptionError::InvalidMasterKey));
    }
    Ok(())
}

#[test]
fn debug_output_has_no_secrets() -> TestResult {
    let (master, _, keys) = tenant()?;
    let fingerprint = master.current().fingerprint();
    assert_eq!(
        format!("{master:?}"),
        format!("MasterKeys {{ current: MasterKey({fingerprint}), previous: [] }}")
    );
    assert_eq!(format!("{keys:?}"), "TenantKeys(tenant 7, versions [1])");
    let encryptor = ChunkEncryptor::new(&keys.newest_public_key()?, RECORDING)?;
    assert!(format!("{encryptor:?}").ends_with("cipher: Cipher }"));
    Ok(())
}

#[test]
fn both_keys_rotate_without_rewriting_the_audio() -> TestResult {
    let (old_master, first, keys) = tenant()?;
    let (mut file, object) = store(&keys, b"audio")?;
    let new_master = MasterKeys::new([MasterKey::generate()?])?;
    let error = new_master.rewrap_tenant_key(&first).expect_err("the old master key is missing");
    assert!(error.to_string().contains(&old_master.current().fingerprint()), "{error}");
    let both = MasterKeys::new([new_master.current().clone(), old_master.current().clone()])?;
    let versions = [both.rewrap_tenant_key(&first)?, both.create_tenant_key(TENANT, 2, NOW_MS)?];
    assert_eq!(both.rewrap_tenant_key(&versions[0])?, versions[0]);

    let newest_only = TenantKeys::new(&new_master, TENANT, &versions[1..]);
    assert_eq!(
        read(&newest_only, &file, &object, (0, 9)),
        Err(EncryptionError::UnknownTenantKey(1))
    );
    file.key =
        TenantKeys::new(&new_master, TENANT, &versions).rewrap_data_key(RECORDING, &file.key)?;
    assert_eq!(read(&newest_only, &file, &object, (0, 9))?, b"audio");
    Ok(())
}

#[test]
fn keys_are_bound_to_their_tenant_and_recording() -> TestResult {
    let (master, mut key, keys) = tenant()?;
    let (file, _) = store(&keys, b"audio")?;
    assert_eq!(
        keys.rewrap_data_key(RECORDING + 1, &file.key),
        Err(EncryptionError::DamagedDataKey)
    );
    for claimed_tenant in [TENANT, TENANT + 1] {
        key.public.get_or_insert_default().tenant = claimed_tenant;
        let other = TenantKeys::new(&master, TENANT + 1, std::slice::from_ref(&key));
        assert_eq!(other.newest_public_key(), Err(EncryptionError::DamagedTenantKey(1)));
    }
    Ok(())
}

#[test]
fn changed_moved_and_swapped_chunks_are_detected() -> TestResult {
    let (master, _, keys) = tenant()?;
    let mut encryptor = ChunkEncryptor::new(&keys.newest_public_key()?, RECORDING)?;
    let ((name, object), (next_name, next)) =
        (encryptor.encrypt(&chunk())?, encryptor.encrypt(&chunk())?);
    assert!(!object.windows(7).any(|bytes| bytes == b"gateway") && object != next);
    let mut decryptor = ChunkDecryptor::new(&keys);
    for moved in [
        next_name,
        ChunkName { tenant: 8, ..name },
        ChunkName { recording: 1, ..name },
        ChunkName { from_ms: 1, ..name },
        ChunkName { capture: 1, ..name },
    ] {
        assert_eq!(decryptor.decrypt(&name, &object)?, chunk());
        let error = EncryptionError::DamagedObject(moved.to_string());
        assert_eq!(decryptor.decrypt(&moved, &object), Err(error));
    }
    for index in 0..object.len() {
        let mut changed = object.clone();
        changed[index] ^= 1 << (index % 8);
        assert!(decryptor.decrypt(&name, &changed).is_err(), "byte {index}");
        assert!(decryptor.decrypt(&name, &object[..index]).is_err(), "length {index}");
    }
    assert_eq!(decryptor.decrypt(&next_name, &next)?, chunk());
    let keyless =
        ChunkDecryptor::new(&TenantKeys::new(&master, TENANT, &[])).decrypt(&name, &object);
    assert_eq!(keyless.map_err(|error| error.gap_cause()), Err(RecordingGapCause::NoKey));
    let huge = RecordingChunk { gateway: "x".repeat(CHUNK_BYTES_MAX), ..chunk() };
    assert_eq!(encryptor.encrypt(&huge), Err(EncryptionError::TooLarge));
    Ok(())
}

#[test]
fn any_range_of_a_file_can_be_read() -> TestResult {
    let ((_, _, keys), mut rng) = (tenant()?, fastrand::Rng::with_seed(1));
    for size in [0, 1, SEGMENT_BYTES - 1, SEGMENT_BYTES, SEGMENT_BYTES + 1, 3 * SEGMENT_BYTES] {
        let mut plaintext = vec![0; size];
        rng.fill(&mut plaintext);
        let (file, object) = store(&keys, &plaintext)?;
        assert_eq!(file.size_bytes, size as u64);
        assert_eq!(file.sha256, to_hex(digest::digest(&digest::SHA256, &plaintext).as_ref()));
        assert_eq!(read(&keys, &file, &object, (0, u64::MAX))?, plaintext);
        assert!(read(&keys, &file, &object, (u64::MAX, u64::MAX))?.is_empty());
        for _ in 0..10 {
            let (offset, length) = (rng.usize(..size + 2), rng.usize(..2 * SEGMENT_BYTES));
            let expected = &plaintext[offset.min(size)..(offset + length).min(size)];
            assert_eq!(read(&keys, &file, &object, (offset as u64, length as u64))?, expected);
        }
    }
    Ok(())
}

#[test]
fn damage_to_a_file_is_detected_and_spares_the_other_segments() -> TestResult {
    let (_, _, keys) = tenant()?;
    let (file, object) = store(&keys, &vec![5; 3 * SEGMENT_BYTES])?;
    let (segment, stored) = (SEGMENT_BYTES as u64, object.len() / 3);
    let damaged = Err(EncryptionError::DamagedObject(file.name.to_string()));
    let mut changed = object.clone();
    changed[stored + 9] ^= 1;
    assert_eq!(read(&keys, &file, &changed, (segment, 1)), damaged);
    assert_eq!(read(&keys, &file, &changed, (2 * segment, 1))?, [5]);
    let swapped = [&object[stored..2 * stored], &object[..stored], &object[2 * stored..]].concat();
    assert_eq!(read(&keys, &file, &swapped, (0, 1)), damaged);
    assert_eq!(read(&keys, &file, &object[..2 * stored], (0, u64::MAX)), damaged);
    let shortened = EncryptedFile { size_bytes: 2 * segment, ..file };
    assert_eq!(read(&keys, &shortened, &object[..2 * stored], (0, u64::MAX)), damaged);
    Ok(())
}

#[test]
fn names_round_trip_and_sort_by_time() -> TestResult {
    let chunk =
        ChunkName { tenant: 7, recording: 0xabc, from_ms: NOW_MS, capture: 15, sequence: 2 };
    let text = "chunks/7/0000000000000abc/1800000000000-000000000000000f-000002";
    assert_eq!((chunk.to_string().as_str(), ChunkName::parse(text)), (text, Some(chunk)));
    let later = ChunkName { from_ms: NOW_MS + 1, capture: 0, sequence: 0, ..chunk };
    assert!(chunk < later && text < later.to_string().as_str());
    assert_eq!(ChunkName::parse_recording_prefix("chunks/7/0000000000000abc/"), Some((7, 0xabc)));
    for other in [format!("{text}#1"), format!("{text}-0"), text.replace("/7/", "/07/")] {
        assert_eq!(ChunkName::parse(&other), None);
    }
    let file = FileName { revision: 1, ..FileName::generate(7, 0xabc, NOW_MS)? };
    let text = "recordings/7/2027-01-15/0000000000000abc-0000000000000001.ogg.enc";
    assert_eq!((file.to_string().as_str(), FileName::parse(text)), (text, Some(file)));

    let wav = FileName { format: crate::FileFormat::Wav, ..file };
    assert_eq!(FileName::parse(&text.replace(".ogg", ".wav")), Some(wav));
    assert_eq!(FileName::parse(&text.replace(".ogg", ".mp3")), None);
    for file in [file, wav] {
        assert_eq!(file.folder().file_of_manifest(&file.manifest()), Some(file));
    }
    Ok(())
}

//! Recordings on their way into the cluster: a file beside a document becomes a sound that the cluster keeps, and the document names
//! that.

use std::path::{Path, PathBuf};

use futures::stream;
use proto::v1::{FetchSoundRequest, SoundKept, SoundPiece, SourceFile, sounds_client::SoundsClient};
use tonic::{Request, Response, Status, Streaming, transport::Channel};

use super::files;
use crate::{cluster::Cluster, failure::Failure, output::clean};

const PIECE_BYTES: usize = 256 << 10;

/// Hands a recording over.
pub(super) async fn keep(what: &str, path: &Path, cluster: &mut Cluster) -> Result<SoundKept, Failure> {
    let (name, bytes) = files::bytes(what, path, words::SOUND_FILE_BYTES_MAX as u64)?;
    let pieces: Vec<SoundPiece> = bytes.chunks(PIECE_BYTES).map(|data| SoundPiece { data: data.to_vec() }).collect();
    let rpc = async |channel: &mut Channel, request: Request<Vec<SoundPiece>>| {
        SoundsClient::new(channel.clone()).keep(request.map(stream::iter)).await
    };
    let what = clean(&format!("{what}: {name}"));
    cluster.ask_service(&what, pieces, rpc).await
}

/// Brings a sound back.
pub(super) async fn fetch(what: &str, sound: &str, cluster: &mut Cluster) -> Result<Vec<u8>, Failure> {
    let rpc = async |channel: &mut Channel, request: Request<FetchSoundRequest>| {
        whole(SoundsClient::new(channel.clone()).fetch(request).await?).await
    };
    cluster.ask_service(what, FetchSoundRequest { sound: sound.to_owned() }, rpc).await
}

/// All of a sound that comes in pieces.
pub(super) async fn whole(coming: Response<Streaming<SoundPiece>>) -> Result<Response<Vec<u8>>, Status> {
    let mut pieces = coming.into_inner();
    let mut bytes = Vec::new();
    while let Some(piece) = pieces.message().await? {
        bytes.extend_from_slice(&piece.data);
    }
    Ok(Response::new(bytes))
}

/// Has the cluster keep the recordings that documents name as `file`, and names them by what they are called there.
pub(super) async fn replace(what: &str, files: &mut [SourceFile], cluster: &mut Cluster) -> Result<(), Failure> {
    for file in files {
        if !file.text.contains("file:") {
            continue;
        }
        let beside = Path::new(&file.name).parent().map(Path::to_path_buf).unwrap_or_default();
        let mut text = String::with_capacity(file.text.len());
        for part in parts(&file.text) {
            match part {
                Part::Text(as_it_is) => text.push_str(as_it_is),
                Part::File(name) => text.push_str(&keep(what, &placed(&beside, name), cluster).await?.sound),
            }
        }
        file.text = text;
    }
    Ok(())
}

fn placed(beside: &Path, name: &str) -> PathBuf {
    beside.join(name)
}

/// A text with the names of recordings in it.
#[derive(Debug, PartialEq, Eq)]
enum Part<'a> {
    Text(&'a str),
    File(&'a str),
}

/// Finds the field `file` of prompts, line by line: alone, with languages in braces, or with languages below it. The field becomes
/// `sound`. Whatever else it may be is left as it is, and told by who checks the documents.
fn parts(text: &str) -> Vec<Part<'_>> {
    let mut found = Vec::new();
    let (mut is_prompt, mut below) = (false, None);
    for line in text.split_inclusive('\n') {
        let indent = line.len() - line.trim_start().len();
        let said = line.trim();
        match said {
            "---" => (is_prompt, below) = (false, None),
            "kind: Prompt" => is_prompt = true,
            _ => {}
        }
        if below.is_some_and(|above| indent <= above && !said.is_empty()) {
            below = None;
        }
        let value = line[indent..].strip_prefix("file:").filter(|_| is_prompt);
        if let Some(value) = value {
            found.extend([Part::Text(&line[..indent]), Part::Text("sound:")]);
            below = value.trim().is_empty().then_some(indent);
            names(value, &mut found);
        } else if below.is_some()
            && let Some(colon) = line.find(':')
        {
            found.push(Part::Text(&line[..=colon]));
            names(&line[colon + 1..], &mut found);
        } else {
            found.push(Part::Text(line));
        }
    }
    found
}

/// What stands behind a colon: a name, or languages and names in braces.
fn names<'a>(value: &'a str, found: &mut Vec<Part<'a>>) {
    let end = value.find(" #").unwrap_or(value.len());
    let (value, comment) = value.split_at(end);
    let core = value.trim();
    if core.starts_with('{') && core.ends_with('}') {
        for (place, entry) in value.split_inclusive([',', '}']).enumerate() {
            let Some(colon) = entry.find(':').filter(|_| place < usize::MAX) else {
                found.push(Part::Text(entry));
                continue;
            };
            found.push(Part::Text(&entry[..=colon]));
            name(&entry[colon + 1..], found);
        }
    } else {
        name(value, found);
    }
    found.push(Part::Text(comment));
}

fn name<'a>(value: &'a str, found: &mut Vec<Part<'a>>) {
    let bare = value.trim_end_matches([',', '}', '\n', '\r', ' ']);
    let (core, rest) = value.split_at(bare.len());
    let start = core.len() - core.trim_start().len();
    found.push(Part::Text(&core[..start]));
    let name = core[start..].trim_matches(['"', '\'']);
    found.extend((!name.is_empty()).then_some(Part::File(name)));
    found.push(Part::Text(rest));
}

#[cfg(test)]
mod tests {
    use super::*;

    fn replaced(text: &str) -> String {
        let part = |part: &Part<'_>| match part {
            Part::Text(text) => (*text).to_owned(),
            Part::File(name) => format!("<{name}>"),
        };
        parts(text).iter().map(part).collect()
    }

    #[test]
    fn recordings_are_found_however_they_are_written() {
        for (text, wanted) in [
            ("kind: Prompt\nname: a\nfile: hello.wav\n", "kind: Prompt\nname: a\nsound: <hello.wav>\n"),
            ("kind: Prompt\nfile: \"my hello.wav\"  # ours\n", "kind: Prompt\nsound: <my hello.wav>  # ours\n"),
            ("kind: Prompt\nfile: { en: a.wav, de: 'b.mp3' }\n", "kind: Prompt\nsound: { en: <a.wav>, de: <b.mp3> }\n"),
            (
                "kind: Prompt\nfile:\n  en: a.wav\n  de: b.wav\nname: x",
                "kind: Prompt\nsound:\n  en: <a.wav>\n  de: <b.wav>\nname: x",
            ),
            ("kind: Queue\nfile: a.wav\n", "kind: Queue\nfile: a.wav\n"),
            ("kind: Prompt\ntext: a\n---\nkind: Queue\nfile: a", "kind: Prompt\ntext: a\n---\nkind: Queue\nfile: a"),
        ] {
            assert_eq!(replaced(text), wanted);
        }
    }
}

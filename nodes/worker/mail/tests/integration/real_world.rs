//! Parses a collection of real e-mails, which the project does not contain.

use std::{collections::BTreeMap, env, fs, io, path::PathBuf, time::Instant};

use mail::EmailKind;

use crate::{INBOX, has_notice};

/// Prints how many of the `.eml` files below `MAIL_CORPUS` have each kind and each notice.
#[test]
#[ignore = "needs a folder of e-mails in MAIL_CORPUS"]
fn every_email_of_a_corpus_is_read() -> io::Result<()> {
    let mut paths = vec![PathBuf::from(env::var_os("MAIL_CORPUS").expect("MAIL_CORPUS is set"))];
    let (mut counts, started) = (BTreeMap::<String, u32>::new(), Instant::now());
    while let Some(path) = paths.pop() {
        if path.is_dir() {
            paths.extend(fs::read_dir(path)?.flatten().map(|entry| entry.path()));
        } else if path.extension().is_some_and(|extension| extension == "eml") {
            let email = mail::parse(&fs::read(&path)?, INBOX);
            assert!(!has_notice(&email, "could not be read"), "{}", path.display());
            let _ = mail::split_quoted_text(&email.text, Some(""));

            let kind = match email.kind {
                EmailKind::Bounce(_) => "Bounce".to_owned(),
                other => format!("{other:?}"),
            };
            let is_empty = email.text.is_empty() && email.attachments.is_empty();
            let labels =
                ["All".to_owned(), kind].into_iter().chain(is_empty.then(|| "Empty".to_owned()));
            labels.chain(email.notices).for_each(|label| *counts.entry(label).or_default() += 1);
        }
    }
    assert!(!counts.is_empty(), "MAIL_CORPUS has no .eml file");
    eprintln!("{counts:#?} in {:?}", started.elapsed());
    Ok(())
}

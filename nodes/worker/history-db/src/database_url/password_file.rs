//! libpq's password file, whose lines are `HOST:PORT:DATABASE:USER:PASSWORD`.

use std::{fs, os::unix::fs::PermissionsExt as _, path::Path};

/// The permission bits of the group and of other users.
const SHARED_ACCESS: u32 = 0o077;

/// Returns the password for a host, port, database and user. A missing file has no passwords. The
/// error says why the file is ignored.
pub(super) fn look_up(path: &Path, login: [&str; 4]) -> Result<Option<String>, String> {
    let Ok(metadata) = fs::metadata(path) else { return Ok(None) };
    if !metadata.is_file() {
        return Err("it is not a regular file".to_owned());
    }
    if metadata.permissions().mode() & SHARED_ACCESS != 0 {
        return Err("other users have access to it; run chmod 600 on it".to_owned());
    }

    let contents = fs::read(path).map_err(|error| error.to_string())?;
    Ok(String::from_utf8_lossy(&contents).lines().find_map(|line| password_in(line, login)))
}

fn password_in(mut line: &str, login: [&str; 4]) -> Option<String> {
    if line.starts_with('#') {
        return None;
    }

    for wanted in login {
        let (field, rest) = split_field(line);
        if field != wanted && !line.starts_with("*:") {
            return None;
        }
        line = rest?;
    }
    Some(split_field(line).0)
}

/// Returns the first field without its escapes, and what follows its colon if it has one.
fn split_field(text: &str) -> (String, Option<&str>) {
    let mut field = String::new();
    let mut characters = text.chars();
    while let Some(character) = characters.next() {
        match character {
            ':' => return (field, Some(characters.as_str())),
            '\\' => field.push(characters.next().unwrap_or('\\')),
            other => field.push(other),
        }
    }
    (field, None)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_match_by_field_with_wildcards_and_escapes() {
        for (line, password) in [
            (r"\:\:1:5432:calls:u:a\:b\\c:ignored", Some(r"a:b\c")),
            (r"*:*:*:*:ends with\", Some(r"ends with\")),
            (r"\*:*:*:*:escaped star", None),
            ("*:543:*:*:prefix", None),
            ("*:*:*:u", None),
            ("#:*:*:*:comment", None),
        ] {
            let found = password_in(line, ["::1", "5432", "calls", "u"]);
            assert_eq!(found.as_deref(), password, "{line}");
        }
    }
}

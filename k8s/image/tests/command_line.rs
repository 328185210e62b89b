//! Runs the image builder as `make release` does, with small stand-ins for the binaries.

use std::{fs, io::Read as _, path::Path, process::Command};

use anyhow::{Context as _, ensure};
use serde_json::Value;

#[test]
#[ignore = "takes half a minute; `make nightly` runs it"]
fn image_is_written_to_the_given_folder_with_the_given_version() -> anyhow::Result<()> {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("image-command-line");
    let _ = fs::remove_dir_all(&folder);
    fs::create_dir_all(&folder)?;
    for program in ["cordboard", "cordctl"] {
        fs::copy("/bin/true", folder.join(program))?;
    }
    let out = folder.join("out");
    let output = Command::new(env!("CARGO_BIN_EXE_image"))
        .args([&folder, &out])
        .arg("1.2.3-rc.1")
        .output()?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));

    let mut archive = tar::Archive::new(fs::File::open(out.join("cordboard.tar"))?);
    let mut entries = archive.entries()?.flatten();
    let mut text = String::new();
    entries
        .find(|entry| entry.path_bytes().as_ref() == b"index.json")
        .context("the archive has no index.json")?
        .read_to_string(&mut text)?;
    let index: Value = serde_json::from_str(&text)?;
    let tag = &index["manifests"][0]["annotations"]["org.opencontainers.image.ref.name"];
    ensure!(tag == "1.2.3-rc.1", "{index}");
    Ok(())
}

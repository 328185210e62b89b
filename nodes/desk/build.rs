//! Generates the list of web assets to embed in the binary: the scripts and the style sheet from
//! the `bundle` directory, and the HTML pages and the icon from the `pages` directory.
#![allow(clippy::print_stdout, reason = "so a build script speaks to cargo")]

use std::{env, error::Error, fmt::Write as _, fs, path::Path};

fn main() -> Result<(), Box<dyn Error>> {
    let mut list = String::from("&[\n");
    println!("cargo:rerun-if-changed=bundle");
    for (folder, extensions) in [("pages", "html svg"), ("bundle", "js css txt")] {
        let entries = fs::read_dir(Path::new(&env::var("CARGO_MANIFEST_DIR")?).join(folder))?;
        let mut paths =
            entries.map(|entry| Ok(entry?.path())).collect::<Result<Vec<_>, std::io::Error>>()?;
        paths.retain(|path| {
            path.extension()
                .is_some_and(|extension| extensions.split(' ').any(|it| extension == it))
        });
        paths.sort();
        for path in paths {
            println!("cargo:rerun-if-changed={}", path.display());
            let name =
                path.file_name().and_then(|name| name.to_str()).ok_or("a page's name is UTF-8")?;
            writeln!(list, "    ({name:?}, include_bytes!({path:?}).as_slice()),")?;
        }
    }
    list.push(']');
    fs::write(Path::new(&env::var("OUT_DIR")?).join("pages.rs"), list)?;
    Ok(())
}

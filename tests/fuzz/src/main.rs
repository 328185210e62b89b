//! The libFuzzer program, which `run.sh` builds and starts. `FUZZ_TARGET` names the target. If
//! `FUZZ_WRITE_SEEDS` names a folder, the program only writes each target's seeds there.

#![no_main]

use std::{env, fs, io, path::Path, process, sync::LazyLock};

use fuzz::{TARGETS, Target};

static TARGET: LazyLock<&Target> = LazyLock::new(|| {
    let name = env::var("FUZZ_TARGET").unwrap_or_default();
    TARGETS.iter().find(|target| target.name == name).unwrap_or_else(|| {
        let names = TARGETS.map(|target| target.name).join(", ");
        eprintln!("there is no fuzz target {name:?}; set FUZZ_TARGET to one of {names}");
        process::exit(2)
    })
});

libfuzzer_sys::fuzz_target!(init: start(), |input: &[u8]| {
    (TARGET.run)(input);
});

fn start() {
    if let Some(folder) = env::var_os("FUZZ_WRITE_SEEDS") {
        write_seeds(Path::new(&folder)).expect("the corpus folder is writable");
        process::exit(0);
    }
    LazyLock::force(&TARGET);
}

fn write_seeds(corpus: &Path) -> io::Result<()> {
    for target in TARGETS {
        let folder = corpus.join(target.name);
        fs::create_dir_all(&folder)?;
        for (number, seed) in (target.seeds)().iter().enumerate() {
            fs::write(folder.join(format!("seed-{number}")), seed)?;
        }
    }
    Ok(())
}

//! libpq's connection service file, in which each `[NAME]` section is a set of parameters.

use std::{
    fs,
    path::{Path, PathBuf},
};

use super::{
    invalid,
    parameters::{Environment, Parameters},
};
use crate::Error;

/// The folder of the system-wide file in Debian and in the official container image.
const DEFAULT_SYSTEM_FOLDER: &str = "/etc/postgresql-common";

/// Returns a service's parameters from the user's file, or else from the system-wide file.
pub(super) fn look_up(service: &str, environment: &Environment) -> Result<Parameters, Error> {
    // Only a file that the user has named must exist.
    let named_file = environment.variable("PGSERVICEFILE").map(PathBuf::from);
    let home_file = environment.in_home(".pg_service.conf").filter(|path| path.exists());
    let system_folder = environment.variable("PGSYSCONFDIR").unwrap_or(DEFAULT_SYSTEM_FOLDER);
    let system_file = Path::new(system_folder).join("pg_service.conf");
    let system_file = system_file.exists().then_some(system_file);

    for path in named_file.or(home_file).into_iter().chain(system_file) {
        if let Some(parameters) = read_section(&path, service)? {
            return Ok(parameters);
        }
    }
    Err(invalid(
        "no service file defines the service; set PGSERVICEFILE to the file that has its section",
    ))
}

fn read_section(path: &Path, service: &str) -> Result<Option<Parameters>, Error> {
    let text = fs::read_to_string(path)
        .map_err(|error| invalid(&format!("reading {} failed: {error}", path.display())))?;

    let header = format!("[{service}]");
    let mut lines = text.lines().map(str::trim).zip(1_usize..);
    if !lines.any(|(line, _)| line.starts_with(&header)) {
        return Ok(None);
    }

    let mut parameters = Parameters::default();
    for (line, number) in lines.take_while(|(line, _)| !line.starts_with('[')) {
        if line.is_empty() || line.starts_with('#') {
            continue;
        }

        let mut setting = Parameters::default();
        let pair = line.split_once('=').filter(|(name, _)| *name != "service");
        if !pair.is_some_and(|(name, value)| setting.set(name, value)) {
            return Err(invalid(&format!(
                "line {number} of {} must be KEYWORD=VALUE, with a keyword of libpq other than service",
                path.display()
            )));
        }
        // Unlike in a connection string, the first value of a keyword counts.
        parameters.add_defaults(setting);
    }
    Ok(Some(parameters))
}

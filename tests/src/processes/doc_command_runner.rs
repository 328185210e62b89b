//! Tests the documentation by running the commands in the `console` code blocks of a Markdown file.
//!
//! A line that starts with `$ ` is a command. The lines below it must appear in the command's
//! output, in order. All commands run in one shell, which starts in an empty directory and has its
//! own network namespace.

use std::{
    fs,
    io::{BufRead as _, BufReader, Write as _},
    path::{Path, PathBuf},
    process::{Child, ChildStdin, Command, Stdio},
    sync::mpsc,
    thread,
    time::{Duration, Instant},
};

use anyhow::{Context as _, bail, ensure};
use nix::{
    sys::signal::{Signal, killpg},
    unistd::Pid,
};
use tempfile::TempDir;

use crate::fault_injection::test_network::TestNetwork;

/// Time after which a command is considered hung.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(120);
/// Maximum time to retry a command whose output does not yet match the output shown in the Markdown
/// documentation.
const RETRY_TIMEOUT: Duration = Duration::from_secs(60);
/// Pause between retries.
const RETRY_INTERVAL: Duration = Duration::from_millis(400);
/// Exit code of `cordctl` when the cluster is unavailable.
const EXIT_UNAVAILABLE: i32 = 3;
/// Marker that the shell prints before the exit code when a command has finished.
const END_MARKER: &str = "<<<ended";

/// One shell command from a `console` block in the Markdown documentation, with its expected
/// output.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DocumentedCommand {
    /// The command's line number in the Markdown file, counting from 1.
    pub line: usize,
    /// The shell command.
    pub command: String,
    /// The expected output lines. `...` matches any text, and runs of whitespace are equivalent.
    pub expected: Vec<String>,
}

/// Returns the Markdown files in `docs/` and its folders.
pub fn manual_files() -> anyhow::Result<Vec<PathBuf>> {
    let mut folders = vec![Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs")];
    let mut files = Vec::new();
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(folder)? {
            let path = entry?.path();
            if path.is_dir() {
                folders.push(path);
            } else if path.extension().is_some_and(|extension| extension == "md") {
                files.push(path);
            }
        }
    }
    files.sort();
    Ok(files)
}

/// Reads a page of the manual, given its path below `docs/`.
pub fn read_page(path: &str) -> anyhow::Result<String> {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs").join(path);
    fs::read_to_string(file).with_context(|| format!("cannot read docs/{path}"))
}

/// Returns a page's section with this `##` heading, and its subsections.
pub fn section<'a>(page: &'a str, heading: &str) -> anyhow::Result<&'a str> {
    let found = page.split("\n## ").find(|section| section.lines().next() == Some(heading));
    found.with_context(|| format!("the page has no section {heading:?}"))
}

/// Returns the first code block in the given language from the text of a Markdown file.
pub fn first_block<'a>(page: &'a str, language: &str) -> anyhow::Result<&'a str> {
    let (_, rest) = page
        .split_once(&format!("```{language}\n"))
        .with_context(|| format!("the page has no {language} block"))?;
    Ok(rest.split_once("```").context("the code block is not closed")?.0)
}

/// Parses the commands in the `console` blocks of a Markdown file. Fails if a block has output
/// before its first command.
pub fn steps(markdown: &str) -> anyhow::Result<Vec<DocumentedCommand>> {
    let mut steps: Vec<DocumentedCommand> = Vec::new();
    let (mut inside, mut fresh) = (false, false);
    for (number, line) in markdown.lines().enumerate() {
        if line.starts_with("```") {
            inside = !inside && line.trim_end() == "```console";
            fresh = inside;
        } else if inside {
            if let Some(command) = line.strip_prefix("$ ") {
                steps.push(DocumentedCommand {
                    line: number + 1,
                    command: command.to_owned(),
                    expected: Vec::new(),
                });
                fresh = false;
                continue;
            }
            ensure!(
                !fresh,
                "line {}: a console block has output before its first command",
                number + 1
            );
            let Some(step) = steps.last_mut() else {
                bail!("line {}: a console block has output before its first command", number + 1)
            };
            if step.expected.is_empty() && step.command.ends_with('\\') {
                step.command.truncate(step.command.len() - 1);
                step.command += line.trim_start();
            } else if !line.trim().is_empty() {
                step.expected.push(line.to_owned());
            }
        }
    }
    Ok(steps)
}

/// Returns whether the expected lines appear in the output in order. Other lines may come between
/// them.
#[must_use]
pub fn output_matches(expected: &[String], printed: &str) -> bool {
    let mut lines = printed.lines();
    expected.iter().all(|wanted| lines.any(|line| line_matches(wanted, line)))
}

fn line_matches(wanted: &str, line: &str) -> bool {
    let normalize = |text: &str| text.split_whitespace().collect::<Vec<_>>().join(" ");
    let line = normalize(line);
    let wanted = normalize(wanted);
    let parts: Vec<&str> = wanted.split("...").map(str::trim).collect();
    let mut rest = line.as_str();
    for (index, part) in parts.iter().enumerate() {
        let Some(at) = rest.find(part) else { return false };
        if index == 0 && at != 0 {
            return false;
        }
        rest = &rest[at + part.len()..];
    }
    // A pattern that does not end with `...` must match up to the end of the line.
    parts.last().is_some_and(|last| last.is_empty()) || rest.is_empty()
}

/// Returns whether a command is read-only and can therefore be retried.
fn is_read_only(command: &str) -> bool {
    let keywords = ["status", "list", "show", "get ", "--verify", "tail ", "grep "];
    !command.contains('&') && keywords.iter().any(|word| command.contains(word))
}

/// A shell with an empty directory and its own network namespace. All its child processes are
/// killed on drop.
#[derive(Debug)]
pub struct DocCommandShell {
    child: Child,
    input: ChildStdin,
    output: mpsc::Receiver<String>,
    dir: TempDir,
    _net: Option<TestNetwork>,
}

impl DocCommandShell {
    /// Starts the shell that runs the documentation's commands, in a new network namespace.
    /// `addresses` are added to the namespace's loopback interface, and the directory `programs` is
    /// put first in `PATH`.
    pub fn open(programs: &Path, addresses: &[&str]) -> anyhow::Result<Self> {
        let mut net = TestNetwork::without_host()?;
        net.add_machine("page")?;
        for address in addresses {
            net.add_loopback_address("page", address)?;
        }
        Self::start(net.command("page", "bash".as_ref()), programs, Some(net))
    }

    /// Starts a shell without a namespace, for commands that use the test's own loopback servers.
    pub fn open_on_loopback(programs: &Path) -> anyhow::Result<Self> {
        Self::start(Command::new("bash"), programs, None)
    }

    fn start(
        mut command: Command,
        programs: &Path,
        net: Option<TestNetwork>,
    ) -> anyhow::Result<Self> {
        let dir = super::dev_cluster::short_temp_dir("cb-page-")?;
        let path = format!("{}:{}", programs.display(), std::env::var("PATH").unwrap_or_default());
        command
            .current_dir(dir.path())
            .env("PATH", path)
            .env("NO_COLOR", "1")
            .env("CORDBOARD_WITH_PARENT", "1");
        command.env_remove("CORDCTL_ENDPOINT").env_remove("CORDBOARD_OTLP");
        let mut child = in_new_process_group(&mut command)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()?;
        let mut input = child.stdin.take().context("the shell's standard input is not piped")?;
        let printed = BufReader::new(
            child.stdout.take().context("the shell's standard output is not piped")?,
        );
        writeln!(input, "exec 2>&1; set -o pipefail")?;
        let (lines, output) = mpsc::channel();
        thread::spawn(move || {
            printed.lines().map_while(Result::ok).try_for_each(|line| lines.send(line))
        });
        Ok(Self { child, input, output, dir, _net: net })
    }

    /// Returns the shell's working directory.
    #[must_use]
    pub fn dir(&self) -> PathBuf {
        self.dir.path().to_owned()
    }

    /// Runs one documented command and checks that it succeeds with the expected output. An error
    /// includes the actual output.
    pub fn run_step(&mut self, step: &DocumentedCommand) -> anyhow::Result<()> {
        let began = Instant::now();
        loop {
            let (code, printed) = self.run(&step.command)?;
            if code == 0 && output_matches(&step.expected, &printed) {
                // The test runner shows this output if a later step fails.
                eprintln!("$ {}\n{}", step.command, printed.trim_end());
                return Ok(());
            }
            // A `cordctl` command that exits because the cluster is unavailable is retried, as the
            // documentation advises users to do.
            let unavailable = code == EXIT_UNAVAILABLE && step.command.starts_with("cordctl ");
            if !(unavailable || is_read_only(&step.command)) || began.elapsed() > RETRY_TIMEOUT {
                bail!(
                    "line {}: $ {}\nexited with code {code} and printed:\n{printed}\nthe documentation expects:\n{}\n{}",
                    step.line,
                    step.command,
                    step.expected.join("\n"),
                    self.logs()
                );
            }
            thread::sleep(RETRY_INTERVAL);
        }
    }

    /// Runs a command and returns its exit code and output. Fails if the command hangs.
    pub fn run(&mut self, command: &str) -> anyhow::Result<(i32, String)> {
        writeln!(self.input, "{command}\n_ended=$?; echo; echo \"{END_MARKER} $_ended\"")?;
        let end = Instant::now() + COMMAND_TIMEOUT;
        let mut printed = String::new();
        loop {
            let remaining = end.saturating_duration_since(Instant::now());
            let line = self.output.recv_timeout(remaining).with_context(|| {
                format!("$ {command}\nthe command hung after printing:\n{printed}")
            })?;
            if let Some(code) = line.strip_prefix(END_MARKER) {
                return Ok((code.trim().parse()?, printed));
            }
            printed += &line;
            printed.push('\n');
        }
    }

    fn logs(&self) -> String {
        let mut text = String::new();
        for entry in fs::read_dir(self.dir.path()).into_iter().flatten().flatten() {
            if entry.path().extension().is_some_and(|end| end == "log") {
                let log = fs::read(entry.path()).unwrap_or_default();
                let tail =
                    String::from_utf8_lossy(&log[log.len().saturating_sub(3_000)..]).into_owned();
                text += &format!("--- {}\n{tail}\n", entry.path().display());
            }
        }
        text
    }
}

fn in_new_process_group(command: &mut Command) -> &mut Command {
    use std::os::unix::process::CommandExt as _;
    command.process_group(0)
}

impl Drop for DocCommandShell {
    fn drop(&mut self) {
        // The shell leads its own process group, so this kills every process that the documented
        // commands started.
        if let Ok(group) = i32::try_from(self.child.id()) {
            let _ = killpg(Pid::from_raw(group), Signal::SIGKILL);
        }
        let _ = self.child.wait();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn page_is_parsed_and_output_is_matched() -> anyhow::Result<()> {
        let markdown = "words\n```console\n$ one \\\n    two\nID   UP\nn1  ...  yes\n$ three\n```\n```yaml\n$ no\n```\n";
        let steps = steps(markdown)?;
        assert_eq!(steps.len(), 2);
        assert_eq!(steps[0].command, "one two");
        assert!(output_matches(&steps[0].expected, "ID UP\nn0 a yes\nn1   a b   yes\n"));
        assert!(
            !output_matches(&steps[0].expected, "ID UP\nn1 a no\n"),
            "a line with a different ending must not match"
        );
        assert!(
            !output_matches(&steps[0].expected, "n1 a yes\nID UP\n"),
            "lines in a different order must not match"
        );
        assert!(
            !output_matches(&steps[0].expected, "ID UP\nx n1 a yes\n"),
            "a line with a different beginning must not match"
        );
        assert!(super::steps("```console\nout\n```").is_err());
        Ok(())
    }
}

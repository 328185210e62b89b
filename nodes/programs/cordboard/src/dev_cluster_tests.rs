//! Checks what `cordboard dev` passes to its children against the flags of their roles, which the
//! crate `dev-cluster` cannot see.

use std::ffi::OsStr;

use clap::CommandFactory as _;
use dev_cluster::{is_not_inherited, worker_flags};

use crate::cli_args::Args;

#[test]
fn worker_gets_the_node_flags_that_it_understands() {
    let flags = ["--cores", "2", "--tts-url", "http://tts", "--secrets=s"].map(String::from);
    assert_eq!(worker_flags(&flags), ["--tts-url", "http://tts"]);
    let command = crate::renamed_flags::command();
    let [node, worker] = ["node", "worker"]
        .map(|role| command.find_subcommand(role).expect("the subcommand exists"));
    for flag in node.get_arguments() {
        let name = flag.get_long().expect("every flag has a long name");
        let is_per_process = ["id", "http", "otlp"].contains(&name) || name.starts_with("cluster-");
        let is_shared = worker.get_arguments().any(|other| other.get_long() == Some(name));
        for name in flag.get_all_aliases().unwrap_or_default().into_iter().chain([name]) {
            let is_passed = !worker_flags(&[format!("--{name}=x")]).is_empty();
            assert_eq!(is_passed, is_shared && !is_per_process, "--{name}");
        }
    }
}

#[test]
fn children_inherit_only_the_speech_engine_flag_variables() {
    let command = Args::command();
    let flags = ["node", "gateway", "desk", "worker"]
        .map(|role| command.find_subcommand(role).expect("the subcommand exists"));
    for flag in flags.iter().flat_map(|role| role.get_arguments()) {
        let is_engine = flag
            .get_long()
            .is_some_and(|name| ["tts-", "stt-", "llm-"].iter().any(|it| name.starts_with(it)));
        assert_eq!(flag.get_env().map(is_not_inherited), Some(!is_engine), "{}", flag.get_id());
    }
    assert!(
        !is_not_inherited(OsStr::new("CORDBOARD_LOG")) && !is_not_inherited(OsStr::new("HOME"))
    );
}

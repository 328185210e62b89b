//! Tests that times are displayed in the user's time zone, that JSON does not depend on it, and that
//! every option reads times with the same syntax.

use clap::{Arg, Command};

use super::{TestCluster, cordctl, start_cluster, stderr, stdout};

#[track_caller]
fn run_in_zone(cluster: &TestCluster, zone: &str, line: &str) -> String {
    let output = cordctl()
        .args(["--endpoint", &cluster.endpoint])
        .args(line.split(' '))
        .env("TZ", zone)
        .output()
        .expect("cordctl runs");
    assert_eq!(output.status.code(), Some(0), "{line}: {}", stderr(&output));
    stdout(&output)
}

#[test]
fn times_use_the_users_zone_and_name_it_once() {
    let cluster = start_cluster();
    let table = run_in_zone(&cluster, "Europe/Berlin", "stats queue -o wide");
    assert!(table.contains("2023-11-14 23:13:20") && !table.contains("22:13:20"), "{table}");
    assert_eq!(table.matches("Europe/Berlin").count(), 1, "{table}");
    let explanation = run_in_zone(&cluster, "Asia/Kolkata", "call explain deadbeef");
    assert!(explanation.contains("\n03:43:21.200  offered to anna"), "{explanation}");
    assert_eq!(explanation.matches("Asia/Kolkata").count(), 1, "{explanation}");
    for command in ["stats queue -o json", "call explain deadbeef -o json", "gateway list -o json"]
    {
        assert_eq!(
            run_in_zone(&cluster, "Asia/Kolkata", command),
            run_in_zone(&cluster, "UTC", command),
            "{command}"
        );
    }
}

#[test]
fn older_nodes_get_days_in_the_users_zone() {
    let cluster = start_cluster();
    run_in_zone(
        &cluster,
        "Europe/Berlin",
        "stats queue --from 2023-11-14 --until 2023-11-14T23:30",
    );
    run_in_zone(&cluster, "UTC", "stats queue --from 2023-11-14");
    run_in_zone(&cluster, "UTC", "stats queue --from yesterday --until today");
    run_in_zone(&cluster, "UTC", "stats queue --from -1w --until monday");
    let stats = &cluster.received.blocking_lock().stats;
    assert_eq!((stats[0].from_ms, stats[0].until_ms), (1_699_916_400_000, 1_700_001_000_000));
    assert_eq!([&stats[0].from, &stats[0].until], ["2023-11-14", "2023-11-14T23:30"]);
    assert_eq!(stats[1].from_ms, 1_699_920_000_000);
    assert_eq!(stats[2].until_ms - stats[2].from_ms, 86_400_000);
    assert_eq!(stats[2].until_ms % 86_400_000, 0);
}

/// Returns the options of all commands, each with its command line.
fn all_options(command: &Command, path: &str) -> Vec<(String, Arg)> {
    let path = format!("{path} {}", command.get_name());
    let own = command.get_arguments().map(|arg| (format!("{path} {}", arg.get_id()), arg.clone()));
    own.chain(command.get_subcommands().flat_map(|it| all_options(it, &path))).collect()
}

#[test]
fn every_time_option_accepts_the_same_syntax() {
    const DAYS: [&str; 5] = ["today", "yesterday", "monday", "2026-05-04", "4 May"];
    const TIMES: [&str; 6] =
        ["now", "-2h", "+30m", "tomorrow 9:00", "2026-05-04T09:00", "2026-05-04T09:00:00Z"];
    /// What options such as `--from` and `--at` take if it is not a time.
    const OTHER_VALUES: [&str; 5] = ["FILE", "HOST:PORT", "NODE", "POSITION", "VERSION"];

    let mut checked = 0;
    for (name, option) in all_options(&cordctl::cli_args::command(), "") {
        let value_name =
            option.get_value_names().and_then(<[_]>::first).map_or("", |it| it.as_str());
        let is_named_like_time = ["at", "date", "from", "since", "until"]
            .contains(&option.get_long().unwrap_or_default());
        let forms = match value_name {
            "DAY" | "DATE" => DAYS.to_vec(),
            "TIME" => [&DAYS[..], &TIMES[..]].concat(),
            other => {
                assert!(!is_named_like_time || OTHER_VALUES.contains(&other), "{name}: {other}");
                continue;
            }
        };

        let alone = Arg::new("value")
            .long("value")
            .value_parser(option.get_value_parser().clone())
            .allow_hyphen_values(option.is_allow_hyphen_values_set());
        let parse = |text: &str| {
            Command::new("test").arg(alone.clone()).try_get_matches_from(["test", "--value", text])
        };
        for text in forms {
            assert!(parse(text).is_ok(), "{name} rejects {text}");
        }
        let error = parse("soon").expect_err(&name).to_string();
        assert!(error.contains("is not a valid"), "{name}: {error}");
        checked += 1;
    }
    assert!(checked >= 40, "only {checked} options were found");
}

#[test]
fn unknown_zone_warns_and_falls_back_to_utc() {
    let output = cordctl()
        .args(["--endpoint", &start_cluster().endpoint, "gateway", "list"])
        .env("TZ", "Europe/Nowhere")
        .output()
        .expect("cordctl runs");
    assert!(
        stderr(&output).contains("TZ=\"Europe/Nowhere\" is not a known IANA time zone"),
        "{}",
        stderr(&output)
    );
    assert!(stdout(&output).contains("SINCE (UTC)"), "{}", stdout(&output));
}

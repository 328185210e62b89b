//! Checks that `docs/reference/processes.md` lists the flags of the binary.
//! `UPDATE_GOLDEN=1 cargo test -p cordboard manual` regenerates its tables.

use std::{fmt::Write as _, fs, path::Path};

use clap::{Arg, CommandFactory as _, Parser as _};

use crate::cli_args::{Args, CordboardCommand};

const PAGE: &str = "../../../docs/reference/processes.md";
const HEAD: &str = "| Flag | Environment variable | Default | Description |\n|---|---|---|---|\n";

fn row(flag: &Arg) -> String {
    let names = flag.get_long().into_iter().chain(flag.get_visible_aliases().unwrap_or_default());
    let names: Vec<String> = names.map(|name| format!("`--{name}`")).collect();
    let environment = flag
        .get_env()
        .and_then(|name| name.to_str())
        .expect("every flag has an environment variable");
    let default = match flag.get_default_values() {
        _ if flag.is_required_set() => " required ".to_owned(),
        [value] if !flag.is_hide_default_value_set() && flag.get_action().takes_values() => {
            format!(" `{}` ", value.to_string_lossy())
        }
        _ => " ".to_owned(),
    };
    let help = flag.get_help().expect("every flag has help text").to_string().replace('|', "\\|");
    format!("| {} | `{environment}` |{default}| {help} |", names.join(", "))
}

fn table(role: &str) -> String {
    let command = Args::command();
    let role = command.find_subcommand(role).expect("the subcommand exists");
    role.get_arguments().fold(HEAD.to_owned(), |mut table, flag| {
        let _ = writeln!(table, "{}", row(flag));
        table
    })
}

#[test]
fn processes_page_is_up_to_date() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(PAGE);
    let page = fs::read_to_string(&path).expect("docs/reference/processes.md is readable");
    let mut wanted = page.clone();
    for role in ["node", "gateway", "desk", "worker"] {
        let section = wanted
            .find(&format!("## `cordboard {role}`"))
            .expect("the page has a section for each role");
        let begin =
            section + wanted[section..].find("| Flag |").expect("the section has a table of flags");
        let end =
            begin + wanted[begin..].find("\n\n").expect("an empty line follows the table") + 1;
        wanted.replace_range(begin..end, &table(role));
    }
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        fs::write(&path, &wanted).expect("the write succeeds");
    } else {
        assert!(
            page == wanted,
            "docs/reference/processes.md is out of date; run this test with UPDATE_GOLDEN=1"
        );
    }
}

#[test]
fn each_environment_variable_is_named_after_its_flag() {
    for role in ["node", "gateway", "desk", "worker"] {
        for flag in
            Args::command().find_subcommand(role).expect("the subcommand exists").get_arguments()
        {
            let long = flag
                .get_long()
                .expect("every flag has a long name")
                .replace('-', "_")
                .to_uppercase();
            assert_eq!(
                flag.get_env().and_then(|name| name.to_str()),
                Some(format!("CORDBOARD_{long}").as_str())
            );
        }
    }
}

fn parse_role(line: &str) -> CordboardCommand {
    crate::renamed_flags::parse_from(line.split_whitespace())
        .unwrap_or_else(|error| panic!("{line}: {error}"))
        .role
}

#[test]
fn command_lines_of_earlier_releases_still_parse() {
    let line = "cordboard node --id n1 --dir d --peers n1=h:1,n2=h:2 --listen 0.0.0.0:1 --advertise h:1 --zone a \
                --replace-after 7 --tenant-shards 3 --cluster c --http 127.0.0.1:2 --otlp http://h:4317 --threads 2 --cores 3";
    let CordboardCommand::Node(node) = parse_role(line) else {
        panic!("expected the node subcommand")
    };
    assert!(node.embedded_worker);
    let node = node.config;
    assert_eq!(
        (node.peers.len(), node.grpc.as_str(), node.replace_after_ms),
        (2, "0.0.0.0:1", 7_000)
    );
    assert_eq!((node.tenant_shards, node.threads, node.cores), (3, 2, 3));
    let CordboardCommand::Node(node) =
        parse_role("cordboard node --id n4 --dir d --join h:1,h:2 --grpc h:4")
    else {
        panic!("expected the node subcommand")
    };
    let node = node.config;
    assert_eq!(
        (node.join.len(), node.replace_after_ms, node.cluster.as_str()),
        (2, 300_000, "cordboard")
    );
    assert_eq!(
        (node.advertise.as_str(), node.zone.as_str(), node.threads, node.cores),
        ("", "", 1, 1)
    );

    let needed =
        "cordboard gateway --id g1 --sip 127.0.0.1:5060 --nodes h:1,h:2 --grpc 127.0.0.1:3";
    let CordboardCommand::Gateway(gateway) = parse_role(needed) else {
        panic!("expected the gateway subcommand")
    };
    assert_eq!(
        (gateway.rtp_first, gateway.rtp_last, gateway.lanes, gateway.threads),
        (10_000, 19_999, 1, 1)
    );
    assert_eq!((gateway.setup_wait_ms, gateway.drain_ms, gateway.no_srtp), (5_000, 10_000, false));
    assert_eq!(
        gateway.nat_keepalive_ms, 25_000,
        "the keepalive interval is below the 30-second UDP timeout of common NAT routers"
    );
    let more = "--tls-listen 127.0.0.1:4 --tls-certificate c --tls-key k --tls-client-ca a --tls-roots r \
                --ws-listen 127.0.0.1:5 --wss-listen 127.0.0.1:6 --ws-origins https://a,https://b --no-srtp --rtp-first 1 \
                --rtp-last 2 --http 127.0.0.1:7 --otlp http://h:4317 --threads 2 --lanes 3 --setup-wait-ms 4 --drain-ms 5";
    let CordboardCommand::Gateway(gateway) = parse_role(&format!("{needed} {more}")) else {
        panic!("expected the gateway subcommand")
    };
    assert_eq!((gateway.nodes.len(), gateway.ws_origins.len(), gateway.no_srtp), (2, 2, true));
    for refused in [
        "--tls-listen 127.0.0.1:4",
        "--wss-listen 127.0.0.1:6",
        "--tls-certificate c",
        "--cluster-ca c",
    ] {
        let line = format!("{needed} {refused}");
        assert!(
            Args::try_parse_from(line.split_whitespace()).is_err(),
            "{refused} is rejected without the flags that it requires"
        );
    }
}

//! Tests `docs/guides/sres/runbooks.md`, `docs/guides/sres/upgrade.md` and `docs/guides/sres/backup.md` by running their example
//! commands against a real cluster and checking the output. The test causes the failures that the
//! runbooks deal with, and provides stand-ins for `ssh` and systemd.

use anyhow::{Context as _, ensure};
use tests::processes::{
    dev_cluster::binary,
    doc_command_runner::{DocCommandShell, DocumentedCommand, read_page, steps},
};

/// The IP addresses of the example machines in `docs/guides/sres/runbooks.md`. The test assigns all of them to
/// its own network namespace.
const ADDRESSES: [&str; 8] = [
    "10.0.0.1",
    "10.0.0.2",
    "10.0.0.3",
    "10.0.0.4",
    "10.0.0.5",
    "10.0.0.6",
    "10.0.0.11",
    "10.0.0.12",
];

/// Shell functions that let the runbooks' commands run on one machine. The `ssh` function runs a
/// local equivalent of each remote command. The `curl` function retries until the request succeeds,
/// as the runbooks tell operators to do.
const MACHINES: &str = r#"
run() {
    local id=$1; shift
    "$@" --id $id --cluster-ca tls/ca.pem --cluster-certificate tls/$id.pem --cluster-key tls/$id.key >> $id.log 2>&1 &
    echo $! > $id.pid
}
start() {
    local address=10.0.0.${1#n} members="--peers n1=10.0.0.1:7000,n2=10.0.0.2:7000,n3=10.0.0.3:7000"
    if [ ${1#n} -gt 3 ]; then members="--join 10.0.0.1:7000,10.0.0.2:7000 --grpc $address:7000"; fi
    run $1 cordboard node --cluster acme --dir data/$1 --http $address:7001 $members
}
stop() {
    [ -f $1.pid ] || return 0
    local pid=$(cat $1.pid)
    rm $1.pid; kill -TERM $pid; wait $pid
}
destroy() {
    local id pids=
    for id in "$@"; do pids="$pids $(cat $id.pid)"; done
    kill -9 $pids; wait $pids
    for id in "$@"; do rm -r $id.pid data/$id || return; done
}
ssh() {
    local id=$1; shift
    local line="$*"
    line=${line/\/var\/lib\/cordboard\/node/data/$id}
    case $line in
        "sudo systemctl start cordboard-node" | "sudo systemctl enable --now cordboard-node") start $id ;;
        "sudo systemctl stop cordboard-node") stop $id ;;
        "sudo systemctl restart cordboard-node") stop $id; start $id ;;
        "sudo rm -rf data/$id") rm -rf data/$id ;;
        "sudo -u cordboard cordboard recover "*" --yes") ${line#sudo -u cordboard } ;;
        # Without --yes, recovery is a dry run and must exit with an error.
        "sudo -u cordboard cordboard recover "*) ! ${line#sudo -u cordboard } ;;
        *) echo "the test cannot simulate: $line"; return 1 ;;
    esac
}
curl() { command curl --silent --fail --retry 60 --retry-delay 1 --retry-all-errors "$@"; }
"#;

const INSTALL: &str = r#"
$ cordboard certs ca --cluster acme --dir tls
...tls/ca.pem...tls/ca.key...
$ for id in n1 n2 n3; do cordboard certs node $id --dir tls; done
--cluster-ca tls/ca.pem --cluster-certificate tls/n1.pem --cluster-key tls/n1.key
--cluster-ca tls/ca.pem --cluster-certificate tls/n2.pem --cluster-key tls/n2.key
--cluster-ca tls/ca.pem --cluster-certificate tls/n3.pem --cluster-key tls/n3.key
$ cordboard certs gateway g1 --dir tls
--cluster-ca tls/ca.pem --cluster-certificate tls/g1.pem --cluster-key tls/g1.key
$ cordboard certs user olga --role admin --dir tls
--cluster-ca tls/ca.pem --cluster-certificate tls/user-olga.pem --cluster-key tls/user-olga.key
$ for id in n1 n2 n3; do start $id; done
$ export CORDCTL_ENDPOINT=10.0.0.1:7000,10.0.0.2:7000,10.0.0.3:7000 CORDCTL_CLUSTER_CA=tls/ca.pem
$ export CORDCTL_CLUSTER_CERTIFICATE=tls/user-olga.pem CORDCTL_CLUSTER_KEY=tls/user-olga.key
$ cordctl status
nodes:          3 of 3 up
shards:         2 of 2 have a leader
$ cordctl shard list
ID  ROLE       LEADER  REPLICAS ...
 0  directory  n...    n1,n2,n3 ...
 1  tenant     n...    n1,n2,n3 ...
$ run g1 cordboard gateway --sip 10.0.0.11:5060 --grpc 10.0.0.11:7000 --http 10.0.0.11:7001 --nodes $CORDCTL_ENDPOINT
$ printf '%s\n' 'kind: Trunk' 'name: carrier' 'addresses: [192.0.2.0/24]' '---' 'kind: Queue' 'name: support' '---' \
    'kind: Number' 'name: "5000"' 'route: { queue: support }' > centre.yaml
$ cordctl apply -f centre.yaml
applied as version 2: 3 created, 0 changed, 0 unchanged
$ cordctl gateway list
ID  STATE  CALLS  LEGS  SINCE (UTC)   SIP             SPOOL KIB
g1  up         0     0  ...           10.0.0.11:5060 ...
$ curl http://10.0.0.1:7001/metrics | grep '^cordboard_node_shard_leads' | sort
cordboard_node_shard_leads{shard="0"} ...
cordboard_node_shard_leads{shard="1"} ...
"#;

const N1_IS_UP: &str = "
$ cordctl node list
n1  up   ... 10.0.0.1:7000
";

const ADD_N5: &str = "
$ cordboard certs node n5 --dir tls
$ start n5
$ cordctl node list
n4  up  active ...
n5  up  active ...
";

const N5_HAS_EXITED: &str = "
$ wait $(cat n5.pid); echo exit code $?
exit code 78
$ tail -1 n5.log
cordboard: n5 was permanently removed from the cluster; you can delete its data, and a new node needs another ID
";

const LOSE_N4_AND_ADD_N6: &str = "
$ destroy n4
$ cordboard certs node n6 --dir tls
$ start n6
";

const RESTART_N2_AND_N3: &str = "
$ for id in n2 n3; do stop $id; start $id; sleep 3; done
";

const ADD_A_TENANT: &str = r"
$ printf '%s\n' 'kind: Tenant' 'name: globex' '---' 'kind: Queue' 'name: desk' 'tenant: globex' > globex.yaml
$ cordctl apply -f globex.yaml
applied as version 3: 2 created, 0 changed, 0 unchanged
$ cordctl tenant list
NAME    NUMBER  SHARD ...
main         1      1 ...
globex       2 ...
";

const A_TRUNCATED_BACKUP_IS_REJECTED: &str = "
$ head -c 1000 acme-monday.backup > half.backup; cordctl backup inspect half.backup || echo rejected
...cannot use the backup half.backup: the file is truncated; use a complete copy of the backup
rejected
";

const ROLES_AND_AUDIT: &str = "
$ cordboard certs user victor --role viewer --dir tls
--cluster-ca tls/ca.pem --cluster-certificate tls/user-victor.pem --cluster-key tls/user-victor.key
$ cordctl --cluster-certificate tls/user-victor.pem --cluster-key tls/user-victor.key \
    apply -f centre.yaml || echo denied
...victor may not call ...Admin/Apply: the certificate has the role viewer (allowed roles: ...)
denied
$ cordctl audit --verify
the audit log is intact: ... entries (1 to ...); hash of the last entry: ...
$ cordctl audit
... olga ... Apply ...
";

/// Commands that remove node n6 in preparation for the quorum-loss test. Afterwards node n1 has a
/// replica of every shard, so the whole cluster can be recovered from n1 alone.
const REMOVE_N6: &str = "
$ cordctl node drain n6 --wait
n6  drained ...
$ cordctl node remove n6 --wait
n6  removed ...
$ wait $(cat n6.pid); echo exit code $?
exit code 78
";

const EVERY_SHARD_HAS_THREE_REPLICAS: &str = "
$ cordctl shard list
ID  ROLE       LEADER  REPLICAS ...
 0  directory  n...    n1,n2,n3 ...
 1  tenant     n...    n1,n2,n3 ...
 2  tenant     n...    n1,n2,n3 ...
 3  tenant     n...    n1,n2,n3 ...
";

const THE_QUEUE_EXISTS: &str = "
$ cordctl get queue support -o yaml
kind: Queue
name: support
";

const THE_CLUSTER_IS_HEALTHY: &str = "
$ cordctl status
nodes:          3 of 3 up
shards:         4 of 4 have a leader
";

/// A Markdown file in `docs/`, together with its example commands that the test has not run yet.
pub(crate) struct DocumentationPage {
    name: &'static str,
    pub(crate) text: String,
    pub(crate) pending: Vec<DocumentedCommand>,
}

impl DocumentationPage {
    pub(crate) fn read(name: &'static str) -> anyhow::Result<Self> {
        let text = read_page(name)?;
        let pending = steps(&text)?;
        Ok(Self { name, text, pending })
    }

    /// Keeps the commands from one `##` heading up to another, because other tests run the rest.
    pub(crate) fn between(mut self, first: &str, end: &str) -> anyhow::Result<Self> {
        let line_of = |heading: &str| {
            let line = self.text.lines().position(|it| it.strip_prefix("## ") == Some(heading));
            line.with_context(|| format!("{} has no heading {heading:?}", self.name))
        };
        let lines = line_of(first)?..line_of(end)?;
        self.pending.retain(|step| lines.contains(&step.line));
        Ok(self)
    }

    /// Runs the commands between this heading and the next heading of any level.
    pub(crate) fn run(&mut self, shell: &mut DocCommandShell, heading: &str) -> anyhow::Result<()> {
        let name = self.name;
        let mut headings =
            self.text.lines().zip(1_usize..).filter(|(line, _)| line.starts_with("##"));
        let found = headings.find(|(line, _)| line.trim_start_matches('#').trim() == heading);
        let (_, first) = found.with_context(|| format!("{name} has no heading {heading:?}"))?;
        let lines = first..headings.next().map_or(usize::MAX, |(_, number)| number);
        let (section, rest): (Vec<DocumentedCommand>, Vec<DocumentedCommand>) =
            std::mem::take(&mut self.pending)
                .into_iter()
                .partition(|step| lines.contains(&step.line));
        self.pending = rest;
        ensure!(!section.is_empty(), "{name} has no commands under {heading:?}");
        section
            .iter()
            .try_for_each(|step| shell.run_step(step))
            .with_context(|| format!("{name}, {heading:?}"))
    }
}

/// Runs setup and verification commands that are not in the documentation. `transcript` has the
/// format of a Markdown `console` block.
fn run_script(shell: &mut DocCommandShell, transcript: &str) -> anyhow::Result<()> {
    steps(&format!("```console\n{}\n```", transcript.trim()))?
        .iter()
        .try_for_each(|step| shell.run_step(step))
}

#[test]
fn runbooks_work_as_documented() -> anyhow::Result<()> {
    let mut runbooks = DocumentationPage::read("guides/sres/runbooks.md")?;
    let mut upgrade = DocumentationPage::read("guides/sres/upgrade.md")?;
    let mut backup = DocumentationPage::read("guides/sres/backup.md")?
        .between("Take a backup", "Recover from the loss of a site")?;
    let binary = binary("cordboard")?;
    let shell = &mut DocCommandShell::open(
        binary.parent().context("the binary has no parent folder")?,
        &ADDRESSES,
    )?;
    let (code, output) = shell.run(MACHINES)?;
    ensure!(code == 0, "cannot define the shell functions: {output}");
    run_script(shell, INSTALL)?;

    runbooks.run(shell, "Restart a node")?;
    run_script(shell, N1_IS_UP)?;
    runbooks.run(shell, "Add a node")?;
    run_script(shell, ADD_N5)?;
    runbooks.run(shell, "Add shards")?;
    runbooks.run(shell, "Remove a node")?;
    run_script(shell, N5_HAS_EXITED)?;
    run_script(shell, LOSE_N4_AND_ADD_N6)?;
    runbooks.run(shell, "Use a new node ID")?;

    upgrade.run(shell, "Rolling upgrade")?;
    run_script(shell, RESTART_N2_AND_N3)?;
    upgrade.run(shell, "Finish the upgrade")?;

    run_script(shell, ADD_A_TENANT)?;
    runbooks.run(shell, "Move a tenant")?;
    backup.run(shell, "Take a backup")?;
    run_script(shell, A_TRUNCATED_BACKUP_IS_REJECTED)?;
    runbooks.run(shell, "Renew a certificate")?;
    run_script(shell, ROLES_AND_AUDIT)?;

    run_script(shell, REMOVE_N6)?;
    run_script(shell, EVERY_SHARD_HAS_THREE_REPLICAS)?;
    run_script(shell, "$ destroy n2 n3")?;
    runbooks.run(shell, "Recover from quorum loss")?;
    run_script(shell, THE_QUEUE_EXISTS)?;
    run_script(shell, "$ start n3")?;
    runbooks.run(shell, "Keep the node ID")?;
    run_script(shell, THE_CLUSTER_IS_HEALTHY)?;
    run_script(shell, EVERY_SHARD_HAS_THREE_REPLICAS)?;

    run_script(shell, "$ destroy n1 n2 n3 && for id in n1 n2 n3; do start $id; done")?;
    runbooks.run(shell, "Restore from a backup")?;
    run_script(shell, THE_QUEUE_EXISTS)?;
    run_script(shell, "$ stop g1\n$ kill -TERM $(cat n1.pid n2.pid n3.pid); wait")?;

    for DocumentationPage { name, pending, .. } in [runbooks, upgrade, backup] {
        ensure!(pending.is_empty(), "the test does not run these commands of {name}: {pending:?}");
    }
    Ok(())
}

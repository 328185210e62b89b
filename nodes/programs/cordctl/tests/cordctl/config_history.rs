//! Tests `apply --prune` and the configuration history commands.

use super::*;

#[test]
fn prune_without_a_terminal_requires_the_removal_count_or_yes() {
    let cluster = start_cluster();
    let dir = tempfile::tempdir().expect("the temporary directory is created");
    let path = dir.path().join("centre.yaml");
    fs::write(&path, "kind: Queue\n").expect("the write succeeds");
    let line = format!("apply --prune -f {}", path.display());
    let output = cluster.run(&line);
    assert_eq!((output.status.code(), stdout(&output).as_str()), (Some(1), ""));
    assert!(stderr(&output).starts_with("1 would go\n"), "{}", stderr(&output));
    let output = cluster.run(&format!("{line} --remove 1 --note tidy"));
    assert_eq!(
        stdout(&output),
        "KIND   NAME   CHANGE\nQueue  old    removed\nQueue  night  kept\n"
    );
    assert!(
        stderr(&output).ends_with("1 removed, 1 kept (modified since the last apply --prune)\n"),
        "{}",
        stderr(&output)
    );
    cluster.text(&format!("{line} --dry-run"));
    assert_eq!(
        cluster.run(&line.replace("--prune", "--remove 1")).status.code(),
        Some(2),
        "--remove without --prune is a usage error"
    );
    assert!(cluster.text(&format!("{line} --yes")).contains("old    removed"));
    let received = cluster.received.blocking_lock();
    let requests: Vec<_> = received
        .applies
        .iter()
        .map(|it| (it.prune, it.remove, it.dry_run, it.note.as_str()))
        .collect();
    assert_eq!(
        requests,
        [
            (true, 0, false, ""),
            (true, 1, false, "tidy"),
            (true, 0, true, ""),
            (true, 0, true, ""),
            (true, 1, false, "")
        ]
    );
}

#[test]
fn versions_are_listed_compared_and_restored() {
    let cluster = start_cluster();
    let expected = [
        "VERSION  AT (UTC)             BY    DOCUMENTS  NOTE",
        "      8  2023-11-14 22:13:20  anna          3  night shift[2J",
        "      7  -                    -             0  -",
    ]
    .join("\n")
        + "\n";
    assert_eq!(cluster.text("history"), expected);
    let versions = cluster.json("history");
    assert!(versions[1]["at_ms"].is_null() && versions[1]["version"] == 7, "{versions}");
    let changes = "KIND   NAME          CHANGE\nQueue  acme/support  changed\n\nQueue acme/support\n  version: 3 -> ";
    assert_eq!(cluster.text("history diff 3"), format!("{changes}0\n"));
    assert_eq!(cluster.text("history diff 3 5"), format!("{changes}5\n"));
    cluster.text("history restore 7 --note back");
    let output = cluster.run("history restore 6 --dry-run");
    assert_eq!(output.status.code(), Some(1));
    assert_eq!(
        stderr(&output),
        "cordctl: history restore: cannot use the requested configuration version\nversion 6: is not kept\n"
    );
    let received = cluster.received.blocking_lock();
    let requests: Vec<_> =
        received.restores.iter().map(|it| (it.number, it.dry_run, it.note.as_str())).collect();
    assert_eq!(requests, [(7, false, "back"), (6, true, "")]);
}

#[test]
fn restore_stays_in_its_tenant_while_an_earlier_release_leads() {
    let cluster = start_cluster();
    let refusal = stderr(&cluster.run("history restore 7 --yes --tenant acme"));
    assert!(refusal.contains("outside the tenant acme: Queue sales of main"), "{refusal}");
    assert!(cluster.received.blocking_lock().restores.iter().all(|it| it.dry_run));

    cluster.text("history restore 7 --yes --tenant main");
}

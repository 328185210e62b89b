//! The `cordboard recording-key` command, which creates master keys for call recordings.

// Printing to stdout is this command's purpose.
#![allow(clippy::print_stdout)]

use std::path::Path;

use anyhow::Context as _;

use crate::{
    cli_args::{MasterKeySecretArgs, RecordingKeyCommand},
    kubernetes_client::{KubernetesClient, KubernetesSecret},
};

/// Creates a key in a file or in a Kubernetes Secret, and prints what to do next.
pub(crate) async fn run(command: &RecordingKeyCommand) -> anyhow::Result<()> {
    match command {
        RecordingKeyCommand::Generate { file } => create_file(file),
        RecordingKeyCommand::Kubernetes(args) => {
            let api = KubernetesClient::in_cluster()?;
            ensure_secret(&api, &KubernetesClient::own_namespace()?, args).await
        }
    }
}

fn create_file(file: &Path) -> anyhow::Result<()> {
    let fingerprint = worker::create_master_key_file(file)?;
    println!(
        "Created the recording master key {fingerprint}. Start every worker with \
         --recording-master-key {}. Back up the file now: recordings cannot be played without it.",
        file.display()
    );
    Ok(())
}

/// Creates the Secret if it is missing and the recording store needs no earlier key. If two
/// instances run at once, Kubernetes lets only one of them create it.
async fn ensure_secret(
    api: &KubernetesClient,
    namespace: &str,
    args: &MasterKeySecretArgs,
) -> anyhow::Result<()> {
    let name = &args.secret;
    // The contents are not decoded, because an operator's own key file need not be UTF-8.
    if api.get(&format!("/api/v1/namespaces/{namespace}/secrets/{name}")).await?.is_some() {
        println!("secret {namespace}/{name}: exists, and is left unchanged");
        return Ok(());
    }

    let key = worker::generate_first_master_key(&args.recording_store, &args.outbound_http)
        .await
        .with_context(|| {
        format!("secret {namespace}/{name} is missing, and was not created")
    })?;

    let mut secret = KubernetesSecret::default();
    secret.files.insert(args.key.clone(), key.to_file_contents());
    api.put_secret(namespace, name, &secret).await?;
    println!(
        "secret {namespace}/{name}: created the recording master key {}; back up this secret, \
         because recordings cannot be played without it",
        key.fingerprint()
    );
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use serde_json::json;

    use super::*;
    use crate::{
        cli_args::CordboardCommand, kubernetes_client::mock::MockKubernetes, renamed_flags,
    };

    const SECRET: &str = "/api/v1/namespaces/calls/secrets/master";

    /// Runs the command line of the chart's Job in the namespace `calls`.
    async fn run_job(kubernetes: &MockKubernetes, store: &Path) -> anyhow::Result<()> {
        let line = format!(
            "cordboard recording-key kubernetes --secret=master --key=first --recording-store={}",
            store.display()
        );
        let parsed = renamed_flags::parse_from(line.split_whitespace())?;
        let CordboardCommand::RecordingKey(RecordingKeyCommand::Kubernetes(args)) = parsed.role
        else {
            anyhow::bail!("expected the recording-key kubernetes subcommand")
        };
        ensure_secret(&kubernetes.client, "calls", &args).await
    }

    fn write_object(store: &Path, folder: &str) -> anyhow::Result<()> {
        fs::create_dir_all(store.join(folder))?;
        Ok(fs::write(store.join(folder).join("object"), "encrypted")?)
    }

    #[tokio::test]
    async fn master_key_is_created_once() -> anyhow::Result<()> {
        let kubernetes = MockKubernetes::start().await;
        let store = tempfile::tempdir()?;
        write_object(store.path(), "unrelated/folder")?;

        run_job(&kubernetes, store.path()).await?;
        let secret = kubernetes.client.get_secret("calls", "master").await?.context("no Secret")?;
        assert!(secret.files["first"].starts_with("# Cordboard recording master key "));
        let created = kubernetes.objects().clone();

        run_job(&kubernetes, store.path()).await?;
        write_object(store.path(), "recordings/keys/main")?;
        run_job(&kubernetes, store.path()).await?;
        assert_eq!(*kubernetes.objects(), created);
        Ok(())
    }

    #[tokio::test]
    async fn operators_master_key_is_kept_without_asking_the_store() -> anyhow::Result<()> {
        let kubernetes = MockKubernetes::start().await;
        // The value is the byte order mark of UTF-16.
        let own = json!({ "data": { "other-name": "//4=" } });
        kubernetes.objects().insert(SECRET.to_owned(), own.clone());
        let not_a_folder = tempfile::NamedTempFile::new()?;

        run_job(&kubernetes, not_a_folder.path()).await?;
        assert_eq!(kubernetes.objects()[SECRET], own);
        Ok(())
    }

    #[tokio::test]
    async fn lost_master_key_is_not_replaced() -> anyhow::Result<()> {
        let kubernetes = MockKubernetes::start().await;
        // Before cluster version 15, a store has recordings but no tenant keys.
        for folder in ["recordings/keys/main", "recordings/1/2027-01-15"] {
            let store = tempfile::tempdir()?;
            write_object(store.path(), folder)?;

            let error = run_job(&kubernetes, store.path()).await.expect_err(folder);
            assert!(format!("{error:#}").contains("restore that key"), "{error:#}");
        }

        let not_a_folder = tempfile::NamedTempFile::new()?;
        run_job(&kubernetes, not_a_folder.path()).await.expect_err("the store is unreadable");
        assert!(kubernetes.objects().is_empty());
        Ok(())
    }
}

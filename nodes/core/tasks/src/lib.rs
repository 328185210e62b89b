//! The background tasks of a node's features. They prepare tasks for workers, and commit the results.
//!
//! Every node runs them, and most act only for the shards that the node leads. The API uses the same
//! modules to prepare the tasks that users ask for.

mod alert_evaluator;
mod campaign_dialler;
pub mod campaign_tasks;
pub mod conversation_hub;
mod database_journal;
mod directory_gauges;
mod email_delivery;
pub mod erasure_replay;
mod evaluation_sampling;
mod external_requests;
mod history_export;
pub mod history_gaps;
mod ivr_http_lookups;
mod job_coordinator;
pub mod outbound_http_context;
mod prompt_synthesis;
pub mod quality_documents;
pub mod recording_archive;
pub mod sms_delivery;
pub mod sso_client;
mod tenant_audit_tasks;
pub mod tenant_deletion;
mod transcription;
pub mod webhook_delivery;

use std::sync::Arc;

use node::{NodeConfig, NodeContext, quorum_recovery};
use proto::v1::ExternalServiceRequest;
use tokio::{sync::mpsc, task::JoinSet};

use crate::{
    campaign_dialler::CampaignDialler,
    conversation_hub::ConversationHubs,
    email_delivery::{AlertMailer, EmailPermits, ReportMailer, VoicemailMailer, VoicemailSender},
    erasure_replay::ErasureReplay,
    external_requests::ExternalRequestDispatcher,
    history_export::HistoryExport,
    ivr_http_lookups::HttpLookupRunner,
    job_coordinator::JobCoordinator,
    outbound_http_context::OutboundHttpContextBuilder,
    prompt_synthesis::PromptSynthesiser,
    recording_archive::{KeyMaintenance, RecordingTasks},
    sms_delivery::{SmsPolls, SmsTasks},
    transcription::TranscriptionTasks,
    webhook_delivery::WebhookTasks,
};

/// What the running tasks share with the API and with the node's shutdown.
pub struct FeatureTasks {
    /// The hubs through which the messages of conversations pass.
    pub conversations: ConversationHubs,
    email_permits: EmailPermits,
}

impl FeatureTasks {
    /// Spawns all tasks. One that handles audio or bulk data runs on the I/O runtime, so that it does
    /// not delay calls.
    pub fn spawn(
        config: &NodeConfig,
        context: &NodeContext,
        external_requests: mpsc::Receiver<(u32, ExternalServiceRequest)>,
        tasks: &mut JoinSet<()>,
    ) -> Self {
        let NodeContext { shards, dispatcher, audio_store, directory, metrics, io_runtime, .. } =
            context;

        spawn_database_tasks(config, context, tasks);
        spawn_job_coordinator(config, context, tasks);
        tasks.spawn_on(directory_gauges::run(shards.clone(), metrics.history.clone()), io_runtime);

        let synthesiser = PromptSynthesiser {
            dispatcher: dispatcher.clone(),
            audio_store: audio_store.clone(),
            directory: directory.clone(),
        };
        tasks.spawn_on(synthesiser.run(), io_runtime);

        // This task only finds the tenants that need a hub. The hubs run on the I/O runtime.
        let conversations = ConversationHubs::new(
            shards.clone(),
            dispatcher.clone(),
            metrics.conversation_hubs.clone(),
            io_runtime.clone(),
        );
        tasks.spawn(conversations.clone().run());

        let email_permits = EmailPermits::default();
        spawn_lookups_and_emails(
            config,
            context,
            external_requests,
            &email_permits,
            &conversations,
            tasks,
        );
        Self { conversations, email_permits }
    }

    /// Waits for the e-mails in progress. They need their workers, so the node stops after this.
    pub async fn finish(self) {
        self.email_permits.finish().await;
    }
}

fn spawn_database_tasks(config: &NodeConfig, context: &NodeContext, tasks: &mut JoinSet<()>) {
    let NodeContext { shards, records, dispatcher, metrics, .. } = context;

    let export = HistoryExport {
        shards: shards.clone(),
        records: records.clone(),
        dispatcher: dispatcher.clone(),
        metrics: metrics.history.clone(),
        campaign_metrics: metrics.campaigns.clone(),
    };
    // The export attaches the database, so no task reaches the database before it has started.
    let folder = config.dir.clone();
    tasks.spawn(async move {
        quorum_recovery::move_journal_ahead(&folder, &export.shards).await;
        Box::pin(export.run()).await;
    });

    // The journal and the dialler stay on the nodes, because they change replicated state.
    tasks.spawn(database_journal::relay_requests(shards.clone(), dispatcher.clone()));
    tasks.spawn(database_journal::check_regularly(shards.clone(), dispatcher.clone()));
    let dialler = CampaignDialler {
        shards: shards.clone(),
        dispatcher: dispatcher.clone(),
        metrics: metrics.campaigns.clone(),
    };
    tasks.spawn(dialler.run());

    let deleter =
        tenant_deletion::TenantDeleter { shards: shards.clone(), dispatcher: dispatcher.clone() };
    tasks.spawn(deleter.run());
}

/// The workers schedule the background jobs, for which the directory's leader supplies the keys and
/// the settings.
fn spawn_job_coordinator(config: &NodeConfig, context: &NodeContext, tasks: &mut JoinSet<()>) {
    let NodeContext { shards, dispatcher, audio_store, metrics, io_runtime, .. } = context;

    let recordings = RecordingTasks { shards: shards.clone(), dispatcher: dispatcher.clone() };
    tasks.spawn(KeyMaintenance::new(recordings.clone(), metrics.recordings.clone()).run());

    let sms = SmsTasks::new(config, shards, dispatcher);
    let coordinator = JobCoordinator {
        shards: shards.clone(),
        dispatcher: dispatcher.clone(),
        metrics: Arc::clone(metrics),
        erasures: ErasureReplay::new(shards.clone(), dispatcher.clone()),
        recordings,
        transcriptions: TranscriptionTasks {
            dispatcher: dispatcher.clone(),
            audio_store: audio_store.clone(),
        },
        webhooks: WebhookTasks::new(config, shards, dispatcher),
        sms: SmsPolls::new(sms, metrics.sms.clone()),
        state: Default::default(),
    };
    tasks.spawn_on(coordinator.run(), io_runtime);
}

/// Calls, alerts and scheduled reports need lookups and e-mails, which work without a database.
fn spawn_lookups_and_emails(
    config: &NodeConfig,
    context: &NodeContext,
    requests: mpsc::Receiver<(u32, ExternalServiceRequest)>,
    permits: &EmailPermits,
    hubs: &ConversationHubs,
    tasks: &mut JoinSet<()>,
) {
    let NodeContext { shards, dispatcher, audio_store, metrics, io_runtime, .. } = context;

    let reports = ReportMailer {
        dispatcher: dispatcher.clone(),
        shards: shards.clone(),
        permits: permits.clone(),
        metrics: metrics.emails.clone(),
    };
    tasks.spawn(reports.run());
    tasks.spawn(alert_evaluator::run(shards.clone()));

    let lookups = HttpLookupRunner::new(
        shards.clone(),
        dispatcher.clone(),
        OutboundHttpContextBuilder::new(config, shards.clone()),
        metrics.lookups.clone(),
    );
    let mailer = VoicemailMailer::new(VoicemailSender {
        dispatcher: dispatcher.clone(),
        audio_store: audio_store.clone(),
        hubs: hubs.clone(),
        permits: permits.clone(),
        metrics: metrics.emails.clone(),
    });
    let alerts = AlertMailer {
        dispatcher: dispatcher.clone(),
        shards: shards.clone(),
        permits: permits.clone(),
        metrics: metrics.emails.clone(),
    };
    tasks.spawn_on(
        ExternalRequestDispatcher::new(
            shards.clone(),
            requests,
            dispatcher.clone(),
            OutboundHttpContextBuilder::new(config, shards.clone()),
            lookups,
            mailer,
            alerts,
        )
        .run(),
        io_runtime,
    );
}

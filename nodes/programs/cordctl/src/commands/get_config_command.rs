//! Implements `cordctl get`, which prints the cluster's configuration. With `-o yaml`, it prints
//! the YAML that the server generated.

use std::{collections::HashMap, sync::LazyLock};

use api_types::TenantName;
use clap::{Args, ValueEnum, builder::PossibleValue};
use proto::v1::{
    Agent, Document, GetDocumentsRequest, ListQueuesRequest, Number, Queue, Trunk,
    admin_client::AdminClient, document,
};
use serde_json::{Map, Value};

use crate::{
    cli_error::CliError,
    cluster_connection::ClusterConnection,
    config_field_docs,
    json_output::impl_to_json,
    list_rendering::TableRow,
    output_rendering::{OutputFormat, OutputRenderer},
    selectors::{self, Selector},
    table_columns::TableColumn,
    terminal_text::sanitize_lines,
};

/// Print configuration documents.
///
/// The output of `-o yaml` and `-o json` can be passed back to `cordctl apply` unchanged. YAML
/// output contains the configuration documents separated by `---` lines. JSON output is an
/// array of documents, or a single document if you specify a name. SIP passwords are printed
/// only as digest authentication hashes (`ha1_md5` and `ha1_sha256`).
#[derive(Debug, Args)]
pub(crate) struct GetArgs {
    /// Kind of configuration document to print. If you omit the kind, cordctl prints the whole
    /// configuration.
    #[arg(value_enum, ignore_case = true)]
    pub(super) kind: Option<DocumentKindArg>,
    /// Name of the configuration document to print. If you omit the name, cordctl prints every
    /// document of the given kind.
    pub(crate) name: Option<String>,
}

pub(crate) const EXAMPLES: &str = "\
cordctl get queues
cordctl get queue support -o yaml > support.yaml
cordctl get agents -l team=north -o name
cordctl get -o yaml > centre.yaml                       # export the whole configuration
";

/// A command-line argument that names a kind of YAML configuration resource, such as `queue` or
/// `agent`.
#[derive(Debug, Clone, Copy)]
pub(crate) struct DocumentKindArg(pub(super) config::DocumentKind);

impl DocumentKindArg {
    /// Returns the name as it is written in the YAML `kind` field, such as `Queue`.
    pub(super) fn name(self) -> &'static str {
        self.0.name
    }
}

impl ValueEnum for DocumentKindArg {
    fn value_variants<'a>() -> &'a [Self] {
        static USER_KINDS: LazyLock<Vec<DocumentKindArg>> =
            LazyLock::new(|| config::DocumentKind::user_kinds().map(DocumentKindArg).collect());
        &USER_KINDS
    }

    fn to_possible_value(&self) -> Option<PossibleValue> {
        let [singular, plural] = self.0.cli_names;
        Some(PossibleValue::new(singular).aliases([plural, self.0.name]).help(self.0.description))
    }
}

pub(crate) async fn run(
    GetArgs { kind, name }: GetArgs,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let is_single = name.is_some();
    let kind = kind.map(|kind| kind.name().to_owned()).unwrap_or_default();
    let name = name.unwrap_or_default();
    let what = format!("get {kind} {name}").trim_end().to_owned();
    let mut response =
        cluster.send(&what, GetDocumentsRequest { kind, name }, AdminClient::get_documents).await?;
    if is_single && response.documents.is_empty() {
        return Err(not_found(what));
    }
    if response.documents.is_empty() {
        warn_of_unknown_tenant(&what, cluster).await;
    }
    if let Some(selector) = &output.options.selector {
        select(&mut response.documents, selector)?;
        response.yaml = config::to_yaml(&response.documents);
    }

    if output.format == OutputFormat::Yaml {
        return output.with_fingerprint(&response.yaml, sanitize_lines(&response.yaml));
    }
    let rows = response
        .documents
        .iter()
        .filter_map(ConfigDocumentSummary::from_document)
        .enumerate()
        .map(|(at, row)| ConfigDocumentSummary { at, ..row });
    let rows = output.sorted(rows.collect())?;
    let mut documents = match output.format {
        OutputFormat::Json => parse_yaml(&response.yaml).map_err(|error| {
            CliError::Local(format!(
                "{what}: cannot parse the YAML that the node returned: {error}"
            ))
        })?,
        _ => Vec::new(),
    };
    if documents.len() == rows.len() {
        documents = rows.iter().map(|row| std::mem::take(&mut documents[row.at])).collect();
    }
    let value = match (is_single, documents.len()) {
        (true, 1) => documents.remove(0),
        _ => Value::Array(documents),
    };
    let scope = cluster.tenant_scope();
    output.warn_of_ambiguous_names(scope, &rows);
    let text = output.show_rows(&value, &rows, |page| page.row_table(scope, &rows))?;
    output.with_fingerprint(&response.yaml, text)
}

/// Otherwise the export of a misspelt tenant would be empty without a word.
async fn warn_of_unknown_tenant(what: &str, cluster: &mut ClusterConnection) {
    if TenantName::new(&cluster.tenant()).is_default() {
        return;
    }
    // Unlike `GetDocuments`, this request fails for an unknown tenant.
    let queues = cluster.send(what, ListQueuesRequest::default(), AdminClient::list_queues).await;
    if let Err(CliError::NotFound { why, .. }) = queues {
        eprintln!("warning: {}", sanitize_lines(&why));
    }
}

/// Keeps the documents whose fields match, as `-o json` prints them. A field that it leaves out has its default.
fn select(documents: &mut Vec<Document>, selector: &Selector) -> Result<(), CliError> {
    let mut kinds =
        Vec::from_iter(documents.iter().filter_map(config::DocumentKind::of).map(|(kind, _)| kind));
    kinds.dedup();
    let fields = kinds
        .into_iter()
        .filter(|kind| kind.is_user_kind())
        .flat_map(|kind| config_field_docs::child_names(kind, &[]));
    let known = Vec::from_iter(
        fields.map(|it| config::standard_key(&it).to_owned()).chain(["kind".to_owned()]),
    );
    let unknown = selector.fields().find(|field| !known.iter().any(|it| it == field));
    if let Some(field) = unknown.filter(|_| !documents.is_empty()) {
        return Err(selectors::unknown_field(field, known));
    }

    let mut defaults = HashMap::new();
    let mut json = |document: &Document| {
        let mut fields: Map<String, Value> =
            serde_json::from_str(&config::to_json(document)?).ok()?;
        let kind = config::DocumentKind::of(document)?.0;
        for (name, value) in
            defaults.entry(kind.name).or_insert_with(|| config_field_docs::defaults(kind)).iter()
        {
            fields.entry(name.as_str()).or_insert_with(|| value.as_str().into());
        }
        fields.insert("tenant".into(), TenantName::new(&document.tenant).display_name().into());
        Some(Value::Object(fields))
    };
    documents.retain(|document| json(document).is_some_and(|it| selector.matches(&it)));
    Ok(())
}

/// Returns one document of the connection's tenant as YAML.
pub(super) async fn fetch_yaml(
    command: &str,
    kind: DocumentKindArg,
    name: &str,
    cluster: &mut ClusterConnection,
) -> Result<String, CliError> {
    let what = format!("{command} {} {name}", kind.name());
    let request = GetDocumentsRequest { kind: kind.name().to_owned(), name: name.to_owned() };
    match cluster.send(&what, request, AdminClient::get_documents).await {
        // An empty name selects all documents.
        Ok(response) if !response.documents.is_empty() && !name.is_empty() => Ok(response.yaml),
        Ok(_) | Err(CliError::NotFound { .. }) => {
            let why = format!(
                "the tenant {} has no such document; use --tenant for another one",
                cluster.tenant()
            );
            Err(CliError::NotFound { what, why })
        }
        Err(error) => Err(error),
    }
}

fn not_found(what: String) -> CliError {
    let why =
        "there is no such document in the configuration; run `cordctl get` to list all documents";
    CliError::NotFound { what, why: why.to_owned() }
}

/// A one-line summary of a configuration resource for terminal tables. JSON and YAML output contain
/// the whole resource.
struct ConfigDocumentSummary {
    /// Index of the resource in the server's response, used to put JSON output in the same order as
    /// the sorted rows.
    at: usize,
    kind: &'static str,
    name: String,
    tenant: String,
    what: String,
}

impl_to_json! { ConfigDocumentSummary => kind, name, tenant, what }

impl ConfigDocumentSummary {
    fn from_document(document: &Document) -> Option<Self> {
        let (kind, name) =
            config::DocumentKind::of(document).filter(|(kind, _)| kind.is_user_kind())?;
        let what = summarize_document_kind(document.kind.as_ref()?);
        Some(Self {
            at: 0,
            kind: kind.name,
            name: name.to_owned(),
            tenant: TenantName::new(&document.tenant).display_name().to_owned(),
            what,
        })
    }
}

impl TableRow for ConfigDocumentSummary {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::text("KIND", |it| it.kind.to_owned()),
        TableColumn::text("NAME", |it| it.name.clone()),
        TableColumn::<Self>::text("WHAT", |it| it.what.clone()).titled("SUMMARY"),
    ];
    const HAS_TENANT: bool = true;

    fn name(&self) -> String {
        self.name.clone()
    }

    fn tenant(&self) -> &str {
        &self.tenant
    }
}

fn parse_yaml(yaml: &str) -> Result<Vec<Value>, serde_saphyr::Error> {
    let mut options = serde_saphyr::Options::default();
    // The YAML parser's size limits are disabled, because a large contact centre's configuration
    // exceeds them and the gRPC response size is already limited.
    options.budget = None;
    serde_saphyr::from_multiple_with_options(yaml, options)
}

/// Returns a one-line summary of a configuration resource, or an empty string for kinds that have
/// none.
fn summarize_document_kind(document: &document::Kind) -> String {
    match document {
        document::Kind::Number(Number { flow, .. }) if !flow.is_empty() => {
            format!("to flow {flow}")
        }
        document::Kind::Number(Number { queue, .. }) => format!("to queue {queue}"),
        document::Kind::Queue(queue) => summarize_queue(queue),
        document::Kind::Agent(Agent { contact, queues, .. }) => {
            let queues: Vec<_> =
                queues.iter().map(|membership| membership.queue.as_str()).collect();
            let contact = if contact.is_empty() { "SIP registration" } else { contact };
            format!("{contact}, queues {}", queues.join(","))
        }
        document::Kind::Trunk(trunk) => summarize_trunk(trunk),
        document::Kind::Schedule(schedule) => format!("time zone {}", schedule.zone),
        document::Kind::Caller(caller) => format!("{} numbers", caller.numbers.len()),
        document::Kind::Forwarding(forwarding) => {
            format!("agent {}, {} rules", forwarding.agent, forwarding.rules.len())
        }
        document::Kind::Centre(centre) => format!("time zone {}", centre.zone),
        document::Kind::Inbox(inbox) => {
            let queue = inbox.route.as_ref().map_or("", |route| route.queue.as_str());
            format!("{}, to queue {queue}", inbox.r#type().word())
        }
        document::Kind::SavedReply(reply) if !reply.shortcut.is_empty() => {
            format!("shortcut /{}", reply.shortcut)
        }
        document::Kind::TenantItself(tenant) => tenant.placement.clone(),
        _ => String::new(),
    }
}

fn summarize_queue(queue: &Queue) -> String {
    let offer = match queue.channel() {
        proto::v1::Channel::Voice => "rings".to_owned(),
        channel => format!("{}, offers", channel.word()),
    };
    format!("{offer} {}s, wrap-up {}s", queue.ring_seconds, queue.wrap_up_seconds)
}

/// Summarises a trunk's inbound addresses, outbound hosts and registration.
fn summarize_trunk(trunk: &Trunk) -> String {
    let hosts: Vec<_> = trunk.hosts.iter().map(|host| host.host.as_str()).collect();
    let mut parts = Vec::new();
    if !trunk.addresses.is_empty() {
        parts.push(format!("from {}", trunk.addresses.join(",")));
    }
    if !hosts.is_empty() {
        parts.push(format!("to {}", hosts.join(",")));
        parts.push(if trunk.prefixes.is_empty() {
            "all numbers".to_owned()
        } else {
            trunk.prefixes.join(",")
        });
    }
    if let Some(registration) = &trunk.registration {
        parts.push(format!("registers {}", registration.aor));
    }
    parts.join("; ")
}

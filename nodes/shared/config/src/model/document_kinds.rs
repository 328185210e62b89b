//! The table of configuration document kinds (`Queue`, `Agent`, `Trunk` and so on), and the key
//! that identifies a document.

use std::{fmt, ops::Deref};

use api_types::Fields as _;
use api_types::v1::{Document, Report};

use crate::limits::TENANTS_MAX;

/// The kind of a configuration document. Kinds sort in the order of their fields in `Document`,
/// which is also the listing order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct DocumentKind(u8);

/// The static description of a document kind.
pub struct DocumentKindInfo {
    /// The kind's name in YAML.
    pub name: &'static str,
    /// The singular and plural names of the kind in `cordctl` commands, such as `queue` and
    /// `queues`.
    pub cli_names: [&'static str; 2],
    /// A short, user-facing description of the document kind, such as "A SIP trunk".
    pub description: &'static str,
    /// Whether documents of this kind belong to a tenant or to the whole cluster, and where their
    /// names must be unique.
    pub scope: DocumentScope,
    /// The maximum number of documents per tenant, or per cluster for cluster-wide kinds.
    pub max_count: usize,
}

/// Says whether a kind of configuration document belongs to a tenant or to the whole cluster, and
/// where its names must be unique.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DocumentScope {
    /// A document belongs to a tenant, and different tenants may use the same name.
    Tenant,
    /// The document belongs to a tenant, but its name must be unique across all tenants. This
    /// applies to phone numbers and agents, because an incoming call or a SIP login does not say
    /// which tenant it is for.
    TenantWithUniqueName,
    /// A document applies to all tenants.
    Cluster,
}

/// The fields of the protobuf message `Document` that do not hold a kind of document.
const COMMON_FIELDS: [&str; 4] = ["tenant", "title", "standard_keys", "unit"];

/// All configuration document kinds. The order must match the other fields of the protobuf message
/// `Document`, because [`DocumentKind`] indexes both. Each name is also that of the kind's message.
static KINDS: [DocumentKindInfo; 36] = [
    DocumentKindInfo {
        name: "Number",
        cli_names: ["number", "numbers"],
        description: "An inbound phone number (DID) and its routing",
        scope: DocumentScope::TenantWithUniqueName,
        max_count: 100_000,
    },
    DocumentKindInfo {
        name: "Queue",
        cli_names: ["queue", "queues"],
        description: "An ACD queue",
        scope: DocumentScope::Tenant,
        max_count: 10_000,
    },
    DocumentKindInfo {
        name: "Agent",
        cli_names: ["agent", "agents"],
        description: "An agent or another user of the web application",
        scope: DocumentScope::TenantWithUniqueName,
        max_count: 100_000,
    },
    DocumentKindInfo {
        name: "Trunk",
        cli_names: ["trunk", "trunks"],
        description: "A SIP trunk",
        scope: DocumentScope::Cluster,
        max_count: 10_000,
    },
    DocumentKindInfo {
        name: "Skill",
        cli_names: ["skill", "skills"],
        description: "A skill for skills-based routing",
        scope: DocumentScope::Tenant,
        max_count: 10_000,
    },
    DocumentKindInfo {
        name: "Schedule",
        cli_names: ["schedule", "schedules"],
        description: "Business hours",
        scope: DocumentScope::Tenant,
        max_count: 10_000,
    },
    DocumentKindInfo {
        name: "Zone",
        cli_names: ["zone", "zones"],
        description: "The rules of a time zone",
        scope: DocumentScope::Cluster,
        // The number of stored `Zone` documents is unlimited. `limits::ZONES_MAX` limits only the
        // time zones that are in use.
        max_count: usize::MAX,
    },
    DocumentKindInfo {
        name: "Caller",
        cli_names: ["caller", "callers"],
        description: "Routing rules for specific caller IDs",
        scope: DocumentScope::Tenant,
        max_count: 100_000,
    },
    DocumentKindInfo {
        name: "Forwarding",
        cli_names: ["forwarding", "forwardings"],
        description: "Call forwarding for an agent",
        scope: DocumentScope::Tenant,
        max_count: 100_000,
    },
    DocumentKindInfo {
        name: "Centre",
        cli_names: ["centre", "centres"],
        description: "Tenant-wide settings",
        scope: DocumentScope::Tenant,
        max_count: 1,
    },
    DocumentKindInfo {
        name: "Tenant",
        cli_names: ["tenant", "tenants"],
        description: "An isolated company",
        scope: DocumentScope::Cluster,
        max_count: TENANTS_MAX,
    },
    DocumentKindInfo {
        name: "Calendar",
        cli_names: ["calendar", "calendars"],
        description: "Holidays and other dates that schedules share",
        scope: DocumentScope::Tenant,
        max_count: 1_000,
    },
    DocumentKindInfo {
        name: "Region",
        cli_names: ["region", "regions"],
        description: "A group of caller ID prefixes",
        scope: DocumentScope::Tenant,
        max_count: 1_000,
    },
    DocumentKindInfo {
        name: "Team",
        cli_names: ["team", "teams"],
        description: "A group of agents with shared settings",
        scope: DocumentScope::Tenant,
        max_count: 10_000,
    },
    DocumentKindInfo {
        name: "Country",
        cli_names: ["country", "countries"],
        description: "The dialling rules of a country",
        scope: DocumentScope::Cluster,
        max_count: usize::MAX,
    },
    DocumentKindInfo {
        name: "Prompt",
        cli_names: ["prompt", "prompts"],
        description: "An audio prompt: a recording or text-to-speech",
        scope: DocumentScope::Tenant,
        max_count: 10_000,
    },
    DocumentKindInfo {
        name: "Flow",
        cli_names: ["flow", "flows"],
        description: "An IVR flow",
        scope: DocumentScope::Tenant,
        max_count: 1_000,
    },
    DocumentKindInfo {
        name: "Report",
        cli_names: ["report", "reports"],
        description: "A scheduled report that is sent by email",
        scope: DocumentScope::Tenant,
        max_count: 1_000,
    },
    DocumentKindInfo {
        name: "Webhook",
        cli_names: ["webhook", "webhooks"],
        description: "An HTTP endpoint that receives call and agent events",
        scope: DocumentScope::Tenant,
        max_count: 20,
    },
    DocumentKindInfo {
        name: "EvaluationForm",
        cli_names: ["evaluation-form", "evaluation-forms"],
        description: "A scorecard for quality evaluations",
        scope: DocumentScope::Tenant,
        max_count: 100,
    },
    DocumentKindInfo {
        name: "SamplingRule",
        cli_names: ["sampling-rule", "sampling-rules"],
        description: "A rule that assigns calls to quality evaluators",
        scope: DocumentScope::Tenant,
        max_count: 100,
    },
    DocumentKindInfo {
        name: "Category",
        cli_names: ["category", "categories"],
        description: "A rule that tags calls by the phrases in their transcripts",
        scope: DocumentScope::Tenant,
        max_count: 200,
    },
    DocumentKindInfo {
        name: "Campaign",
        cli_names: ["campaign", "campaigns"],
        description: "An outbound campaign that calls or texts a list of contacts",
        scope: DocumentScope::Tenant,
        max_count: 200,
    },
    DocumentKindInfo {
        name: "SmsProvider",
        cli_names: ["sms-provider", "sms-providers"],
        description: "An SMPP or HTTP account that sends and receives text messages",
        scope: DocumentScope::Tenant,
        max_count: 10,
    },
    DocumentKindInfo {
        name: "SmsTemplate",
        cli_names: ["sms-template", "sms-templates"],
        description: "The text of an SMS, with placeholders",
        scope: DocumentScope::Tenant,
        max_count: 500,
    },
    DocumentKindInfo {
        name: "Group",
        cli_names: ["group", "groups"],
        description: "An identity provider's group, with the team and role of its members",
        scope: DocumentScope::Tenant,
        max_count: 10_000,
    },
    DocumentKindInfo {
        name: "Inbox",
        cli_names: ["inbox", "inboxes"],
        description: "A chat widget, SMS number, mailbox or API through which customers write",
        scope: DocumentScope::Tenant,
        max_count: 200,
    },
    DocumentKindInfo {
        name: "SavedReply",
        cli_names: ["saved-reply", "saved-replies"],
        description: "A prepared text that agents insert into their replies",
        scope: DocumentScope::Tenant,
        max_count: 1_000,
    },
    DocumentKindInfo {
        name: "Site",
        cli_names: ["site", "sites"],
        description: "The address and callback number of a workplace, for emergency calls",
        scope: DocumentScope::Tenant,
        max_count: 20_000,
    },
    DocumentKindInfo {
        name: "Destination",
        cli_names: ["destination", "destinations"],
        description: "An external party in the agents' directory",
        scope: DocumentScope::Tenant,
        max_count: 1_000,
    },
    DocumentKindInfo {
        name: "Unit",
        cli_names: ["unit", "units"],
        description: "A business unit with admins and supervisors of its own",
        scope: DocumentScope::Tenant,
        max_count: 1_000,
    },
    DocumentKindInfo {
        name: "Role",
        cli_names: ["role", "roles"],
        description: "A built-in role that is narrowed to some scopes",
        scope: DocumentScope::Tenant,
        max_count: 200,
    },
    DocumentKindInfo {
        name: "RoutingProfile",
        cli_names: ["routing-profile", "routing-profiles"],
        description: "Queues and skills that agents of several teams share",
        scope: DocumentScope::Tenant,
        max_count: 10_000,
    },
    DocumentKindInfo {
        name: "RetiredName",
        cli_names: ["retired-name", "retired-names"],
        description: "The business unit of a deleted document",
        scope: DocumentScope::Tenant,
        max_count: usize::MAX,
    },
    DocumentKindInfo {
        name: "Table",
        cli_names: ["table", "tables"],
        description: "Rows of data that IVR flows and routing rules look up",
        scope: DocumentScope::Tenant,
        max_count: 100,
    },
    DocumentKindInfo {
        name: "Switch",
        cli_names: ["switch", "switches"],
        description: "An emergency switch that IVR flows and routing rules test",
        scope: DocumentScope::Tenant,
        max_count: 1_000,
    },
];

/// Returns the agent that a document describes, if it is an Agent document.
pub(crate) fn agent_in(document: &Document) -> Option<&api_types::v1::Agent> {
    if let Some(api_types::v1::document::Kind::Agent(agent)) = &document.kind {
        Some(agent)
    } else {
        None
    }
}

/// Returns what a message calls the kind with this YAML name, such as `evaluation form`.
#[must_use]
pub fn kind_noun(kind_name: &str) -> String {
    let kind = DocumentKind::from_name(kind_name);
    kind.map_or_else(|| kind_name.to_lowercase(), |kind| kind.cli_names[0].replace('-', " "))
}

impl DocumentKind {
    /// Returns the document kinds that users write in YAML, which excludes the generated ones.
    pub fn user_kinds() -> impl Iterator<Item = Self> {
        (0..).take(KINDS.len()).map(Self).filter(|kind| kind.is_user_kind())
    }

    /// Returns the kind with this YAML name.
    #[must_use]
    pub fn from_name(kind_name: &str) -> Option<Self> {
        (0..).zip(&KINDS).find(|(_, info)| info.name == kind_name).map(|(index, _)| Self(index))
    }

    /// Returns a document's kind and name. It is `None` only for a document without a kind, which
    /// no release writes.
    #[must_use]
    pub fn of(document: &Document) -> Option<(Self, &str)> {
        let body = document.kind.as_ref()?.inner();
        // The first protobuf field of every kind of document is its name.
        let api_types::Value::Text(name) = body.get(0) else { return None };
        Some((Self::from_name(body.message())?, name))
    }

    /// Returns the name of the field that holds this kind in the protobuf message `Document`.
    pub(crate) fn proto_field(self) -> &'static str {
        let names = Document::default().fields().iter().map(|field| field.name);
        let mut kinds = names.filter(|name| !COMMON_FIELDS.contains(name));
        kinds.nth(usize::from(self.0)).unwrap_or_default()
    }

    /// Returns whether users write documents of this kind. Other kinds are generated.
    #[must_use]
    pub fn is_user_kind(self) -> bool {
        !matches!(self.name, "Zone" | "Country" | "RetiredName")
    }

    /// Returns whether a document of this kind can have the field `unit`. The other kinds affect the
    /// whole tenant, except that a Forwarding follows its agent.
    #[must_use]
    pub fn can_join_unit(self) -> bool {
        self.is_shared_with_units()
            || matches!(
                self.name,
                "Number"
                    | "Queue"
                    | "Agent"
                    | "Team"
                    | "RoutingProfile"
                    | "Flow"
                    | "Report"
                    | "SamplingRule"
                    | "Campaign"
                    | "Inbox"
            )
    }

    /// Returns whether every business unit may read and use the documents of this kind that belong
    /// to no unit.
    #[must_use]
    pub fn is_shared_with_units(self) -> bool {
        matches!(
            self.name,
            "Skill"
                | "Schedule"
                | "Calendar"
                | "Region"
                | "Prompt"
                | "EvaluationForm"
                | "SmsTemplate"
                | "SavedReply"
                | "Site"
                | "Table"
                | "Switch"
        )
    }
}

impl Deref for DocumentKind {
    type Target = DocumentKindInfo;

    fn deref(&self) -> &DocumentKindInfo {
        &KINDS[usize::from(self.0)]
    }
}

impl fmt::Debug for DocumentKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)
    }
}

/// Returns the kind of document whose statistics a report contains.
#[must_use]
pub fn report_subject_kind(report: &Report) -> DocumentKind {
    let is_subject = |kind: &DocumentKind| kind.cli_names[0] == report.of().word();
    DocumentKind::user_kinds()
        .find(is_subject)
        .or_else(|| DocumentKind::from_name("Queue"))
        .expect("Queue is a known document kind")
}

/// The unique key of a configuration document. Keys sort in the order in which documents are
/// listed.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct ConfigKey {
    /// The document's kind.
    pub kind: DocumentKind,
    /// The tenant that owns the document. It is empty for the default tenant, `main`, and for kinds
    /// whose names are unique across tenants.
    pub tenant: String,
    /// The document's name, which is unique within its kind and tenant.
    pub name: String,
}

impl ConfigKey {
    /// Creates the key of a tenant's document.
    #[must_use]
    pub fn new(kind: DocumentKind, tenant: &str, name: String) -> Self {
        let tenant =
            if kind.scope == DocumentScope::Tenant { tenant.to_owned() } else { String::new() };
        Self { kind, tenant, name }
    }
}

/// Returns a document's key. It is `None` only for a document without a kind, which no release
/// writes.
#[must_use]
pub fn key(document: &Document) -> Option<ConfigKey> {
    let (kind, name) = DocumentKind::of(document)?;
    Some(ConfigKey::new(kind, &document.tenant, name.to_owned()))
}

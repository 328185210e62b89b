//! Builds the YAML configuration of the demo: all of it for a new cluster, and only the missing
//! parts for an existing cluster, so that the user's changes are preserved.

use std::{collections::BTreeSet, fs, io, net::SocketAddr, path::Path};

use proto::v1::SourceFile;

use crate::demo_command::{self, DemoPorts, demo_appointments, demo_carrier};

const DEMO_CONFIG: &str = include_str!("demo_centre.yaml");
pub(super) const DEMO_QUALITY: &str = include_str!("demo_quality.yaml");
const DEMO_CAMPAIGN: &str = include_str!("demo_campaign.yaml");
const DEMO_SHOP: &str = include_str!("demo_shop.yaml");
/// The sample contact list. Ofcom reserves its numbers for drama.
const DEMO_CONTACTS: &str = include_str!("demo_contacts.csv");
/// The name of the sample contact list in `--dir`.
pub(super) const CONTACTS_FILE: &str = "renewals.csv";

/// Writes the sample contact list, unless the file exists.
pub(super) fn write_contacts(dir: &Path) -> io::Result<()> {
    let file = dir.join(CONTACTS_FILE);
    if file.exists() { Ok(()) } else { fs::write(file, DEMO_CONTACTS) }
}

/// Returns the demo's YAML configuration for a new cluster. It includes the simulated agents, the
/// carrier, a campaign and the booking line if `demo` gives the ports of the simulation.
pub(super) fn for_new_cluster(demo: Option<DemoPorts>, can_record: bool) -> Vec<SourceFile> {
    let phones = demo.map(|ports| ports.phones);
    // A cluster that can record also has the history database that evaluations and campaigns need.
    let mut documents = match can_record {
        true => vec![DEMO_CONFIG.to_owned(), DEMO_QUALITY.to_owned()],
        false => vec![without_recording()],
    };
    documents.extend(demo.map(|ports| demo_appointments::documents(ports.calendar)));
    documents.extend(phones.map(demo_carrier::trunk_document));
    documents.extend(phones.filter(|_| can_record).map(|_| DEMO_CAMPAIGN.to_owned()));
    source_file("demo.yaml", documents)
        .into_iter()
        .chain(phones.map(demo_command::agent_documents))
        .collect()
}

/// Returns the address of the example CRM page without its path. For a browser, `localhost` is
/// another site than the desk's 127.0.0.1.
pub(super) fn example_crm_origin(desk: SocketAddr) -> String {
    format!("http://localhost:{}", desk.port())
}

/// Lets the example CRM page embed the phone of a new demo cluster.
pub(super) fn allow_example_crm(files: &mut [SourceFile], desk: SocketAddr) {
    let centre = "kind: Centre\nname: main\n";
    let with_origin = format!("{centre}embed_origins: [\"{}\"]\n", example_crm_origin(desk));
    for file in files {
        file.text = file.text.replace(centre, &with_origin);
    }
}

/// Gives the calls of a new demo cluster live transcripts. It needs an STT engine.
pub(super) fn enable_live_transcripts(files: &mut [SourceFile]) {
    let centre = "kind: Centre\nname: main\n";
    for file in files {
        file.text = file.text.replace(centre, &format!("{centre}live_transcripts: true\n"));
    }
}

/// Returns the web shop of a new demo cluster, whose chat widget is on the desk's page `/shop`. It
/// needs the history database and the recording store.
pub(super) fn shop(desk: SocketAddr) -> SourceFile {
    let origins = format!("\"{}\", \"http://{desk}\"", example_crm_origin(desk));
    SourceFile { name: "demo-shop.yaml".into(), text: DEMO_SHOP.replace("DESK_ORIGINS", &origins) }
}

/// Returns the YAML files that prepare an existing cluster for the demo. `present` is the cluster's
/// current configuration.
///
/// If the simulated agents already exist, only their SIP port is updated. Otherwise they are added,
/// along with any missing demo documents. The carrier's trunk and the booking line's IVR flow are
/// replaced if their ports are outdated.
pub(super) fn for_existing_cluster(present: &str, ports: DemoPorts) -> Vec<SourceFile> {
    let (present, phones) = (split_documents(present), ports.phones);
    let booking_flow = present
        .iter()
        .find(|document| kind_and_name(document) == ("Flow", demo_appointments::FLOW))
        .and_then(|flow| demo_appointments::with_port(flow, ports.calendar));
    let has_carrier = present.iter().any(|document| {
        kind_and_name(document) == ("Trunk", demo_carrier::TRUNK)
            && document.contains(&format!("port: {phones}"))
    });
    let carrier = (!has_carrier).then(|| demo_carrier::trunk_document(phones));
    let agents = present.iter().filter(|document| {
        demo_command::AGENTS.iter().any(|name| kind_and_name(document) == ("Agent", *name))
    });
    let mut agents = agents.peekable();
    if agents.peek().is_some() {
        return source_file(
            "demo-agents.yaml",
            agents
                .filter_map(|document| with_contact_port(document, phones))
                .chain(carrier)
                .chain(booking_flow),
        )
        .into_iter()
        .collect();
    }
    let known: BTreeSet<_> = present.iter().map(|document| kind_and_name(document)).collect();
    // The cluster may have a version without recording, or a retention period of its own.
    let missing = split_documents(&without_recording())
        .into_iter()
        .filter(|document| !known.contains(&kind_and_name(document)));
    source_file("demo.yaml", missing.chain(carrier).chain(booking_flow))
        .into_iter()
        .chain([demo_command::agent_documents(phones)])
        .collect()
}

fn without_recording() -> String {
    DEMO_CONFIG.split_inclusive('\n').filter(|line| !line.starts_with("recording")).collect()
}

/// Returns a simulated agent's YAML document with the port of its SIP contact changed to `port`.
/// Returns `None` if the port is already correct or the user has set another contact.
fn with_contact_port(document: &str, port: u16) -> Option<String> {
    let (_, name) = kind_and_name(document);
    let (former, now) = (format!("sip:{name}@127.0.0.1:"), demo_command::contact(name, port));
    let line =
        document.lines().find(|line| line.starts_with("contact:") && line.contains(&former))?;
    (field_value(line) != now).then(|| document.replace(line, &format!("contact: {now}")))
}

fn source_file(name: &str, documents: impl IntoIterator<Item = String>) -> Option<SourceFile> {
    let text = documents.into_iter().collect::<Vec<_>>().join("---\n");
    (!text.is_empty()).then(|| SourceFile { name: name.to_owned(), text })
}

/// Splits a YAML stream into its documents.
fn split_documents(text: &str) -> Vec<String> {
    let mut documents = vec![String::new()];
    for line in text.lines() {
        match documents.last_mut() {
            Some(document) if line != "---" => *document += &format!("{line}\n"),
            Some(_) | None => documents.push(String::new()),
        }
    }
    documents.retain(|document| !document.trim().is_empty());
    documents
}

/// Returns the `kind` and `name` fields of a YAML configuration document.
fn kind_and_name(document: &str) -> (&str, &str) {
    let read_field =
        |field: &str| document.lines().find(|line| line.starts_with(field)).map_or("", field_value);
    (read_field("kind:"), read_field("name:"))
}

fn field_value(line: &str) -> &str {
    line.split_once(':').map_or("", |(_, value)| value.trim().trim_matches(['"', '\'']))
}

#[cfg(test)]
mod tests {
    use super::*;

    const PORTS: DemoPorts = DemoPorts { phones: 5_080, calendar: 30_100 };

    /// Joins files into one YAML stream, as a cluster prints them.
    fn join_files(files: &[SourceFile]) -> String {
        files.iter().map(|file| file.text.as_str()).collect::<Vec<_>>().join("---\n")
    }

    #[test]
    fn new_cluster_gets_demo_agents_only_with_demo_phones() {
        let names =
            |files: Vec<SourceFile>| files.into_iter().map(|file| file.name).collect::<Vec<_>>();
        assert_eq!(names(for_new_cluster(None, true)), ["demo.yaml"]);
        assert_eq!(names(for_new_cluster(Some(PORTS), true)), ["demo.yaml", "demo-agents.yaml"]);
    }

    #[test]
    fn demo_documents_parse() {
        for can_record in [true, false] {
            let mut files = for_new_cluster(Some(PORTS), can_record);
            files.push(shop(SocketAddr::from(([127, 0, 0, 1], 8_080))));
            let parsed = config::parse(&files);
            assert!(parsed.is_ok(), "{:?}", parsed.err());
        }
    }

    #[test]
    fn demo_records_only_in_a_cluster_that_can() {
        assert!(join_files(&for_new_cluster(None, true)).contains("\nrecording: always\n"));
        assert!(!join_files(&for_new_cluster(None, false)).contains("\nrecording"));
        assert!(!join_files(&for_new_cluster(None, false)).contains("EvaluationForm"));
    }

    #[test]
    fn restart_only_updates_the_contacts_of_moved_demo_phones() {
        let present = join_files(&for_new_cluster(Some(PORTS), true));
        assert!(for_existing_cluster(&present, PORTS).is_empty());
        let own = present
            .replace(
                "name: demo2\ncontact: sip:demo2@127.0.0.1:5080",
                "name: demo2\ncontact: sip:me@192.0.2.1",
            )
            .replace("name: demo1\n", "name: demo1\nwrap_up_seconds: 7\n")
            .replace("contact: sip:demo3@127.0.0.1:5080", "contact: \"sip:demo3@127.0.0.1:5080\"");
        let [file]: [SourceFile; 1] =
            for_existing_cluster(&own, DemoPorts { phones: 6_080, calendar: 30_200 })
                .try_into()
                .expect("exactly one file is generated");
        let changed = split_documents(&file.text);
        assert_eq!(
            changed.iter().map(|document| kind_and_name(document).1).collect::<Vec<_>>(),
            ["demo1", "demo3", "demo4", "demo-carrier", "book-appointment"]
        );
        assert!(
            changed[0].contains("wrap_up_seconds: 7\ncontact: sip:demo1@127.0.0.1:6080\n"),
            "{}",
            changed[0]
        );
        assert!(changed[1].contains("contact: sip:demo3@127.0.0.1:6080\n"), "{}", changed[1]);
    }

    #[test]
    fn demo_adds_only_missing_documents_to_a_custom_configuration() {
        let own = "kind: Queue\nname: support\nring_seconds: 9\n---\nkind: Number\nname: '5000'\nroute:\n  queue: support\n";
        let files = for_existing_cluster(own, PORTS);
        let added = join_files(&files);
        let keys: Vec<_> = split_documents(&added)
            .into_iter()
            .map(|document| format!("{:?}", kind_and_name(&document)))
            .collect();
        assert!(!keys.contains(&"(\"Queue\", \"support\")".to_owned()), "{keys:?}");
        assert!(!keys.contains(&"(\"Number\", \"5000\")".to_owned()), "{keys:?}");
        for needed in ["(\"Queue\", \"sales\")", "(\"Number\", \"5001\")", "(\"Agent\", \"demo4\")"]
        {
            assert!(keys.contains(&needed.to_owned()), "{needed}: {keys:?}");
        }
    }
}

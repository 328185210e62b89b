//! The centre's two business units. Callers are transferred between them, and some agents serve both.

/// Each unit with its queues. An agent belongs to the unit of their first queue.
pub(crate) const UNITS: [(&str, &[&str]); 2] = [
    ("service", &["support", "reception", "returns", "unstaffed"]),
    ("finance", &["billing", "accounts", "renewals"]),
];

pub(crate) fn unit_of(queues: &[&str]) -> Option<&'static str> {
    let first = queues.first()?;
    UNITS.iter().find(|(_, own)| own.contains(first)).map(|it| it.0)
}

/// Adds the units to the centre's documents, and puts the queues into them.
pub(super) fn divide(mut documents: String) -> String {
    for (unit, queues) in UNITS {
        for queue in queues {
            let start = format!("kind: Queue, name: {queue},");
            documents = documents.replace(&start, &format!("{start} unit: {unit},"));
        }
        documents += &format!("\n---\n{{ kind: Unit, name: {unit} }}");
    }
    documents
}

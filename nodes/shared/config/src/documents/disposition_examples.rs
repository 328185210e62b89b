//! Parses and prints the example requests of a queue's dispositions.

use api_types::v1::DispositionExamples;

use crate::limits::{DISPOSITION_EXAMPLES_MAX, DISPOSITIONS_WITH_EXAMPLES_MAX};
use crate::yaml::{
    parse_diagnostics::ParseDiagnostics,
    yaml_builder::{YamlMappingBuilder, YamlOutput},
    yaml_field_reader::YamlFieldReader,
    yaml_value_readers::read_items,
};

const FIELD: &str = "disposition_examples";
const EXAMPLE: &str = "{ disposition: Billing, examples: [I was charged twice.] }";

pub(super) fn parse(
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Vec<DispositionExamples> {
    let Some(node) = fields.take(FIELD, diagnostics) else { return Vec::new() };
    let line = node.line;
    let mut list = Vec::<DispositionExamples>::new();
    for (path, node) in read_items(node, FIELD, DISPOSITIONS_WITH_EXAMPLES_MAX, diagnostics) {
        let reader = YamlFieldReader::with_example(node, &path, EXAMPLE, diagnostics);
        let Some(mut item) = reader else { continue };
        let errors = diagnostics.errors.len();
        let mut entry = DispositionExamples::default();
        item.check_required("disposition", "one of the queue's dispositions", diagnostics);
        item.scalar_fields(&mut entry, diagnostics);

        let has_blank = entry.examples.iter().any(|example| example.trim().is_empty());
        if diagnostics.errors.len() == errors && (entry.examples.is_empty() || has_blank) {
            let problem = "the disposition has no examples, or an empty one";
            diagnostics.report(item.line(), &item.path_of("examples"), problem, EXAMPLE);
        }
        if list.iter().any(|earlier| earlier.disposition == entry.disposition) {
            let path = item.path_of("disposition");
            let allowed = "each disposition once";
            diagnostics.report_input(
                item.line(),
                &path,
                &entry.disposition,
                "is listed twice",
                allowed,
            );
        }
        item.finish(diagnostics);
        list.push(entry);
    }

    let count: usize = list.iter().map(|entry| entry.examples.len()).sum();
    if count > DISPOSITION_EXAMPLES_MAX {
        let problem = format!("the queue has too many examples: {count}");
        diagnostics.report(line, FIELD, problem, format!("up to {DISPOSITION_EXAMPLES_MAX}"));
    }
    list
}

pub(super) fn print(entry: &DispositionExamples) -> YamlOutput {
    YamlMappingBuilder::default().scalar_fields(entry).build()
}

//! Parses and prints EvaluationForm documents.

use std::collections::BTreeSet;

use api_types::v1::{EvaluationForm, EvaluationOption, EvaluationQuestion, EvaluationSection};

use crate::limits::{FORM_OPTIONS_MAX, FORM_QUESTIONS_MAX, FORM_SECTIONS_MAX, NAME_ALLOWED};
use crate::yaml::{
    parse_diagnostics::ParseDiagnostics, yaml_builder::YamlMappingBuilder,
    yaml_field_reader::YamlFieldReader, yaml_value_readers::read_items,
};

/// The options of a question that lists none, with their points.
const DEFAULT_OPTIONS: [(&str, u32); 2] = [("yes", 1), ("no", 0)];

/// A list whose items are mappings with a name, such as the sections of a form.
pub(super) struct NamedList {
    pub(super) field: &'static str,
    pub(super) max_items: usize,
    pub(super) example: &'static str,
}

const SECTIONS: NamedList = NamedList {
    field: "sections",
    max_items: FORM_SECTIONS_MAX,
    example: "{ name: opening, questions: [...] }",
};
const QUESTIONS: NamedList = NamedList {
    field: "questions",
    max_items: FORM_QUESTIONS_MAX,
    example: "{ name: greeting, weight: 2 }",
};
const OPTIONS: NamedList = NamedList {
    field: "options",
    max_items: FORM_OPTIONS_MAX,
    example: "{ name: good, points: 2 }",
};

pub(crate) fn parse_form(
    name: String,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> EvaluationForm {
    let (errors, mut questions) = (diagnostics.errors.len(), BTreeSet::new());
    let sections =
        SECTIONS.parse(fields, &mut BTreeSet::new(), diagnostics, |name, fields, diagnostics| {
            let mut section = EvaluationSection { name, ..EvaluationSection::default() };
            fields.scalar_fields(&mut section, diagnostics);
            section.questions =
                QUESTIONS.parse(fields, &mut questions, diagnostics, parse_question);
            section
        });
    let line = fields.line_of("sections").unwrap_or_else(|| fields.line());
    let weighted = sections.iter().filter(|section| section.weight > 0).count();
    if diagnostics.errors.len() == errors && weighted > 0 && weighted < sections.len() {
        let allowed = "a weight on every section, or on none";
        diagnostics.report(line, "sections", "only some sections have a weight", allowed);
    }
    if questions.len() > FORM_QUESTIONS_MAX {
        let message = format!("the form has too many questions: {}", questions.len());
        diagnostics.report(line, "sections", message, format!("up to {FORM_QUESTIONS_MAX}"));
    }
    EvaluationForm { name, sections, ..EvaluationForm::default() }
}

fn parse_question(
    name: String,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> EvaluationQuestion {
    let mut question = EvaluationQuestion { name, ..EvaluationQuestion::default() };
    fields.scalar_fields(&mut question, diagnostics);
    let Some(line) = fields.line_of("options") else {
        // Asking for the field lists it in the error for an unknown one.
        fields.take("options", diagnostics);
        let option = |(name, points): (&str, u32)| EvaluationOption {
            name: name.to_owned(),
            text: String::new(),
            points,
        };
        return EvaluationQuestion { options: DEFAULT_OPTIONS.map(option).into(), ..question };
    };
    let errors = diagnostics.errors.len();
    question.options =
        OPTIONS.parse(fields, &mut BTreeSet::new(), diagnostics, |name, fields, diagnostics| {
            let mut option = EvaluationOption { name, ..EvaluationOption::default() };
            fields.scalar_fields(&mut option, diagnostics);
            option
        });
    let points = || question.options.iter().map(|option| option.points);
    let (problem, allowed) = if diagnostics.errors.len() > errors {
        return question;
    } else if points().all(|points| points == 0) {
        ("no option earns any points", "at least one option with `points` above 0")
    } else if question.critical && points().all(|points| points > 0) {
        ("the question is critical, but no answer can fail it", "at least one option with 0 points")
    } else {
        return question;
    };
    diagnostics.report(line, &fields.path_of("options"), problem, allowed);
    question
}

impl NamedList {
    /// Reads the list, which must not be empty. `names` holds the names that are already taken.
    pub(super) fn parse<T>(
        &self,
        fields: &mut YamlFieldReader,
        names: &mut BTreeSet<String>,
        diagnostics: &mut ParseDiagnostics<'_>,
        mut parse_item: impl FnMut(String, &mut YamlFieldReader, &mut ParseDiagnostics<'_>) -> T,
    ) -> Vec<T> {
        let (path, errors) = (fields.path_of(self.field), diagnostics.errors.len());
        let allowed = format!("a list of items such as {}", self.example);
        let Some(node) = fields.require(self.field, &allowed, diagnostics) else {
            return Vec::new();
        };
        let (line, mut items) = (node.line, Vec::new());
        for (path, node) in read_items(node, &path, self.max_items, diagnostics) {
            let reader = YamlFieldReader::with_example(node, &path, self.example, diagnostics);
            let Some(mut item) = reader else { continue };
            let name = item.required_name("name", NAME_ALLOWED, diagnostics);
            if !name.is_empty() && !names.insert(name.clone()) {
                diagnostics.report_input(
                    item.line(),
                    &item.path_of("name"),
                    &name,
                    "is used twice",
                    "each name once",
                );
            }
            items.push(parse_item(name, &mut item, diagnostics));
            item.finish(diagnostics);
        }
        if items.is_empty() && diagnostics.errors.len() == errors {
            diagnostics.report(line, &path, "the list is empty", allowed);
        }
        items
    }
}

pub(crate) fn print_form(form: &EvaluationForm) -> YamlMappingBuilder {
    let named = |name: &str| YamlMappingBuilder::default().text("name", name);
    let option = |option: &EvaluationOption| named(&option.name).scalar_fields(option).build();
    let question = |question: &EvaluationQuestion| {
        let mapping = named(&question.name).scalar_fields(question);
        mapping.list("options", question.options.iter().map(option)).build()
    };
    let section = |section: &EvaluationSection| {
        let mapping = named(&section.name).scalar_fields(section);
        mapping.list("questions", section.questions.iter().map(question)).build()
    };
    YamlMappingBuilder::document("EvaluationForm", &form.name)
        .scalar_fields(form)
        .list("sections", form.sections.iter().map(section))
}

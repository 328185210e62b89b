//! Reads the panels' queries from the JSON files that Grafana loads.

use std::{fs, path::Path};

use anyhow::Context as _;
use serde_json::Value;

const FOLDER: &str = "../k8s/dashboards";

/// One query of a panel.
#[derive(Clone, Debug)]
pub(super) struct PanelQuery {
    /// The dashboard's file name and the panel's title, such as `sms/Queue`.
    pub(super) panel: String,
    pub(super) language: Language,
    pub(super) has_exemplars: bool,
    text: String,
    legend: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Language {
    PromQl,
    TraceQl,
}

impl PanelQuery {
    /// Returns the query with these values in the place of its variables.
    pub(super) fn text(&self, variables: &[(&str, &str)]) -> String {
        variables.iter().fold(self.text.clone(), |text, (name, value)| text.replace(name, value))
    }

    /// Returns the name under which the panel shows a series of a Prometheus response.
    pub(super) fn legend(&self, series: &Value) -> String {
        let fill_in = |part: &str| match part.split_once("}}") {
            Some((label, rest)) => {
                format!("{}{rest}", series["metric"][label].as_str().unwrap_or_default())
            }
            None => part.to_owned(),
        };
        let legend: String = self.legend.split("{{").map(fill_in).collect();
        legend.split_whitespace().collect::<Vec<_>>().join(" ")
    }
}

/// Returns the queries of all panels, and those that fill the menus of variables.
pub(super) fn read_queries() -> anyhow::Result<Vec<PanelQuery>> {
    let mut queries = Vec::new();
    for entry in fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join(FOLDER))? {
        let path = entry?.path();
        let name = path.file_stem().context("the file has no name")?.to_string_lossy();
        let dashboard: Value = serde_json::from_str(&fs::read_to_string(&path)?)?;

        for panel in list(&dashboard["panels"])? {
            let title = format!("{name}/{}", text(&panel["title"])?);
            for target in list(&panel["targets"])? {
                queries.push(panel_query(&title, target)?);
            }
        }

        let variables = list(&dashboard["templating"]["list"])?;
        for variable in variables.iter().filter(|variable| variable["type"] == "query") {
            queries.push(variable_query(&name, variable)?);
        }
    }
    Ok(queries)
}

fn panel_query(panel: &str, target: &Value) -> anyhow::Result<PanelQuery> {
    let (language, query) = match target["datasource"]["type"].as_str() {
        Some("tempo") => (Language::TraceQl, &target["query"]),
        _ => (Language::PromQl, &target["expr"]),
    };
    Ok(PanelQuery {
        panel: panel.to_owned(),
        language,
        has_exemplars: target["exemplar"] == true,
        text: text(query)?.to_owned(),
        legend: target["legendFormat"].as_str().unwrap_or_default().to_owned(),
    })
}

/// Translates Grafana's `label_values(SELECTOR, LABEL)` into PromQL.
fn variable_query(dashboard: &str, variable: &Value) -> anyhow::Result<PanelQuery> {
    let query = text(&variable["query"])?;
    let arguments = query.strip_prefix("label_values(").and_then(|rest| rest.strip_suffix(')'));
    let (selector, label) = arguments
        .and_then(|arguments| arguments.rsplit_once(", "))
        .with_context(|| format!("{query} is not a call of label_values"))?;

    // A series that lacks the label adds no value to the menu, so it is left out.
    let values = format!("group by ({label}) ({selector}) unless on ({label}) vector(1)");
    Ok(PanelQuery {
        panel: format!("{dashboard}/${}", text(&variable["name"])?),
        language: Language::PromQl,
        has_exemplars: false,
        text: values,
        legend: String::new(),
    })
}

fn list(value: &Value) -> anyhow::Result<&[Value]> {
    let items = value.as_array().filter(|items| !items.is_empty());
    items.map(Vec::as_slice).with_context(|| format!("{value} is not a list with items"))
}

fn text(value: &Value) -> anyhow::Result<&str> {
    value.as_str().with_context(|| format!("{value} is not a string"))
}

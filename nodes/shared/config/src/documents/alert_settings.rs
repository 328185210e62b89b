//! Parses and prints the field `alerts` of Queue and Centre documents.

use api_types::v1::{AlertMetric, AlertSettings, AlertThreshold};

use crate::yaml::{
    parse_diagnostics::ParseDiagnostics, yaml_builder::YamlMappingBuilder,
    yaml_field_reader::YamlFieldReader,
};

const PERCENT_MAX: u32 = 100;

/// Parses the field `alerts`. Only the tenant-wide settings may have thresholds for agents.
pub(crate) fn parse_alerts(
    fields: &mut YamlFieldReader,
    is_tenant_wide: bool,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<AlertSettings> {
    let node = fields.take("alerts", diagnostics)?;
    let example = "{ longest_wait_seconds: { warning: 60, critical: 180 } }";
    let mut alerts = YamlFieldReader::with_example(node, "alerts", example, diagnostics)?;
    let mut settings = AlertSettings::from_fn(|metric| {
        let (threshold, line) = parse_threshold(&mut alerts, metric, diagnostics)?;
        if let Some((problem, allowed)) = find_problem(metric, threshold, is_tenant_wide) {
            diagnostics.report(line, &alerts.path_of(metric.setting_name()), problem, allowed);
        }
        Some(threshold)
    });
    alerts.scalar_fields(&mut settings, diagnostics);
    alerts.finish(diagnostics);
    (settings != AlertSettings::default()).then_some(settings)
}

/// Returns a metric's threshold and its line.
fn parse_threshold(
    alerts: &mut YamlFieldReader,
    metric: AlertMetric,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<(AlertThreshold, u32)> {
    let node = alerts.take(metric.setting_name(), diagnostics)?;
    let (path, line) = (alerts.path_of(metric.setting_name()), node.line);
    let example = "{ warning: 5, critical: 10 }, where 0 turns a level off";
    let mut levels = YamlFieldReader::with_example(node, &path, example, diagnostics)?;
    let mut threshold = AlertThreshold::default();
    levels.scalar_fields(&mut threshold, diagnostics);
    levels.finish(diagnostics);
    Some((threshold, line))
}

/// Returns what is wrong with a threshold, and what is allowed instead.
fn find_problem(
    metric: AlertMetric,
    AlertThreshold { warning, critical }: AlertThreshold,
    is_tenant_wide: bool,
) -> Option<(&'static str, &'static str)> {
    let has_both = warning > 0 && critical > 0;
    let reversed = "the critical level would be reached before the warning level";
    if metric.is_of_agent() && !is_tenant_wide {
        Some(("a queue has no thresholds for agents", "only in the Centre document"))
    } else if metric == AlertMetric::ServiceLevel && warning.max(critical) > PERCENT_MAX {
        Some(("a level is more than 100 percent", "levels from 0 to 100"))
    } else if has_both && metric.is_minimum() && critical > warning {
        Some((reversed, "a critical level that is at most the warning level"))
    } else if has_both && !metric.is_minimum() && critical < warning {
        Some((reversed, "a critical level that is at least the warning level"))
    } else {
        None
    }
}

impl YamlMappingBuilder {
    /// Adds the field `alerts`, if it is set.
    pub(crate) fn alerts(self, settings: Option<&AlertSettings>) -> Self {
        let Some(settings) = settings else { return self };
        let mut alerts = Self::default();
        for metric in AlertMetric::all() {
            if let Some(threshold) = settings.threshold_of(metric) {
                let levels = Self::default().scalar_fields(&threshold).build();
                alerts = alerts.with(metric.setting_name(), levels);
            }
        }
        self.with("alerts", alerts.scalar_fields(settings).build())
    }
}

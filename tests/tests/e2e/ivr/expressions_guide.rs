//! Runs the worked example of the guide to expressions.

use anyhow::ensure;
use tests::processes::test_tenant::TestTenant;

use super::slots_guide::between;

const GUIDE: &str = include_str!("../../../../docs/reference/expressions.md");

#[test]
fn guides_calls_reach_the_listed_queues() -> anyhow::Result<()> {
    let tenant = TestTenant::lease()?;
    tenant.configure(between(GUIDE, "```yaml\n", "```")?)?;

    let rows = between(GUIDE, "| Dialled | Amount | Queue | Why |\n|---|---|---|---|\n", "\n\n")?;
    ensure!(rows.lines().count() == 4);
    for row in rows.lines() {
        let cells: Vec<&str> = row.split('|').map(str::trim).collect();
        let trace =
            tenant.query(&["flow", "try", cells[1], "--dtmf", &format!("{}#", cells[2])])?;
        let last = trace.as_array().and_then(|events| events.last()?["what"].as_str());
        ensure!(last == Some(&format!("in queue {}", cells[3])), "{row}: {trace:#}");
    }
    Ok(())
}

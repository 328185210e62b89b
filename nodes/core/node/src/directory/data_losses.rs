//! Keeps the reports of lost data until an admin acknowledges them. An acknowledged report stays
//! for as long as there is room, so that a sender who repeats it does not raise it again.

use cluster_version::Feature;
use proto::v1::{Audit, DataLoss, Rejection, RejectionCode};

use super::{Directory, reject};

/// The most reports that are kept. The audit log has all of them.
const LOSSES_MAX: usize = 200;
/// The most bytes in the texts of one report.
const TEXT_BYTES_MAX: usize = 500;

impl Directory {
    /// Returns the losses that no admin has acknowledged, oldest first.
    pub fn losses(&self) -> impl Iterator<Item = &DataLoss> {
        self.losses.iter().filter(|loss| !loss.is_acknowledged)
    }

    /// Returns true if a report adds nothing to an earlier one.
    pub(crate) fn knows_loss(&self, loss: &DataLoss) -> bool {
        self.losses.iter().any(|known| {
            let has_grown = loss.until_ms > known.until_ms
                || loss.what == known.what && loss.amount > known.amount;
            is_same(known, loss) && !has_grown
        })
    }

    pub(super) fn report_loss(&mut self, loss: DataLoss) -> Result<(), Rejection> {
        let why = "reports of lost data need cluster version 16; run `cordctl upgrade finish`";
        self.require(Feature::DataLosses, why)?;
        if loss.tenant.len() + loss.source.len() + loss.what.len() > TEXT_BYTES_MAX {
            return Err(reject(RejectionCode::Invalid, "the report of lost data is too long"));
        }
        if self.knows_loss(&loss) {
            return Ok(());
        }

        self.write_audit(loss_audit(&loss))?;
        self.losses.retain(|known| !is_same(known, &loss));
        if self.losses.len() >= LOSSES_MAX {
            // One source's many reports must not push out another's only one.
            let acknowledged = self.losses.iter().position(|known| known.is_acknowledged);
            let own = self.losses.iter().position(|known| known.source == loss.source);
            self.losses.remove(acknowledged.or(own).unwrap_or(0));
        }
        self.losses.push(DataLoss { is_acknowledged: false, ..loss });
        Ok(())
    }

    /// Acknowledges the losses of the tenant with this display name, or all if it is empty.
    pub(super) fn acknowledge_losses(&mut self, selection: &str) {
        for loss in &mut self.losses {
            loss.is_acknowledged |= selection.is_empty() || loss.tenant == selection;
        }
    }
}

/// Says what was lost, how much of it, and from which period.
#[must_use]
pub fn describe_loss(loss: &DataLoss) -> String {
    let DataLoss { tenant, source, what, amount, .. } = loss;
    let [from, until] = [loss.from_ms, loss.until_ms]
        .map(|ms| format!("{}:{:02}", config::format_local_minute(ms, 0), ms / 1_000 % 60));
    let owner = if tenant.is_empty() { String::new() } else { format!("tenant {tenant}: ") };
    format!("{owner}{source} lost {amount} {what} between {from} and {until} UTC")
}

pub(crate) fn loss_audit(loss: &DataLoss) -> Audit {
    Audit {
        who: "cordboard".into(),
        role: "node".into(),
        method: "Cluster.DataLoss".into(),
        subject: describe_loss(loss),
        outcome: "done".into(),
        ..Audit::default()
    }
}

fn is_same(one: &DataLoss, other: &DataLoss) -> bool {
    one.tenant == other.tenant && one.source == other.source && one.from_ms == other.from_ms
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::directory::tests::at_cluster_version;

    fn loss(source: &str, from_ms: u64, amount: u64) -> DataLoss {
        DataLoss {
            source: source.into(),
            what: "records".into(),
            amount,
            from_ms,
            until_ms: 65_000,
            ..DataLoss::default()
        }
    }

    #[test]
    fn a_loss_is_audited_once_and_stays_until_it_is_acknowledged() {
        at_cluster_version(15).report_loss(loss("shard 1", 0, 7)).expect_err("it needs version 16");
        let mut directory = at_cluster_version(16);
        directory.report_loss(loss("shard 1", 0, 7)).expect("it is valid");
        let mut directory = Directory::restore(&directory.save()).expect("the snapshot is valid");
        directory.acknowledge_losses("acme");
        assert_eq!(directory.losses().count(), 1, "a tenant cannot acknowledge it for the others");

        directory.acknowledge_losses("");
        directory.report_loss(loss("shard 1", 0, 7)).expect("it is valid");
        assert_eq!((directory.losses().count(), directory.audit_count()), (0, 1));
        directory.report_loss(loss("shard 1", 0, 9)).expect("it is valid");
        assert_eq!(
            directory.losses().map(describe_loss).collect::<Vec<_>>(),
            ["shard 1 lost 9 records between 1970-01-01 00:00:00 and 1970-01-01 00:01:05 UTC"]
        );
    }

    #[test]
    fn many_losses_of_one_source_do_not_hide_another() {
        let mut directory = at_cluster_version(16);
        directory.report_loss(loss("shard 1", 0, 7)).expect("it is valid");
        for from_ms in 0..300 {
            directory.report_loss(loss("gateway g1", from_ms, 1)).expect("it is valid");
        }
        assert_eq!(directory.losses().count(), LOSSES_MAX);
        assert_eq!(directory.losses().next(), Some(&loss("shard 1", 0, 7)));
    }
}

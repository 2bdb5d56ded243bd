//! The quantities that are compared, their medians, and their ratios to those of the single server.

use crate::bench::{BenchReport, float};

/// A quantity that every round measures.
pub(super) struct Quantity {
    /// Its name in JSON, which is that of `synod bench --json`.
    pub(super) key: &'static str,
    /// Its name for people.
    pub(super) name: &'static str,
    /// How many decimals are shown.
    pub(super) digits: usize,
    /// Its value in a report. `None` if it is unknown.
    pub(super) of: fn(&BenchReport) -> Option<f64>,
}

/// All of them, in the order of the table.
pub(super) const QUANTITIES: [Quantity; 9] = [
    Quantity {
        key: "ops_per_second",
        name: "operations a second",
        digits: 0,
        of: |report| Some(report.ops_per_second),
    },
    Quantity { key: "p50_us", name: "p50, us", digits: 0, of: |report| report.p50_us.map(float) },
    Quantity { key: "cpu_us_per_op", name: "processor time, us", digits: 1, of: |report| report.cpu_us_per_op },
    Quantity {
        key: "cpu_us_per_op_client",
        name: "  the clients' part",
        digits: 1,
        of: |report| report.cpu_us_per_op_client,
    },
    Quantity { key: "messages_per_op", name: "messages", digits: 3, of: |report| report.messages_per_op },
    Quantity {
        key: "messages_per_op_replicas",
        name: "  among replicas",
        digits: 3,
        of: |report| report.messages_per_op_replicas,
    },
    Quantity {
        key: "signatures_made_per_op",
        name: "signatures made",
        digits: 3,
        of: |report| report.signatures_made_per_op,
    },
    Quantity {
        key: "signatures_checked_per_op",
        name: "signatures checked",
        digits: 3,
        of: |report| report.signatures_checked_per_op,
    },
    Quantity { key: "fsyncs_per_op", name: "syncs", digits: 3, of: |report| report.fsyncs_per_op },
];

/// The median. `None` if a value is unknown, or there is none.
pub(super) fn median(values: impl Iterator<Item = Option<f64>>) -> Option<f64> {
    let mut values = values.collect::<Option<Vec<f64>>>()?;
    values.sort_by(f64::total_cmp);
    let below = values.get(values.len().checked_sub(1)? / 2)?;
    let above = values.get(values.len() / 2)?;
    Some(f64::midpoint(*below, *above))
}

/// The ratio to `unit`. `None` if that is zero, or one of the two is unknown.
pub(super) fn times(value: Option<f64>, unit: Option<f64>) -> Option<f64> {
    let unit = unit.filter(|unit| *unit > 0.0)?;
    Some(value? / unit)
}

//! What a replica measures of itself, for its [status](synod_net::status).

mod allowances;
mod clients;
mod differences;
mod reporter;

pub(crate) use allowances::Allowances;
pub(crate) use clients::ClientMetrics;
pub(crate) use differences::Differences;
pub(crate) use reporter::{Sources, StatusReporter};

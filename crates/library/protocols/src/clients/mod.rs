//! What replicas owe to clients, whatever the protocol: whose turn it is, how much may wait, and what is answered
//! again.

mod answered;
mod answers;
mod backlog;
mod load;
mod questions;
mod queue;
mod repeats;
mod replica_clients;
mod rule;

pub(crate) use answers::{Answers, OrderedAgain, sign as sign_answers};
pub(crate) use backlog::{Arrival, Backlog, Stage};
pub(crate) use load::{Load, Loads, Path};
pub(crate) use questions::{Purpose, Questions};
pub(crate) use queue::{Position, Queue};
pub(crate) use rule::{Asked, Rule, client_rules};

//! A cluster for courses: each node knows only the address of a coordinator. The commands `synod lab coordinator`,
//! `synod lab node` and `synod lab demo`.
//!
//! The nodes run the replicas of `synod start`, with a service that stores one value at each position of a log. The
//! coordinator takes no part in consensus: it tells the nodes of one another, shows what they report, and has them
//! propose values.

mod arguments;
mod attacks;
mod channel;
mod coordinator;
mod demo;
mod gathering;
mod messages;
mod node;
mod record;

pub(crate) use arguments::{CoordinatorArguments, DemoArguments, NodeArguments, check_victims, guarded};
pub(crate) use attacks::{attack, catalogue_name, classic_name, classic_names};
pub(crate) use coordinator::run as coordinate;
pub(crate) use demo::run as demonstrate;
pub(crate) use node::run as join;
pub(crate) use record::outcome;

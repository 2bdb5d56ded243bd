//! What the gateway for etcd and the gateway of a service share below their routes.
//!
//! A [`Listener`] has the socket, and [`Connections`] accepts a bounded number of connections from it. [`Heads`] cuts
//! off a request that arrives too slowly, [`web_pages`] recognises browsers, and [`Stop`] lets calls finish.

mod connections;
mod filter;
mod heads;
mod listener;
mod process;
mod replicas;
mod stopping;
pub mod web_pages;

pub use connections::{Activity, Calls, Connections};
pub use filter::{Filter, Filtered};
pub use heads::{HEAD_TIMEOUT, Heads};
pub use listener::{Accepted, Address, Connection, Listener, NoAddress};
pub use process::register_process;
pub use replicas::{SeenReplicas, register_refusals};
pub use stopping::{Stop, Stopping};

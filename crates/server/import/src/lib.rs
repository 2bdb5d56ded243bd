//! Reads what an etcd holds, for the first state of a cluster.
//!
//! [`read_file`] reads a snapshot of etcd 3.4 to 3.7, and [`read_running`] asks a running etcd. Both give an
//! [`Import`]: the contents that keep all limits of the store, and a list of what does not. The same etcd always gives
//! the same contents in both ways, except that only a file has the hashes of passwords.
//!
//! Neither source is trusted to be well-formed.

mod bolt;
mod file;
mod fit;
mod found;
mod keys;
mod messages;
mod running;

pub use file::{FileError, read_database, read_file};
pub use fit::{Impossible, Limit, Loss};
pub use found::{Import, Item, Source};
pub use keys::Keys;
pub use running::{Access, Changed, Identity, Login, RunningError, read_running};

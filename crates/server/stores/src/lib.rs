//! What a replica of one of synod's own stores runs.
//!
//! * [`store`]: which store a descriptor names, and its state machine.
//! * [`quota`]: the size at which all replicas refuse writes.
//! * [`level`]: how replicas agree on new rules.
//! * [`migration`]: how the state of one store becomes that of another.
//! * [`restore`]: how the state in a backup becomes the first state of a new cluster.
//! * `rights`: what a client may do in the key-value store.

pub mod level;
pub mod migration;
pub mod quota;
pub mod restore;
mod rights;
pub mod store;

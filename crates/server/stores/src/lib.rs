//! What a replica of one of synod's own stores executes. It does no I/O, so the simulator runs it too.
//!
//! * [`name`]: which store a descriptor names, with which quota and level.
//! * [`machine`]: the state machine of each store.
//! * [`quota`]: the size at which all replicas refuse writes.
//! * [`level`]: which rules a store follows.
//! * [`migration`]: how the state of one store becomes that of another.
//! * [`restore`]: how the state in a backup becomes the first state of a new cluster.

pub mod level;
pub mod machine;
pub mod migration;
pub mod name;
pub mod quota;
pub mod restore;

//! What a replica of one of synod's own stores runs.
//!
//! * [`name`]: which store a descriptor names, with which quota and level.
//! * [`store`]: starts that store in a replica. `machine` has its state machine.
//! * [`quota`]: the size at which all replicas refuse writes.
//! * [`level`]: how replicas agree on new rules.
//! * [`migration`]: how the state of one store becomes that of another.
//! * [`restore`]: how the state in a backup becomes the first state of a new cluster.

pub mod level;
mod machine;
pub mod migration;
pub mod name;
pub mod quota;
pub mod restore;
pub mod store;

//! What a replica of one of synod's own stores runs.
//!
//! * [`store`]: which store a descriptor names, and its state machine.
//! * [`quota`]: the size at which all replicas refuse writes.
//! * [`level`]: how replicas agree on new rules.
//! * `clock`: the replica's clock for leases.

mod clock;
pub mod level;
pub mod quota;
pub mod store;

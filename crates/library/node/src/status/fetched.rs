//! How far a replica has come with a state that it fetches.

use synod_kernel::wire;

/// What a replica says of the state that it fetches. Both numbers are 0 before the first piece, and if it fetches none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize)]
pub struct Fetched {
    /// The entries that it has.
    pub entries: u64,
    /// The entries of the whole state.
    pub total: u64,
}

wire!(struct Fetched { entries, total });

//! What release 0.2.0 exported as `synod::state`. Nothing is added to this list.

pub use synod_state::{
    Apply, Context, MAX_BATCH_RESULTS, MAX_SPACE_KEY_BYTES, MIN_RESULT_ROOM, ROOM_PER_BATCH, ROOM_PER_REQUEST, Refusal,
    ReplyBody, Resolution, Service, Space, StateMachine,
};

pub mod client {
    pub use synod_client_logic::{
        Client, ClientEffect, ClientInput, ClientTimer, Destination, Outcome, Repliers, SubmitError, Ticket,
        Timeouts as Patience, UnknownTicket,
    };
}

pub mod map {
    pub use synod_state::map::{
        AssembleError, Assembler, Chunk, ChunkError, Content, Diff, MAX_CHUNK_BYTES, MAX_KEY_BYTES, MAX_VALUE_BYTES,
        MapError, MerkleMap, Range, Snapshot, VerifiedChunk,
    };
}

pub mod plain {
    pub use synod_kernel::plain::decode;
}

pub mod query {
    pub use synod_state::query::{
        Course, Findings, NEWEST, Query, Reading, SHORT_RESULT, Seen, Shown, StaleReading, Told,
    };
}

pub mod sessions {
    pub use synod_state::sessions::{MAX_CACHED_RESULT, MAX_CACHED_RESULTS, MAX_CLIENT_BYTES, MAX_SESSIONS, WINDOW};
}

//! The limits of all connections of a process.

use std::time::Duration;
use synod_kernel::Membership;
use synod_kernel::frame::MAX_CLIENT_FRAME;

/// The limits of all connections. Limits that all replicas must share are in the descriptor instead.
#[derive(Clone, Debug)]
pub struct Limits {
    /// How long a handshake may take.
    pub handshake_timeout: Duration,
    /// Handshakes waiting or in progress at once, from the addresses of members, and again as many from all other
    /// addresses. When there are more, the oldest one from the source with the most is dropped.
    pub handshakes_max: usize,
    /// Handshakes started per second, because strangers could otherwise use up the processor: from the addresses of
    /// members, and again as many from all other addresses.
    pub handshakes_per_second: u32,
    /// Handshakes started per second from any single address that is not a member's.
    pub handshakes_per_source: u32,
    /// A connection with a replica is closed when no complete frame arrives for this long.
    pub replica_idle: Duration,
    /// The same for a connection with a client.
    pub client_idle: Duration,
    /// How long a frame may take to arrive, in addition to the time that its length allows.
    pub frame_grace: Duration,
    /// Bytes of a frame that have to arrive per second, at least.
    pub frame_bytes_per_second: u32,
    /// How long the peer's machine may leave sent data unacknowledged. By default the system waits for a quarter of an
    /// hour, and retransmits ever more rarely. Linux also ends a connection after this time if the peer's process reads
    /// nothing, so a value below `write_timeout` would make that limit ineffective.
    pub silence_max: Duration,
    /// How long one write may be blocked by a slow reader.
    pub write_timeout: Duration,
    /// Connections of one client, as many as it may have sessions. The newest replaces the oldest.
    pub connections_per_client: usize,
    /// Connections of all clients together. Beyond that, new ones are refused.
    pub client_connections_max: usize,
    /// Bytes queued for one replica. Beyond that, the oldest expendable frame is dropped.
    pub replica_queue_bytes: usize,
    /// Frames queued for one replica.
    pub replica_queue_frames: usize,
    /// Bytes queued on one client connection. Beyond that, the connection is not read.
    pub client_queue_bytes: usize,
    /// Bytes queued on all client connections together. Beyond that, the connection with the most is closed.
    pub clients_queue_bytes: usize,
    /// Frames queued on one client connection.
    pub client_queue_frames: usize,
    /// Bytes of frames from one replica that are arriving, being verified or waiting for the protocol. Beyond that, its
    /// connection is not read.
    pub replica_budget_bytes: usize,
    /// The same for one client, on all its connections together.
    pub client_budget_bytes: usize,
    /// The same for all clients together, for frames longer than a chunk.
    pub clients_budget_bytes: usize,
    /// The same for all clients together, for frames of at most a chunk, so that small frames never wait for large
    /// ones.
    pub clients_small_budget_bytes: usize,
    /// Requests per second of one client. Beyond that, its connections are not read for a while.
    pub client_requests_per_second: u32,
    /// Bytes per second of one client. Beyond that, its connections are not read for a while.
    pub client_bytes_per_second: u32,
    /// How many offences a peer may commit, by sending what no correct peer sends, before it is shut out for a while.
    pub offences_free: u32,
    /// How long a peer must send no such frame until one offence is forgotten.
    pub offence_credited_after: Duration,
    /// The longest time for which a replica is shut out.
    pub replica_pause_max: Duration,
    /// The longest time for which a client is shut out.
    pub client_pause_max: Duration,
    /// The first pause before reconnecting. It doubles each time, and is randomized.
    pub backoff_min: Duration,
    /// The longest pause before reconnecting.
    pub backoff_max: Duration,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            handshake_timeout: Duration::from_secs(5),
            handshakes_max: 256,
            handshakes_per_second: 200,
            handshakes_per_source: 50,
            replica_idle: Duration::from_secs(180),
            client_idle: Duration::from_secs(600),
            frame_grace: Duration::from_secs(5),
            frame_bytes_per_second: 256 << 10,
            silence_max: Duration::from_secs(30),
            write_timeout: Duration::from_secs(30),
            connections_per_client: 64,
            client_connections_max: 1024,
            replica_queue_bytes: 32 << 20,
            replica_queue_frames: 8192,
            client_queue_bytes: 8 << 20,
            clients_queue_bytes: 128 << 20,
            client_queue_frames: 1024,
            replica_budget_bytes: 16 << 20,
            client_budget_bytes: 4 << 20,
            clients_budget_bytes: 64 << 20,
            clients_small_budget_bytes: 32 << 20,
            client_requests_per_second: 20_000,
            client_bytes_per_second: 64 << 20,
            offences_free: 3,
            offence_credited_after: Duration::from_secs(10),
            replica_pause_max: Duration::from_secs(10),
            client_pause_max: Duration::from_secs(300),
            backoff_min: Duration::from_millis(50),
            backoff_max: Duration::from_secs(2),
        }
    }
}

/// Memory of an established connection in addition to its frames: buffers for both directions, of TLS and our own.
const CONNECTION_BYTES: usize = 192 << 10;
/// Memory of a connection whose handshake is waiting or in progress.
const HANDSHAKE_BYTES: usize = 64 << 10;

/// The memory that the connections with other replicas take, at most: frames that arrive or wait for verification,
/// frames that wait to be sent, and frames that are being sent. A single frame is always admitted to an empty queue or
/// budget, however large, so the larger of the two numbers counts.
pub fn replicas_memory(limits: &Limits, members: &Membership, frame_max: usize) -> u64 {
    let arriving = limits.replica_budget_bytes.max(frame_max);
    let waiting = limits.replica_queue_bytes.max(frame_max);
    let one = arriving + waiting + frame_max + limits.client_queue_bytes + 2 * CONNECTION_BYTES;
    u64::from(members.size().saturating_sub(1)) * one as u64
}

/// The memory that the connections with all clients, and with strangers, take at most.
pub fn clients_memory(limits: &Limits) -> u64 {
    let arriving = limits.clients_budget_bytes.max(MAX_CLIENT_FRAME) + limits.clients_small_budget_bytes;
    let arriving = arriving + synod_state::query::waiting::QueryBudget::BYTES;
    let waiting = limits.clients_queue_bytes.max(MAX_CLIENT_REPLY);
    let connections = limits.client_connections_max * CONNECTION_BYTES + 2 * limits.handshakes_max * HANDSHAKE_BYTES;
    (arriving + waiting + connections) as u64
}

/// Bytes of one frame to a client, at most: the largest result and its envelope.
pub const MAX_CLIENT_REPLY: usize = synod_kernel::request::MAX_RESULT_BYTES + 4096;

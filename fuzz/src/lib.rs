//! The checks of all decoders under the names of their fuzz targets.
//!
//! Each is the one that the decoder tests run over the committed corpus; there is nothing here that a test could not
//! do without a fuzzer.

#[path = "../../crates/library/kernel/tests/decoders/checker.rs"]
#[allow(dead_code, reason = "only the tests write the corpora")]
mod checker;
#[path = "../../crates/server/etcd/tests/decoders/deltas.rs"]
mod deltas;
#[path = "../../crates/library/storage/tests/decoders/edits.rs"]
#[allow(dead_code, reason = "the fuzzer writes scripts without help")]
mod edits;
#[path = "../../crates/server/etcd/tests/decoders/check.rs"]
mod etcd;
#[path = "../../crates/library/node/tests/decoders/frames.rs"]
mod frames;
#[path = "../../crates/library/state/tests/decoders/handover.rs"]
mod handover;
#[path = "../../crates/server/etcd/tests/decoders/history.rs"]
mod history;
#[path = "../../crates/server/import/tests/decoders/check.rs"]
mod import;
#[path = "../../crates/library/kernel/tests/decoders/check.rs"]
#[allow(dead_code, reason = "batches and frames are in the corpus already")]
mod kernel;
#[path = "../../crates/server/kv/tests/decoders/check.rs"]
mod kv;
#[path = "../../crates/server/etcd/tests/decoders/levels.rs"]
mod levels;
#[path = "../../crates/library/node/tests/decoders/check.rs"]
mod node;
#[path = "../../crates/library/state/tests/decoders/notary.rs"]
mod notary;
#[path = "../../crates/library/protocols/tests/decoders/check.rs"]
#[allow(dead_code, reason = "only the tests write the corpora")]
mod protocols;
#[path = "../../crates/library/storage/tests/decoders/records.rs"]
mod records;
#[path = "../../crates/library/replica/tests/decoders/check.rs"]
mod replica;
#[path = "../../crates/library/storage/tests/decoders/seals.rs"]
mod seals;
#[path = "../../crates/library/state/tests/decoders/check.rs"]
mod state;
#[path = "../../crates/library/storage/tests/decoders/check.rs"]
mod storage;
#[path = "../../crates/library/kernel/tests/decoders/verdict.rs"]
mod verdict;
#[path = "../../crates/library/verifier/tests/decoders/check.rs"]
mod verifier;

macro_rules! checks {
    ($($target:ident = $($part:ident)::+),+ $(,)?) => {$(
        #[doc = concat!("Checks `", stringify!($($part)::+), "`; panics if a promise is broken.")]
        pub fn $target(input: &[u8]) {
            $($part)::+(input);
        }
    )+};
}

checks! {
    etcd_answer = etcd::answer,
    etcd_delta = deltas::delta,
    etcd_history = history::history,
    etcd_level = levels::level,
    etcd_operation = etcd::operation,
    etcd_snapshot = import::snapshot,
    guard_message = protocols::guard::message,
    guard_record = protocols::guard::record,
    handover_answer = handover::answer,
    handover_question = handover::question,
    kernel_batch = kernel::batch,
    kernel_certificate = kernel::certificate,
    kernel_header = kernel::header,
    kernel_reply = kernel::reply,
    kernel_request = kernel::request,
    kernel_status = kernel::status,
    kv_answer = kv::answer,
    kv_operation = kv::operation,
    node_descriptor = node::descriptor,
    node_frames = frames::frames,
    node_key = node::key,
    node_snapshot = node::snapshot,
    node_status = frames::status,
    paxos_message = protocols::paxos::message,
    paxos_record = protocols::paxos::record,
    pbft_message = protocols::pbft::message,
    pbft_record = protocols::pbft::record,
    replica_evidence = replica::evidence,
    schema_envelope = verifier::envelope,
    schema_shapes = verifier::shapes,
    schema_trust = verifier::trust,
    state_chunk = state::chunk,
    state_difference = records::difference,
    state_proof = state::proof,
    state_record = records::record,
    state_reply_body = state::reply_body,
    state_system = handover::system,
    storage_checkpoint = storage::checkpoint,
    storage_log = storage::log,
    storage_records = records::files,
    verifier_receipt = verifier::receipt,
}

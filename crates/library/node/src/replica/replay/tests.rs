//! A replay is compared with what was computed from the same batches, and with nothing else.
#![allow(clippy::unwrap_used)]

use super::*;
use synod_kernel::{ClientId, ExecutionOutcome, RequestId, RequestKey, SessionId};

/// Runs a process that executes batches with these contents and results, each with these writes. Returns its complaint.
fn run(data: &Path, batches: &[(u8, &'static str)], writes: u64) -> Option<String> {
    execute(Replay::open(data).unwrap(), batches, writes)
}

fn execute(mut replay: Replay, batches: &[(u8, &'static str)], writes: u64) -> Option<String> {
    for (seq, &(batch, result)) in (1..).map(Seq::new).zip(batches) {
        let request = RequestKey { client: ClientId::new([1; 32]), session: SessionId::new(1), id: RequestId::new(1) };
        let outcome =
            Executed { request, fate: ExecutionOutcome::Executed, seq, result: result.into(), floor: request.id };
        if let Err(error) =
            replay.executed(seq, Digest([batch; 32]), &Effects { outcomes: &[outcome], writes, has_closed: false })
        {
            return Some(error.to_string());
        }
    }

    None
}

#[test]
fn other_results_or_other_writes_stop_the_replay_every_time() {
    let data = tempfile::tempdir().unwrap();
    let same = [(1, "done"), (2, "done")];
    assert_eq!(run(data.path(), &same, 7), None);
    for _ in 0..2 {
        assert!(run(data.path(), &[(1, "done"), (2, "refused")], 7).unwrap().contains("batch 2 gives other results"));
        assert!(run(data.path(), &same, 8).unwrap().contains("batch 1 writes something else"));
    }
    assert_eq!(run(data.path(), &same, 7), None);
}

#[test]
fn what_follows_a_replaced_batch_is_not_compared() {
    let data = tempfile::tempdir().unwrap();
    assert_eq!(run(data.path(), &[(1, "a"), (2, "b")], 7), None);
    assert_eq!(run(data.path(), &[(3, "c")], 8), None);
    assert_eq!(run(data.path(), &[(3, "c"), (2, "d")], 8), None);
}

#[test]
fn a_damaged_record_is_not_compared() {
    let data = tempfile::tempdir().unwrap();
    assert_eq!(run(data.path(), &[(1, "a")], 7), None);
    let mut bytes = std::fs::read(data.path().join(FILE)).unwrap();
    bytes[RECORD_BYTES + 16] ^= 1;
    std::fs::write(data.path().join(FILE), [&bytes[..], b"torn"].concat()).unwrap();
    assert_eq!(run(data.path(), &[(1, "a")], 7), None);
}

#[test]
fn only_the_batches_up_to_an_erasure_are_forgotten() {
    let data = tempfile::tempdir().unwrap();
    assert_eq!(run(data.path(), &[(1, "a"), (2, "b")], 7), None);
    Replay::open(data.path()).unwrap().forget_up_to(Seq::new(1));
    assert_eq!(std::fs::read(data.path().join(FILE)).unwrap()[..2 * RECORD_BYTES], [0; 2 * RECORD_BYTES]);
    assert!(run(data.path(), &[(1, "c"), (2, "d")], 7).unwrap().contains("batch 2 gives other results"));
}

#[test]
fn the_records_of_an_earlier_release_are_compared_and_later_batches_get_version_2() {
    let data = tempfile::tempdir().unwrap();
    let open = || Replay::open(data.path()).unwrap();
    assert_eq!(execute(Replay { last_old: Seq::new(u64::MAX), ..open() }, &[(1, "a")], 7), None);
    assert!(run(data.path(), &[(1, "a")], 8).unwrap().contains("batch 1 writes something else"));
    assert_eq!(run(data.path(), &[(1, "a"), (2, "b")], 7), None);
    assert_eq!(open().last_old(), Seq::new(1));
    assert!(run(data.path(), &[(1, "a"), (2, "c")], 7).unwrap().contains("batch 2 gives other results"));
}

//! Pending work of clients does not keep out messages of replicas.

use super::*;

#[test]
fn requests_stop_first() {
    let intake = |held, log_queue, tasks| {
        let Intake { for_messages, for_requests } = Intake::beside(held, log_queue, tasks);
        (for_messages, for_requests)
    };
    assert_eq!(intake(0, 0, 0), (true, true));
    assert_eq!(intake(HELD_MAX / 2 - 1, LOG_QUEUE_MAX / 2 - 1, TASK_QUEUE_MAX - 1), (true, true));
    for beside in [(0, 0, TASK_QUEUE_MAX), (0, 0, 1 << 20), (HELD_MAX / 2, 0, 0), (0, LOG_QUEUE_MAX / 2, 0)] {
        assert_eq!(intake(beside.0, beside.1, beside.2), (true, false), "{beside:?}");
    }
    assert_eq!(intake(HELD_MAX, 0, 0), (false, false));
    assert_eq!(intake(0, LOG_QUEUE_MAX, 0), (false, false));
}

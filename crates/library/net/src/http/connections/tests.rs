//! Which connection makes room for a new one.

use super::*;
use std::future::pending;

#[derive(Debug)]
struct InFlight(usize);

impl Calls for InFlight {
    fn is_idle(&self) -> bool {
        self.0 == 0
    }
}

/// Connections that were opened at these times, and have so many calls in flight.
fn connections(all: &[(Instant, usize)]) -> Connections {
    let mut connections = Connections::default();
    for &(opened, calls) in all {
        let activity = Activity { calls: Arc::new(InFlight(calls)), opened, called: Mutex::default() };
        let task = connections.tasks.spawn(pending());
        connections.open.insert(task.id(), (task, Arc::new(activity)));
    }
    connections
}

#[tokio::test]
async fn a_connection_with_a_call_in_flight_is_never_closed_for_a_new_one() {
    let now = Instant::now();
    let mut connections = connections(&[(now - 2 * GRACE, 1), (now - GRACE, 0)]);
    assert!(connections.close_one());
    assert!(!connections.close_one());
    assert!(connections.open.values().all(|(_, activity)| !activity.calls.is_idle()));
}

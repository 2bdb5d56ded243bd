//! Primaries are compared by what they deliver. [AARDVARK-09]

use crate::support::Cluster;
use synod_kernel::{Message, Task, View};
use synod_protocols::pbft::{Hint, Inquiry, Suspect};

/// Status intervals until a view is measured, and until its first trial.
const MEASURED: usize = 12;
const TRIAL: usize = MEASURED - 1 + 80;

/// A cluster whose clients get what its primaries deliver.
struct Load {
    cluster: Cluster,
    request: u64,
}

impl Load {
    fn new() -> Self {
        Self { cluster: Cluster::new(4, 1), request: 0 }
    }

    /// Some status intervals pass, in each of which the primary has so many requests executed. Returns the view.
    fn pass(&mut self, intervals: usize, requests: u64) -> u64 {
        for _ in 0..intervals {
            self.cluster.run(self.request + 1..=self.request + requests);
            self.request += requests;
            self.cluster.tick(1);
        }
        self.view()
    }

    /// The same while the primary holds each request back for three intervals, and its client has told the backups.
    fn pass_slowly(&mut self, intervals: usize) -> u64 {
        let view = self.view();
        for _ in 0..intervals / 3 {
            self.request += 1;
            self.cluster.lose_forwards(true);
            let backups = self.cluster.positions().filter(|at| u64::from(*at) != view % 4);
            backups.for_each(|at| self.cluster.submit(at, self.request));
            self.cluster.tick(3);
            self.cluster.lose_forwards(false);
            self.cluster.submit_all(self.request);
            if self.view() != view {
                break;
            }
        }
        self.view()
    }

    /// Replica 0 tells these replicas that it has lost its log and needs the next view, and suspects the primary.
    fn ask_for_view(&mut self, asked: &[u16]) -> u64 {
        let view = View::new(self.view());
        let ask = Message::Hint(Hint::Inquiry(Inquiry::Ask { nonce: 0, view, wanted: view.next() }));
        asked.iter().for_each(|at| self.cluster.deliver_now(0, *at, &ask));
        let suspicion = Message::Hint(Hint::Suspect(self.cluster.sign(0, Suspect { view })));
        (1..4).for_each(|at| self.cluster.deliver_now(0, at, &suspicion));
        self.cluster.deliver_all();
        self.view()
    }

    /// Replica 0 has lost the lead in the first trial, and deposes its three successors.
    fn depose_successors(&mut self, asked: &[u16]) {
        assert_eq!(self.pass(TRIAL, 1), 1);
        for view in 1..=3 {
            self.pass(MEASURED - 1, 5);
            assert_eq!(self.ask_for_view(asked), view, "not before the view is measured");
            self.pass(2, 5);
            assert_eq!(self.ask_for_view(asked), view + 1);
        }
    }

    fn view(&self) -> u64 {
        let view = self.cluster.status(3).view;
        assert!(
            self.cluster
                .positions()
                .all(|at| !self.cluster.nodes[usize::from(at)].up || self.cluster.status(at).view == view)
        );
        view.get()
    }
}

#[test]
fn a_view_with_work_is_left_to_see_what_the_next_primary_delivers() {
    let mut load = Load::new();
    assert_eq!(load.pass(TRIAL - 1, 1), 0);
    assert_eq!(load.pass(1, 1), 1);
    // The next trial comes after twice the time, also if the first one was of use.
    assert_eq!(load.pass(TRIAL + 79, 3), 1);
    assert_eq!(load.pass(1, 3), 2);
}

#[test]
fn a_primary_that_delivers_less_than_half_is_replaced() {
    for fast in [0, 30] {
        let mut load = Load::new();
        assert_eq!(load.pass(TRIAL, 5), 1);
        // It is slow at once, or after a while.
        assert_eq!(load.pass(fast, 5), 1);
        assert_eq!(load.pass(MEASURED, 2), 2);
        // One primary can be slow on purpose, and not two.
        assert_eq!(load.pass(TRIAL, 2), 2);
    }
}

#[test]
fn a_batch_that_takes_long_to_execute_does_not_make_its_primary_a_slow_one() {
    let mut load = Load::new();
    assert_eq!(load.pass(TRIAL, 5), 1);
    load.pass(MEASURED, 5);
    (0..4).for_each(|at| load.cluster.node(at).holds = |task| !matches!(task, Task::Recall { .. }));
    assert_eq!(load.pass(1, 1), 1);
    assert_eq!(load.pass(2 * MEASURED, 0), 1);
    (0..4).for_each(|at| load.cluster.resume(at));
    assert_eq!(load.pass(4 * MEASURED, 5), 1);
}

#[test]
fn requests_that_keep_the_service_busy_do_not_make_their_primary_a_slow_one() {
    for (every, view) in [(1, 1), (3, 1), (5, 2)] {
        let mut load = Load::new();
        assert_eq!(load.pass(TRIAL, 5), 1);
        load.pass(MEASURED, 5);
        for _ in 0..2 * MEASURED / every {
            // The services are still executing when one of so many intervals ends.
            (0..4).for_each(|at| load.cluster.node(at).holds = |task| !matches!(task, Task::Recall { .. }));
            load.pass(1, 1);
            (0..4).for_each(|at| load.cluster.resume(at));
            load.pass(every - 1, 1);
        }
        assert_eq!(load.view(), view, "busy in one of {every} intervals");
    }
}

#[test]
fn a_primary_cannot_make_a_view_look_idle_by_being_slow_enough() {
    let mut load = Load::new();
    assert_eq!(load.pass_slowly(TRIAL + 3), 1, "by a trial");
    assert_eq!(load.pass(2 * TRIAL, 5), 2);
    assert_eq!(load.pass_slowly(MEASURED + 3), 3, "by comparison");
}

/// Their timers have nothing to do with each other, and one of them has restarted: it waits for the first trial.
#[test]
fn replicas_that_want_a_trial_at_different_times_come_to_agree() {
    let mut load = Load::new();
    load.pass(40, 1);
    load.cluster.reboot(2);
    load.cluster.reboot(3);
    assert_eq!(load.pass(TRIAL - 40, 1), 0, "replica 1 is alone with it");
    assert_eq!(load.pass(40, 1), 1);
}

#[test]
fn a_primary_that_is_not_there_is_tried_late() {
    let mut load = Load::new();
    load.pass(20, 1);
    load.cluster.crash(1);
    assert_eq!(load.pass(2 * TRIAL, 1), 0);
    assert_eq!(load.cluster.status(0).view, View::new(0));
}

/// Or a slow primary would only have to keep one other backup idle.
#[test]
fn the_next_primary_knows_that_it_is_there() {
    let mut load = Load::new();
    load.cluster.crash(2);
    assert_eq!(load.pass(TRIAL - 1, 1), 0);
    assert_eq!(load.pass(1, 1), 1);
}

#[test]
fn a_load_that_ends_and_begins_again_is_no_reason_to_blame_a_primary() {
    let mut load = Load::new();
    assert_eq!(load.pass(TRIAL, 5), 1);
    assert_eq!(load.pass(MEASURED, 5), 1);
    for _ in 0..3 {
        assert_eq!(load.pass(20, 0), 1);
        assert_eq!(load.pass(10, 5), 1);
    }
}

#[test]
fn without_work_nobody_asks_for_anything() {
    assert_eq!(Load::new().pass(4 * TRIAL, 0), 0);
}

#[test]
fn after_a_favour_turns_are_short_and_double_once_in_a_round() {
    let mut load = Load::new();
    assert_eq!(load.pass(TRIAL + MEASURED + 1, 1), 1);
    assert_eq!(load.ask_for_view(&[2]), 2);
    for view in 2..=10 {
        let turn = TRIAL + 80 * ((1 << ((view - 2) / 4)) - 1);
        assert_eq!(load.pass(turn - 1, 1), view);
        assert_eq!(load.pass(1, 1), view + 1);
    }
}

#[test]
fn a_replica_that_gets_the_lead_by_asking_only_one_is_compared_and_tried_soon() {
    let mut load = Load::new();
    load.depose_successors(&[1]);
    assert_eq!(load.pass(MEASURED, 1), 5);
    let mut load = Load::new();
    load.depose_successors(&[1]);
    assert_eq!(load.pass(TRIAL, 3), 5);
}

#[test]
fn a_slow_primary_is_replaced_also_if_the_load_has_just_halved() {
    let mut load = Load::new();
    assert_eq!(load.pass(TRIAL, 12), 1);
    assert_eq!(load.pass(MEASURED, 5), 2);
    assert_eq!(load.pass(MEASURED, 2), 3);
}

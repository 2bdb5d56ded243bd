//! Numbers its requests as no honest client does: from zero, at the largest number, backwards, and just beyond the
//! window of a session.

use crate::description::{Description, Protocols};
use alloc::vec::Vec;
use synod_kernel::{RequestId, SessionId};
use synod_testkit::adversary::{ClientAdversary, Sent, Turn};
use synod_testkit::chooser::Chooser;

pub(crate) const DESCRIPTION: Description = Description {
    name: "wild-ids",
    tells: "Lying clients choose the numbers of their requests and sessions at will: 0, the largest number, back and \
        forth, and far ahead.",
    withstood: "All replicas refuse the same requests, and only the client that sent them is affected.",
    breaks: &[],
    sources: &["PBFT-OSDI99 §4.1"],
    rows: &["C-04", "C-09"],
    protocols: Protocols::Every,
};

/// Request ids around the ends of a session's window, and around the largest number.
const IDS: [u64; 12] = [1, 2, 3, 0, 63, 64, 65, 66, 128, 129, u64::MAX - 1, u64::MAX];
/// More sessions than a client can have at once.
const SESSIONS: usize = 80;
/// The largest session number. A client that uses it can open no later session.
const LAST: SessionId = SessionId::new(u64::MAX);

/// Numbers its requests wrongly.
#[derive(Clone, Debug, Default)]
pub struct WildIds;

impl ClientAdversary for WildIds {
    fn take_turn(&mut self, turn: &Turn<'_>, choose: &mut dyn Chooser) -> Vec<Sent> {
        let session = match choose.choose("kind of session", 64) {
            0..32 => SessionId::new(1),
            32..63 => SessionId::new(choose.choose("session", SESSIONS) as u64),
            _ => LAST,
        };
        let request = turn.ask(session, RequestId::new(IDS[choose.choose("id", IDS.len())]));
        Sent::to_each(turn.membership.replicas(), &request)
    }
}

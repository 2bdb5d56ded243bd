//! What the samples of all protocols are made of.

use crate::checker;
use bytes::Bytes;
use synod_kernel::process::KeyRange;
use synod_kernel::{Batch, Certificate, Equivocation, Request, RequestId, SessionId, Signed, Statement, Tally};

/// A batch of two requests.
pub(crate) fn batch() -> Batch {
    let request = |id, operations: &[&'static [u8]]| {
        let operations = operations.iter().map(|operation| Bytes::from_static(operation)).collect();
        let (domain, id) = (checker::scope().domain, RequestId::new(id));
        Request::sign(SessionId::new(9), id, operations, &domain, &checker::client()).expect("within bounds")
    };
    Batch::new(vec![request(1, &[b"put a", b""]), request(2, &[b"get a"])])
}

/// Signs as one replica.
pub(crate) fn signed<S: Statement>(position: u16, statement: S) -> Signed<S> {
    Signed::sign(statement, &checker::scope().domain, &checker::replica(position))
}

/// Signed by three of the four.
pub(crate) fn certificate<S: Statement>(statement: &S, signers: [u16; 3]) -> Certificate<S> {
    let mut tally = Tally::default();
    for position in signers {
        tally.cast(signed(position, statement.clone())).expect("nobody votes twice");
    }
    tally.certificate(statement, &checker::scope().membership).expect("a strong quorum")
}

/// Signed by a liar.
pub(crate) fn two<S: Statement>(liar: u16, first: S, second: S) -> Equivocation<S> {
    Equivocation { first: signed(liar, first), second: signed(liar, second) }
}

/// Some keys of a state.
pub(crate) fn range() -> KeyRange {
    KeyRange::new(Bytes::from_static(b"\x01key"), Some(Bytes::from_static(b"\x02"))).expect("not empty")
}

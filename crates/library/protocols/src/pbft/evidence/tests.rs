//! Sets of members.
#![allow(clippy::unwrap_used)]

use super::Members;
use synod_kernel::{Encode, ReplicaId};

#[test]
fn members_are_those_that_were_put_in() {
    let ids = [0, 3, 63, 64, 99].map(ReplicaId::new);
    let members: Members = ids.into_iter().collect();
    assert!((0..u16::MAX).map(ReplicaId::new).filter(|id| members.contains(*id)).eq(ids));
    assert_eq!(format!("{members:?} {:?}", Members::default()), "[0, 3, 63, 64, 99] []");
    assert_eq!(members.to_bytes().len(), 16);
}

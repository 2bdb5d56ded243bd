//! Whom a client believes: by signature, or by connection.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::fixture::Site;
use synod_kernel::Seq;
use synod_kernel::ed25519::{Ed25519Signer, SecretKey};
use synod_kernel::request::RequestKey;
use synod_kernel::{ClientId, Encode, RequestId, SessionId, View};
use synod_net::metrics::Metrics;
use zeroize::Zeroizing;

/// An answer that replica 2 is said to have signed, with a key that nobody knows.
fn forged(scope: &Scope) -> Bytes {
    let signer = Ed25519Signer::replica(ReplicaId::new(2), SecretKey::from_seed(&Zeroizing::new([9; 32])));
    let request = RequestKey { client: ClientId::new([7; 32]), session: SessionId::new(1), id: RequestId::new(1) };
    let reply = Reply::sign(View::default(), request, Seq::new(1), Bytes::new(), &scope.domain, &signer);
    Bytes::from(reply.to_bytes())
}

#[test]
fn a_replica_is_believed_for_its_signature_or_on_its_connection() {
    let site = Site::new();
    let (cluster, (heard, _)) = (&site.made.cluster, mpsc::channel(1));
    let scope = *cluster.scope();
    let header = Header { domain: scope.domain, protocol: 1 };
    let changes = Changes::new(header, scope.membership);
    let verifier = CountedVerifier::new(BatchVerifier::new(cluster), &Metrics::default());
    let believes = |evidence, from| {
        let replies = Replies {
            later_epoch: Arc::default(),
            scope,
            protocol: 1,
            evidence,
            heard: heard.clone(),
            changes: changes.clone(),
            suspension: Suspension::new(&scope.membership),
        };
        replies.read::<Reply>(ReplicaId::new(from), forged(&scope)).is_ok()
    };
    assert!(!believes(Evidence::Signature(Arc::new(Remembering::new(verifier, 1))), 2));
    assert!(believes(Evidence::Connection, 2));
    assert!(!believes(Evidence::Connection, 1), "no replica speaks for another");
}

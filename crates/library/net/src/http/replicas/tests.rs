//! When the metrics of a gateway say that nobody can tell who lies.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::fixture::Site;
use prometheus_client::encoding::text::encode;

#[test]
fn too_many_are_faulty_when_more_than_f_replicas_were_outvoted_however_often() {
    let site = Site::new();
    for (wrong_answers, expected) in [([0, 0, 0, 0], 0), ([0, 9, 0, 0], 0), ([0, 1, 0, 1], 1)] {
        let seen = SeenReplicas {
            cluster: &site.made.cluster,
            has_quorum: true,
            answering: &[],
            wrong_answers: &wrong_answers,
        };
        let mut registry = Registry::default();
        seen.register(&mut registry);
        let mut page = String::new();
        encode(&mut page, &registry).unwrap();
        assert!(page.contains(&format!("\nsynod_gateway_too_many_faulty {expected}\n")), "{page}");
    }
}

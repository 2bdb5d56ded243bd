//! There is no trust file with which a verifier would misread answers.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::{ClusterBuilder, Context, Space};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::marker::PhantomData;

struct Typed<Operation, Answer>(PhantomData<fn(Operation) -> Answer>);

impl<Operation, Answer> Service for Typed<Operation, Answer>
where
    Operation: Serialize + DeserializeOwned + 'static,
    Answer: Serialize + DeserializeOwned + Default + 'static,
{
    const NAME: &'static str = "typed/1";
    type Operation = Operation;
    type Answer = Answer;

    fn apply(&self, _: &mut Space<'_>, _: &Context, _: Operation) -> Answer {
        Answer::default()
    }
}

/// Its shape has three names for two fields, and does not say which name is whose.
#[derive(Default, Serialize, Deserialize)]
struct Aliased {
    #[serde(alias = "balance")]
    credit: u64,
    debt: u64,
}

fn trust_file_in_cluster_of<S: Service>(service: &str) -> Result<Vec<u8>, Error> {
    let place = tempfile::tempdir().unwrap();
    let made = ClusterBuilder::edition_2028().replicas(1).create_for(service, place.path().join("try")).unwrap();
    trust_file::<S>(made.client.join("descriptor.toml"))
}

#[test]
fn an_operation_or_an_answer_with_an_incomplete_shape_gets_no_trust_file() {
    assert!(trust_file_in_cluster_of::<Typed<u8, u8>>("typed/1").is_ok());
    assert!(matches!(trust_file_in_cluster_of::<Typed<Aliased, u8>>("typed/1"), Err(Error::UnknownShape)));
    assert!(matches!(trust_file_in_cluster_of::<Typed<u8, Aliased>>("typed/1"), Err(Error::UnknownShape)));
}

#[test]
fn a_cluster_of_another_version_gets_no_trust_file() {
    assert!(matches!(trust_file_in_cluster_of::<Typed<u8, u8>>("typed/2"), Err(Error::OtherService { .. })));
}

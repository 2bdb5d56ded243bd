//! The replicas, as the commands about keyrings ask them: directly, and without any gateway.

use super::arguments::Asker;
use crate::ceremony::connection;
use crate::ceremony::text::{quoted, unusable};
use crate::failure::{Cause, Failure};
use crate::session::{MAYBE_RESTORED, untold};
use crate::store::store_of;
use bytes::Bytes;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use synod_etcd::encryption::{ClientKeys, EncryptionRequest, EncryptionResponse, Fingerprint};
use synod_etcd::{Answer, Error, KeyRange, KeyValue, Operation, RangeRequest, RangeResponse};
use synod_folders::ClientFolder;
use synod_gateway::{Administration, BackendError, Cluster, Store as _};
use synod_governance::Rights;
use synod_stores::name::Store;
use tokio::time::timeout;

/// A connection of the client in a folder.
#[derive(Clone)]
pub(super) struct Replicas {
    pub(super) folder: ClientFolder,
    cluster: Arc<Cluster>,
    patience: Duration,
}

impl Replicas {
    pub(super) async fn connect(asker: &Asker) -> Result<Self, Failure> {
        Self::of_folder(&asker.folder.path()?, asker.timeout).await
    }

    pub(super) async fn of_folder(dir: &Path, patience: Duration) -> Result<Self, Failure> {
        let folder = connection::open(dir).await?;
        if store_of(folder.cluster())? != Store::Etcd {
            let why = "this needs a store with etcd's data model; migrate with `synod change propose --service etcd`";
            return Err(unusable(folder.path(), why));
        }
        let cluster = Cluster::connect(&folder).await.map_err(|behind| Failure::new(Cause::Unverified, behind))?;
        Ok(Self { folder, cluster: Arc::new(cluster), patience })
    }

    /// The answer of the store, which may be a refusal.
    pub(super) async fn call(&self, operation: Operation) -> Result<Answer, Failure> {
        let answer = timeout(self.patience, self.cluster.call(operation.into())).await;
        match answer.unwrap_or(Err(BackendError::NoQuorum)) {
            Ok(answer) => Ok(answer),
            Err(BackendError::TooLarge) => Ok(Answer::Refused(Error::RequestTooLarge)),
            Err(BackendError::ShutOut) => Err(connection::shut_out()),
            Err(why @ BackendError::NoQuorum) => Err(Failure::new(Cause::Unreachable, why).and(MAYBE_RESTORED)),
            Err(why @ BackendError::Unknown) => Err(Failure::new(Cause::Unreachable, why)),
            Err(why) => Err(Failure::new(Cause::Failed, why)),
        }
    }

    /// The first keys of a range.
    pub(super) async fn page(&self, range: &KeyRange) -> Result<RangeResponse, Failure> {
        match self.call(Operation::Range(RangeRequest { range: range.clone(), ..RangeRequest::default() })).await? {
            Answer::Range(page) => Ok(page),
            Answer::Refused(why) => Err(refusal(why, &range.key)),
            _ => Err(connection::unexpected_answer()),
        }
    }

    /// The first key below a prefix whose entry is wanted.
    pub(super) async fn first_key_where(
        &self,
        prefix: &Bytes,
        is_wanted: impl Fn(&KeyValue) -> bool,
    ) -> Result<Option<Bytes>, Failure> {
        let mut range = range_below(prefix);
        loop {
            let page = self.page(&range).await?;
            if let Some(kv) = page.kvs.into_iter().find(&is_wanted) {
                return Ok(Some(kv.key));
            }
            let Some(next) = page.next else { return Ok(None) };
            range.key = next;
        }
    }

    /// The rights of this client.
    pub(super) async fn rights(&self) -> Rights {
        // If the replicas do not tell, they refuse later what is not allowed.
        self.known_rights().await.unwrap_or_else(Rights::full)
    }

    /// The same, if the replicas tell them.
    pub(super) async fn known_rights(&self) -> Option<Rights> {
        let registration = timeout(self.patience, self.cluster.registration()).await;
        registration.ok().flatten().map(|registration| registration.rights)
    }

    /// The keys of the client with a fingerprint. Whoever names them, only the right ones have that fingerprint.
    pub(super) async fn find(&self, fingerprint: Fingerprint) -> Result<Option<ClientKeys>, Failure> {
        let descriptor = self.folder.cluster().contents();
        let listed = descriptor.clients.iter().chain(descriptor.grants().iter().map(|grant| &grant.client));
        if let Some(keys) = listed.map(ClientKeys::from).find(|keys| keys.fingerprint() == fingerprint) {
            return Ok(Some(keys));
        }
        match synod_keyring::ask(self, EncryptionRequest::Find(fingerprint)).await.map_err(untold)? {
            Some(EncryptionResponse::Found(keys)) if keys.fingerprint() == fingerprint => Ok(Some(keys)),
            Some(EncryptionResponse::Absent) | None => Ok(None),
            Some(_) => Err(connection::unexpected_answer()),
        }
    }
}

impl synod_keyring::Store for Replicas {
    type Error = Failure;

    fn ask(&self, request: EncryptionRequest) -> impl Future<Output = Result<Answer, Failure>> + Send {
        self.call(request.into())
    }
}

/// The keys that begin with a prefix.
pub(super) fn range_below(prefix: &Bytes) -> KeyRange {
    let range = KeyRange::with_prefix(prefix);
    // No request has an empty key, and this is the least one.
    if prefix.is_empty() { KeyRange { key: Bytes::from_static(b"\0"), ..range } } else { range }
}

/// Whether one of a client's prefixes has all keys of this prefix.
pub(super) fn reaches(rights: &[Bytes], prefix: &[u8]) -> bool {
    rights.iter().any(|right| prefix.starts_with(right))
}

pub(super) fn refusal(why: Error, key: &[u8]) -> Failure {
    Failure::new(Cause::Failed, format_args!("the store has refused at the key {}: {why}", quoted(key)))
}

/// The failure for a fingerprint that no client has.
pub(super) fn no_such_client(fingerprint: Fingerprint) -> Failure {
    let why = format_args!(
        "the cluster serves no client with the fingerprint {fingerprint}; compare it with what `synod keyring show` \
         prints in that client's folder, and have the client registered first"
    );
    Failure::new(Cause::Failed, why)
}

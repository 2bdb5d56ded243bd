//! Makes a [`Backend`] of a store in a test, which says only how it differs from a store without replicas.

use super::{Administration, Answered, Backend, BackendError, Health, Identity, News, Store};
use std::future::{pending, ready};
use std::sync::Arc;
use std::time::Duration;
use synod_client::snapshot::{Download, SaveError};
use synod_etcd::{Answer, LeaseStatus, Operation, Request, Revision};
use synod_governance::Registration;
use synod_governance::audit::Usage;
use synod_kernel::{ClientId, Seq};

/// The client as which a fake store knows its gateway, unless it names another one.
pub(crate) const CLIENT: ClientId = ClientId::new([1; 32]);

/// The methods mean what those of the backend's parts mean.
pub(crate) trait Fake: Send + Sync + Sized + 'static {
    fn call(&self, request: Request) -> Answered<'_, Result<Answer, BackendError>>;

    fn call_stale(&self, _: Request) -> Answered<'_, Option<Answer>> {
        Box::pin(ready(None))
    }

    fn has_quorum(&self) -> bool {
        true
    }

    fn is_behind(&self) -> bool {
        false
    }

    fn falls_behind(&self) -> Answered<'_, ()> {
        Box::pin(pending())
    }

    fn is_shut_out(&self) -> bool {
        false
    }

    fn gets_shut_out(&self) -> Answered<'_, ()> {
        Box::pin(pending())
    }

    fn usage(&self) -> Option<Usage> {
        None
    }

    fn time_left(&self) -> Option<Duration> {
        None
    }

    /// Ends when the store tells of a change. None if it never does.
    fn news(&self) -> Option<Answered<'_, ()>> {
        None
    }

    fn client(&self) -> ClientId {
        CLIENT
    }

    fn backend(self: Arc<Self>) -> Backend {
        let identity = Identity { store: 0x1234_5678_9abc_def0, client: self.client(), secret: [7; 32] };
        let parts = Arc::new(Parts(self));
        Backend {
            store: parts.clone(),
            health: parts.clone(),
            news: parts.clone(),
            administration: parts,
            metrics: Vec::new(),
            identity,
        }
    }
}

struct Parts<F>(Arc<F>);

impl<F: Fake> Store for Parts<F> {
    fn call(&self, request: Request) -> Answered<'_, Result<Answer, BackendError>> {
        self.0.call(request)
    }

    fn call_stale(&self, request: Request) -> Answered<'_, Option<Answer>> {
        self.0.call_stale(request)
    }

    fn read(&self, operation: Operation) -> Answered<'_, Result<(Answer, Seq), BackendError>> {
        Box::pin(async { Ok((self.0.call(operation.into()).await?, Seq::default())) })
    }
}

impl<F: Fake> Health for Parts<F> {
    fn has_quorum(&self) -> bool {
        self.0.has_quorum()
    }

    fn are_disks_full(&self) -> bool {
        false
    }

    fn is_behind(&self) -> bool {
        self.0.is_behind()
    }

    fn falls_behind(&self) -> Answered<'_, ()> {
        self.0.falls_behind()
    }

    fn is_shut_out(&self) -> bool {
        self.0.is_shut_out()
    }

    fn gets_shut_out(&self) -> Answered<'_, ()> {
        self.0.gets_shut_out()
    }
}

impl<F: Fake> News for Parts<F> {
    fn tells(&self) -> bool {
        self.0.news().is_some()
    }

    fn wait(&self, _: Seq, quiet: u32) -> Answered<'_, ()> {
        let pause = Duration::from_millis(5 << quiet.min(4));
        self.0.news().unwrap_or_else(|| Box::pin(tokio::time::sleep(pause))) // sleep: such a store is polled.
    }
}

impl<F: Fake> Administration for Parts<F> {
    fn is_suspended(&self) -> Answered<'_, bool> {
        Box::pin(ready(false))
    }

    fn usage(&self) -> Answered<'_, Option<Usage>> {
        Box::pin(ready(self.0.usage()))
    }

    fn registration(&self) -> Answered<'_, Option<Registration>> {
        Box::pin(ready(None))
    }

    fn time_left(&self, _: &LeaseStatus) -> Answered<'_, Option<Duration>> {
        Box::pin(ready(self.0.time_left()))
    }

    fn has_cleaned_disks(&self) -> Answered<'_, ()> {
        Box::pin(ready(()))
    }

    fn back_up(&self) -> Answered<'_, Option<Result<Download, SaveError>>> {
        Box::pin(async { None })
    }

    fn restored_at(&self) -> Option<Revision> {
        None
    }
}

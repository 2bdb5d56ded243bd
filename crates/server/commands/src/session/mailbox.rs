//! Asks the replicas about encrypted prefixes, for the commands that have a plain client.

use crate::ceremony::connection::{shut_out, unexpected_answer};
use crate::failure::{Cause, Failure};
use crate::store::{lack_of_all_rights, store_of};
use bytes::Bytes;
use synod_client::Client;
use synod_client_logic::Outcome;
use synod_etcd::encryption::EncryptionRequest;
use synod_etcd::{Answer, Error, Operation};
use synod_kernel::Encode;
use synod_keyring::AskError;
use synod_stores::name::Store;

/// A client as the carrier of declarations. It only reads.
pub(crate) struct Mailbox<'c> {
    client: &'c Client,
    may_order: bool,
}

impl<'c> Mailbox<'c> {
    /// It has a question ordered if the replicas do not answer it otherwise.
    pub(crate) fn of(client: &'c Client) -> Self {
        Self { client, may_order: true }
    }

    /// It has nothing ordered, and so takes no sequence number.
    pub(crate) fn unordered(client: &'c Client) -> Self {
        Self { client, may_order: false }
    }

    async fn result_of(&self, operation: Bytes) -> Option<Bytes> {
        if let Some(found) = self.client.query(operation.clone()).await {
            return Some(found.result);
        }
        if self.may_order
            && let Ok(Outcome::Committed { results, .. }) = self.client.read(vec![operation]).await
        {
            return results.into_iter().next();
        }
        None
    }
}

impl synod_keyring::Store for Mailbox<'_> {
    type Error = Failure;

    async fn ask(&self, request: EncryptionRequest) -> Result<Answer, Failure> {
        // A plain store knows no such request, and is not bothered with one.
        if store_of(&self.client.cluster())? != Store::Etcd {
            return Ok(Answer::Refused(Error::Malformed));
        }
        let result = self.result_of(Operation::from(request).to_bytes().into()).await;
        let answer = result.map(|result| Answer::parse(&result)).transpose().map_err(|_| unexpected_answer())?;
        match (answer, lack_of_all_rights(self.client)) {
            (None, _) if self.client.is_shut_out() => Err(shut_out()),
            (None | Some(Answer::Refused(Error::PermissionDenied)), Some(why)) => Err(Failure::new(Cause::Failed, why)),
            (None, None) => {
                Err(Failure::new(Cause::Unreachable, "too few replicas answered the question for encrypted prefixes"))
            }
            (Some(answer), _) => Ok(answer),
        }
    }
}

/// The failure of a question about encrypted prefixes.
pub(crate) fn untold(why: AskError<Failure>) -> Failure {
    match why {
        AskError::Unanswered(failure) => failure,
        AskError::Refused(why) => Failure::new(Cause::Failed, format_args!("the store has refused: {why}")),
        AskError::Unexpected => unexpected_answer(),
    }
}

//! The worker's part for requests that their callers store before they are sent.

use super::{Answer, Command, Worker};
use crate::{ClientError, receipts};
use bytes::Bytes;
use synod_client_logic::{ClientEffect, Destination, Path, SubmitError, Ticket};
use synod_kernel::Request;

/// A request that its caller has stored durably.
#[derive(Debug)]
pub enum StoredRequest {
    /// This client has just prepared the request.
    Prepared(Ticket),
    /// The request may have been sent before, also by another program with this key.
    Earlier(Request),
}

impl Worker {
    pub(super) fn prepare(
        &mut self,
        operation: Bytes,
        for_receipt: bool,
        out: &mut Vec<ClientEffect>,
    ) -> Result<(Ticket, Request), SubmitError> {
        self.doubt_idle_session();
        let route = (!for_receipt).then(|| self.choose_route(operation.len()));
        let (path, to) = route.as_ref().map_or((Path::Signed, Destination::Primary), |it| (it.path, it.destination));
        let prepared = self.logic.prepare(path, vec![operation], to);
        if prepared.is_err() {
            self.forget_abandoned(out);
        }
        let (ticket, request) = prepared?;
        if let Some(route) = route {
            self.paths.note_submitted(ticket, route);
        }
        Ok((ticket, request))
    }

    pub(super) fn send_stored(
        &mut self,
        request: StoredRequest,
        answer: Answer,
        receipt: Option<receipts::Caller>,
        out: &mut Vec<ClientEffect>,
    ) {
        let ticket = match request {
            StoredRequest::Prepared(ticket) => Ok(ticket),
            StoredRequest::Earlier(request) => self.logic.adopt(request),
        };
        if ticket.is_err() {
            self.forget_abandoned(out);
        }
        match ticket {
            Ok(ticket) => {
                if let Some(receipt) = receipt {
                    self.receipts.want(ticket, receipt);
                }
                self.on_command(Command::Retry { ticket, answer }, out);
            }
            Err(error) => drop(answer.send(Err(ClientError::Submit(error)))),
        }
    }
}

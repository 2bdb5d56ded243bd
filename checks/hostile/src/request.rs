//! Signs valid and invalid requests.

use crate::codec::Out;
use crate::digest::Statement;
use crate::folder::Folder;
use crate::frame::{Header, REQUEST};

/// The session and the id of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct RequestId {
    pub(crate) session: u64,
    pub(crate) id: u64,
}

/// Asks every replica for the complete result, so that any honest reply is sufficient.
pub(crate) const EVERYONE: u16 = u16::MAX;

/// A signed request.
#[derive(Clone, Debug)]
pub(crate) struct Request {
    pub(crate) request_id: RequestId,
    pub(crate) digest: [u8; 32],
    content: Vec<u8>,
    pub(crate) signature: [u8; 64],
}

impl Request {
    /// Signs operations.
    pub(crate) fn sign(folder: &Folder, request_id: RequestId, operations: &[Vec<u8>]) -> Self {
        let content = Out::default().raw(&folder.identity).u64(request_id.session).u64(request_id.id).u16(EVERYONE);
        let content = content.list(operations, |out, operation| out.bytes(operation)).done();
        Self::sign_content(folder, request_id, content)
    }

    /// Signs any bytes as the content of a request.
    pub(crate) fn sign_content(folder: &Folder, request_id: RequestId, content: Vec<u8>) -> Self {
        let digest = folder.domain.statement(Statement::Request, &content);
        let signature = folder.key.sign(&digest).into();
        Self { request_id, digest, content, signature }
    }

    /// The frame with this request.
    pub(crate) fn frame(&self, folder: &Folder) -> Vec<u8> {
        let body = Out::default().raw(&self.content).raw(&self.signature).done();
        Header::new(folder.domain, REQUEST).frame(&body)
    }
}

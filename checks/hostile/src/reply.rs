//! Decodes replies, and makes all required checks.

use crate::codec::{In, Out, malformed};
use crate::descriptor::verify;
use crate::digest::{Statement, digest};
use crate::folder::Folder;
use crate::request::{Request, RequestId};
use std::io;

/// Bytes of a result, at most.
const RESULT_MAX: usize = 4 << 20;
/// Answers that share one signature, at most.
const ANSWERS_MAX: u16 = 1024;

/// The signed part of a reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Answer {
    pub(crate) client: [u8; 32],
    pub(crate) request_id: RequestId,
    pub(crate) seq: u64,
    pub(crate) result: [u8; 32],
}

/// The reply of one replica, whose signature was checked.
#[derive(Clone, Debug)]
pub(crate) struct Reply {
    pub(crate) view: u64,
    pub(crate) answer: Answer,
    /// `None` if the reply has only the digest of the result.
    pub(crate) resolution: Option<Resolution>,
}

/// The answer to the request with this digest.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Resolution {
    pub(crate) request: [u8; 32],
    pub(crate) body: Body,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Body {
    /// A result for each operation.
    Executed(Vec<Vec<u8>>),
    /// The number of the reason, and its argument.
    Refused(u8, Option<u64>),
}

impl Reply {
    /// Decodes a reply that arrived from replica `from`, and checks that replica's signature.
    pub(crate) fn read(folder: &Folder, from: usize, bytes: &[u8]) -> io::Result<Self> {
        let mut input = In::new(bytes);
        let view = input.u64()?;
        let client = input.array()?;
        let request_id = RequestId { session: input.u64()?, id: input.u64()? };
        let seq = input.u64()?;
        let (result, resolution) = match input.u8()? {
            0 => (input.array()?, None),
            1 => {
                let result = input.bytes(RESULT_MAX)?;
                (digest("synod result v1", result), Some(Resolution::decode(result)?))
            }
            _ => return Err(malformed("neither a digest nor a result")),
        };
        let answer = Answer { client, request_id, seq, result };
        let replica = input.u16()?;
        let signed = signed(&answer, &mut input)?;
        let signature = input.array::<64>()?;
        input.end()?;
        if usize::from(replica) != from || from >= folder.replicas() {
            return Err(malformed("a reply that names another replica"));
        }
        let key = &folder.descriptor.replica[from].voting_key;
        verify(key, &folder.domain.statement(Statement::Answers, &signed), &signature)?;
        Ok(Self { view, answer, resolution })
    }

    /// Whether it answers this particular request.
    pub(crate) fn is_about(&self, folder: &Folder, request: &Request) -> bool {
        let Answer { client, request_id, .. } = self.answer;
        client == folder.identity
            && request_id == request.request_id
            && self.resolution.as_ref().is_some_and(|resolution| resolution.request == request.digest)
    }
}

/// The number of answers that were signed together and the root of their hash tree, given the path from `answer` to the
/// root in the input.
fn signed(answer: &Answer, input: &mut In<'_>) -> io::Result<Vec<u8>> {
    let mut index = input.u16()?;
    let count = input.u16()?;
    if count > ANSWERS_MAX || index >= count {
        return Err(malformed("an index that is not among the answers"));
    }
    let Answer { client, request_id, seq, result } = answer;
    let encoding = Out::default().raw(client).u64(request_id.session).u64(request_id.id).u64(*seq).raw(result).done();
    let mut root = digest("synod answer v1", &encoding);
    let mut last = count - 1;
    while last > 0 {
        // The last node of a level may have no sibling, and then moves up unchanged.
        if index % 2 == 1 {
            root = pair(&input.array()?, &root);
        } else if index < last {
            root = pair(&root, &input.array()?);
        }
        index /= 2;
        last /= 2;
    }
    Ok(Out::default().u16(count).raw(&root).done())
}

fn pair(left: &[u8; 32], right: &[u8; 32]) -> [u8; 32] {
    digest("synod answers v1", &Out::default().raw(left).raw(right).done())
}

impl Resolution {
    fn decode(bytes: &[u8]) -> io::Result<Self> {
        let mut input = In::new(bytes);
        let request = input.array()?;
        let body = match input.u8()? {
            0 => Body::Executed(input.list(1024, |input| Ok(input.bytes(RESULT_MAX)?.to_vec()))?),
            1 => match input.u8()? {
                reason @ (0..=2 | 5) => Body::Refused(reason, Some(input.u64()?)),
                reason @ (3 | 4) => Body::Refused(reason, None),
                _ => return Err(malformed("a refusal of no known kind")),
            },
            _ => return Err(malformed("neither executed nor refused")),
        };
        input.end()?;
        Ok(Self { request, body })
    }
}

//! Requests that clients signed, from which corrupted replicas make other batches: they cannot forge any.

use alloc::vec;
use alloc::vec::Vec;
use synod_kernel::{Batch, Input, Process, Request};

/// Requests remembered, at most.
const REQUESTS_MAX: usize = 64;

/// The requests that the corrupted replicas have seen, the oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Material {
    seen: Vec<Request>,
}

impl Material {
    /// Remembers a request, if the input is one.
    pub(crate) fn note<P: Process>(&mut self, input: &Input<P>) {
        // A batch with an inquiry would change nothing that anybody can see.
        if let Input::Request { request, .. } = input
            && !request.key().is_inquiry()
            && self.seen.len() < REQUESTS_MAX
            && !self.seen.contains(request)
        {
            self.seen.push(request.clone());
        }
    }

    /// A batch other than `one`, made of requests that clients signed: the same ones in reverse order, an older one, or
    /// the only known one twice. None if there is nothing to make it of.
    pub(crate) fn another(&self, one: &Batch) -> Option<Batch> {
        let mut turned = one.requests().to_vec();
        turned.reverse();
        let older = self.seen.iter().find(|request| !one.requests().contains(request));
        let other = match (&turned[..], older) {
            ([_] | [], Some(older)) => vec![older.clone()],
            ([only], None) => vec![only.clone(), only.clone()],
            _ => turned,
        };
        if other.is_empty() { None } else { Some(Batch::new(other)).filter(|other| other != one) }
    }
}

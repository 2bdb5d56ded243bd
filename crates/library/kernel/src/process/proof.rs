//! The certificates in what a process says and keeps, in a form that all protocols share: for checkers, which know none
//! of them.

use super::{Message, Process, Question, Record};
use crate::digest::Digest;
use crate::id::ReplicaId;
use alloc::vec::Vec;

/// A message or a record of a process, to look for certificates in.
#[derive(Clone, Copy, Debug)]
pub enum Shown<'a, P: Process> {
    /// Something said.
    Message(&'a Message<P>),
    /// Something kept.
    Record(&'a Record<P>),
}

/// A certificate, of a kind of which there cannot be two with different answers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Proof {
    /// The question that can have one answer. Whatever makes no difference to that is left out: a decision is about a
    /// sequence number, whichever view it fell in.
    pub question: Question,
    /// The answer that is proved.
    pub answer: Digest,
    /// Who signed.
    pub signers: Vec<ReplicaId>,
    /// The question that the signers answered, if their signatures were vows. The correct ones among them gave this
    /// answer.
    pub promised: Option<Question>,
    /// How many signers make it a proof.
    pub quorum: Quorum,
}

/// How many distinct members a proof needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Quorum {
    /// So many that one of them is correct.
    Weak,
    /// So many that two sets of them have a correct one in common.
    Strong,
}

//! Reads that are not ordered: what a client asks, what replicas tell, and when the client believes it.
//!
//! All replicas are asked, and each tells a result and the last batch in the state that it read. A result counts if f+1
//! replicas give it from states that are new enough; `protocols::pbft::reads` has the rule and why it is safe. While
//! batches are executed, replicas answer from different states, so that results may differ. Then the client asks for
//! the state at a number that is new enough, which is the same everywhere.
//!
//! If replicas cannot answer so, the client has the operation ordered, like any other. [`waiting`] is their side.

mod stale;
pub mod waiting;

pub use stale::StaleReading;

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::request::{MAX_OPERATIONS, MAX_REQUEST_BYTES, MAX_RESULT_BYTES, Replier};
use synod_kernel::{Digest, Malformed, Membership, Reader, ReplicaId, Seq, Writer, wire};

/// A result of at most so many bytes is told whole by every replica.
pub const SHORT_RESULT: usize = 1024;

/// In place of a batch, asks for the newest state that a replica can show at once. It may lack acknowledged writes.
pub const NEWEST: Seq = Seq::new(u64::MAX);

/// A question to all replicas.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Query {
    /// Names it among those of its client, which uses each number once.
    pub number: u64,
    /// The state that is asked for; none for a current one. See also [`NEWEST`].
    pub at: Option<Seq>,
    /// Who tells results whole that are longer than [`SHORT_RESULT`].
    pub replier: Replier,
    /// Each is executed by itself, and must change nothing.
    pub operations: Vec<Bytes>,
}

/// What a replica tells.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Told {
    /// The number of the query.
    pub number: u64,
    /// The state that it asked for.
    pub at: Option<Seq>,
    /// None if this replica cannot tell.
    pub seen: Option<Seen>,
}

/// What a replica sees in one state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Seen {
    /// The last batch in it.
    pub seq: Seq,
    /// A result for each operation.
    pub results: Vec<Shown>,
}

/// The result of an operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Shown {
    /// There is none: the operation changes something, or the service panicked.
    Nothing,
    /// Its digest.
    Digest(Digest),
    /// All of it.
    Whole(Bytes),
}

wire!(struct Query { number, at, replier, operations: with(write_operations, read_operations) });
wire!(struct Told { number, at, seen });
wire!(struct Seen { seq, results: list("results", MAX_OPERATIONS) });
wire!(enum Shown("result") { 0 => Nothing, 1 => Digest(digest), 2 => Whole(bytes: bytes("result", MAX_RESULT_BYTES)) });

fn write_operations(operations: &[Bytes], writer: &mut Writer) {
    writer.count(operations.len());
    for operation in operations {
        writer.bytes(operation);
    }
}

fn read_operations(reader: &mut Reader<'_>) -> Result<Vec<Bytes>, Malformed> {
    let count = reader.count("operations", MAX_OPERATIONS)?;
    let mut operations = Vec::new();
    let mut bytes_left = MAX_REQUEST_BYTES;
    for _ in 0..count {
        let operation = reader.bytes("operation", bytes_left)?;
        bytes_left -= operation.len();
        operations.push(operation);
    }
    Ok(operations)
}

impl Shown {
    /// The digest by which results are compared.
    pub fn digest_of(result: &[u8]) -> Digest {
        Digest::of("synod read result v1", result)
    }
}

/// The digests of what a replica sees; none where there is nothing.
type Digests = Vec<Option<Digest>>;

/// What a replica sees, with the digests of the results. Results can be long, so each is hashed only once.
#[derive(Clone, Debug)]
pub struct HashedResults {
    seen: Seen,
    digests: Digests,
}

impl HashedResults {
    /// Hashes the results that are whole.
    pub fn new(seen: Seen) -> Self {
        Self::beside(seen, None)
    }

    /// The same, but a result that is equal to the one at its place in `other` gets that one's digest. Correct replicas
    /// tell equal results, and comparing costs far less than hashing.
    pub fn beside(seen: Seen, other: Option<&Self>) -> Self {
        let digest = |(index, shown): (usize, &Shown)| match (shown, other) {
            (_, Some(other)) if other.seen.results.get(index) == Some(shown) => other.digests[index],
            (Shown::Nothing, _) => None,
            (Shown::Digest(digest), _) => Some(*digest),
            (Shown::Whole(result), _) => Some(Shown::digest_of(result)),
        };
        let digests = seen.results.iter().enumerate().map(digest).collect();
        Self { seen, digests }
    }

    /// The last batch in the state that the replica has read.
    pub fn seq(&self) -> Seq {
        self.seen.seq
    }

    /// The digest of each result; none for an operation without a result.
    pub fn digests(&self) -> &[Option<Digest>] {
        &self.digests
    }
}

/// What one query has brought so far.
#[derive(Clone, Debug)]
pub struct Reading {
    members: Membership,
    operations: usize,
    /// What replicas have told of current states; none of those that cannot tell.
    current: BTreeMap<ReplicaId, Option<(Seq, Digests)>>,
    /// What they have told of the states asked for.
    exact: BTreeMap<(Seq, ReplicaId), Option<Digests>>,
    asked: BTreeSet<Seq>,
    results: BTreeMap<Digest, Bytes>,
    /// Who is to tell long results whole, as long as they are waited for.
    replier: Option<ReplicaId>,
}

/// How a query goes on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Course {
    /// More answers are needed.
    Open,
    /// Ask all replicas for the state after this batch, and another one for long results.
    Ask(Seq),
    /// It is over.
    Over(Findings),
}

/// What f+1 replicas vouch for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Findings {
    /// The results are those of a state that has everything up to this batch. None if too few replicas have answered.
    pub seq: Option<Seq>,
    /// A result for each operation; none if it has to be ordered.
    pub results: Vec<Option<Bytes>>,
}

impl Reading {
    /// Nothing is told yet. There are so many operations, and this replica was asked for long results.
    pub fn new(members: Membership, operations: usize, replier: Option<ReplicaId>) -> Self {
        Self {
            members,
            operations,
            current: BTreeMap::new(),
            exact: BTreeMap::new(),
            asked: BTreeSet::new(),
            results: BTreeMap::new(),
            replier,
        }
    }

    /// A replica tells something, on a channel that proves who it is, in answer to this query.
    pub fn hear(&mut self, from: ReplicaId, at: Option<Seq>, seen: Option<Seen>) -> Course {
        self.hear_hashed(from, at, seen.map(HashedResults::new))
    }

    /// The same for a caller that needs the digests, too.
    pub fn hear_hashed(&mut self, from: ReplicaId, at: Option<Seq>, results: Option<HashedResults>) -> Course {
        let is_wanted = match at {
            None => !self.current.contains_key(&from),
            Some(at) => self.asked.contains(&at) && !self.exact.contains_key(&(at, from)),
        };
        // Each replica is heard once for each state that was asked for, so a faulty one cannot fill the memory.
        if !is_wanted {
            return Course::Open;
        }
        // An answer with another number of results, or from another state, counts as that of a replica that cannot
        // tell.
        let fits = |it: &HashedResults| it.digests.len() == self.operations && at.is_none_or(|at| at == it.seq());
        let told = match results {
            Some(results) if fits(&results) => Some(self.keep(results)),
            Some(_) | None => None,
        };
        match at {
            None => {
                self.current.insert(from, told);
            }
            Some(at) => {
                self.exact.insert((at, from), told.map(|(_, digests)| digests));
            }
        }
        self.replier = self.replier.filter(|replier| *replier != from);
        self.go_on()
    }

    /// Long results have not come in time: others are asked for them.
    pub fn hurry(&mut self) -> Course {
        if self.replier.take().is_some() { self.go_on() } else { Course::Open }
    }

    /// Whether there is an operation on whose result f+1 replicas do not agree.
    pub fn differs(&self) -> bool {
        self.floor().is_some_and(|floor| self.agreed(floor).any(|agreed| agreed.is_none()))
    }

    /// Whether f+1 replicas agree on the digest of every result, so that only whole results can be missing.
    pub fn agrees(&self) -> bool {
        self.floor().is_some() && !self.differs()
    }

    /// What is certain by now, if nobody waits for more answers.
    pub fn give_up(&self) -> Findings {
        let seq = self.floor();
        let results = match seq {
            Some(floor) => self.found(floor).map(Option::flatten).collect(),
            None => (0..self.operations).map(|_| None).collect(),
        };
        Findings { seq, results }
    }

    fn keep(&mut self, HashedResults { seen, digests }: HashedResults) -> (Seq, Digests) {
        for (shown, digest) in seen.results.into_iter().zip(&digests) {
            if let (Shown::Whole(result), Some(digest)) = (shown, digest) {
                self.results.entry(*digest).or_insert(result);
            }
        }
        (seen.seq, digests)
    }

    fn go_on(&mut self) -> Course {
        let silent = self.current.values().filter(|told| told.is_none()).count();
        let Some(floor) = self.floor() else {
            // The floor takes the numbers of a strong quorum, which the remaining replicas may be too few to give.
            let is_hopeless = silent + self.members.strong() > usize::from(self.members.size());
            return if is_hopeless { Course::Over(self.give_up()) } else { Course::Open };
        };
        if self.found(floor).all(|found| found.is_some()) {
            return Course::Over(self.give_up());
        }
        // The digests agree, and only the whole results are missing. They are on their way, so a second round is
        // needless.
        if self.replier.is_some() && !self.differs() {
            return Course::Open;
        }
        // All correct replicas have the same state at one number, so their answers from there agree.
        if self.asked.insert(floor) {
            return Course::Ask(floor);
        }
        let have_all_told =
            self.members.replicas().all(|id| self.current.contains_key(&id) && self.exact.contains_key(&(floor, id)));
        if have_all_told { Course::Over(self.give_up()) } else { Course::Open }
    }

    /// M: the q-th smallest number that was told of current states. No state below it counts.
    fn floor(&self) -> Option<Seq> {
        let mut told: Vec<Seq> = self.current.values().flatten().map(|(seq, _)| *seq).collect();
        told.sort_unstable();
        told.get(self.members.strong() - 1).copied()
    }

    /// What is found for each operation: a result, or that there is none. None if f+1 replicas do not agree on that, or
    /// nobody has sent it whole.
    fn found(&self, floor: Seq) -> impl Iterator<Item = Option<Option<Bytes>>> {
        self.agreed(floor).map(|agreed| match agreed? {
            None => Some(None),
            Some(digest) => self.results.get(&digest).cloned().map(Some),
        })
    }

    /// For each operation the digest that f+1 replicas have told from states at `floor` or above, or that there is no
    /// result.
    fn agreed(&self, floor: Seq) -> impl Iterator<Item = Option<Option<Digest>>> {
        let current = self.current.iter().filter_map(|(id, told)| told.as_ref().map(|(seq, told)| (*seq, *id, told)));
        let exact = self.exact.iter().filter_map(|((seq, id), told)| Some((*seq, *id, told.as_ref()?)));
        let new: Vec<_> = current.chain(exact).filter(|(seq, ..)| *seq >= floor).collect();
        (0..self.operations).map(move |position| {
            // Replicas are counted and not answers, because one replica may have answered from several states.
            let mut vouchers = BTreeMap::<Option<Digest>, BTreeSet<ReplicaId>>::new();
            for (_, id, told) in &new {
                vouchers.entry(told[position]).or_default().insert(*id);
            }
            let (digest, _) = vouchers.into_iter().find(|(_, vouchers)| vouchers.len() >= self.members.weak())?;
            Some(digest)
        })
    }
}

#[cfg(test)]
mod tests;

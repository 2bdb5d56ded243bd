//! Speculation: answers after one round, and votes afterwards, for many batches at once. [ZYZZYVA-07] [SBFT-19]
//!
//! # The rules
//! 1. **Offer.** The primary sends a batch whose clients ask for it without a signature, while it syncs its log.
//! 2. **Accept.** A replica accepts one batch for each sequence number and view, durably, however it was proposed. It
//!    votes only for what it has accepted.
//! 3. **Answer.** It executes what it has accepted, without gaps, on a copy of its state. It answers with its view and
//!    the digest of all batches since the last checkpoint, and never goes beyond a checkpoint that is not committed.
//! 4. **Believe.** A client believes the same answer of all n replicas, or of f+1 once the batch is committed. A
//!    request can instead ask for answers when [`prepared`], of which a client needs a strong quorum.
//! 5. **Vote.** The primary names a [`Round`](round::Round) of batches, and PREPARE and COMMIT name the digest of that
//!    round. A certificate for a round counts as a certificate for each of its batches.
//! 6. **Report.** A VIEW-CHANGE message also says what its author has accepted last at each number, and in which view.
//!    [`new_view`](super::view_change::new_view) weighs these reports against the certificates.
//!
//! # Why it is safe
//! If a client believes an answer of view v, each batch up to it is committed, or all correct replicas have accepted it
//! in v. In the second case no other batch has a certificate of v. Every later view starts from the reports of f+1
//! correct replicas, which name that batch with v or a later view, and from at most f reports of any other. So that
//! batch is proposed again, and no correct replica ever accepts or votes for another one at its number.
//!
//! Nothing here relies on the primary. So it may send before its own acceptance is durable. If it crashes in between
//! and offers another batch afterwards, it looks like a primary that equivocates: at worst it is replaced.
//!
//! # Where to find what
//! * [`round`]: what votes name in place of a batch, and a certificate as it concerns one sequence number.
//! * [`accept`]: offers, and when a replica accepts.
//! * [`answer`]: speculative execution and its answers.
//! * [`prepared`]: answers when prepared.
//! * [`late_offers`]: how an old copy of a log gets its acceptances back.
//! * [`vote`]: when the primary starts a round, and what backups do with it.

pub(crate) mod accept;
pub(crate) mod answer;
pub(crate) mod late_offers;
pub(crate) mod prepared;
pub(crate) mod round;
pub(crate) mod vote;

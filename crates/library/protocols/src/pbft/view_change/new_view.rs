//! Computing O from V: a pure function, the same at the new primary and at every backup. [PBFT-OSDI99 §4.4]
//!
//! min-s is the highest stable checkpoint proved in V, max-s the highest sequence number prepared in V. Every
//! number between them gets the batch of the prepared certificate with the highest view, or the null request if
//! nothing prepared there.
//!
//! Where replicas speculate, V also says what each author has accepted last. Let w be the highest view of a certificate
//! at a number, and u the highest view such that f+1 authors have accepted one batch there in u *or later*. If u > w,
//! that batch is taken, and of several the one with the lowest digest. max-s is the last number with either. What all
//! have accepted in v has u >= v, and other certificates are older than v. What was committed in v has w >= v, and f+1
//! reports of another batch include a correct one, so u <= v for that batch. [SBFT-19] [ABRAHAM-17]
//!
//! The range is bounded by three windows: what prepared at max-s was prepared by a correct replica at most a window
//! above its stable checkpoint h, and V holds a correct replica that executed up to h, which nobody does more than
//! two windows above a stable checkpoint of its own. What committed above min-s is in V all the same: a correct
//! member of V prepared it and holds its certificate, unless it has a later stable checkpoint.

use crate::pbft::speculation::round::Certified;
use crate::pbft::statement::{Acceptance, Prepare, ViewChange};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use synod_kernel::descriptor::MAX_WINDOW;
use synod_kernel::{Batch, Digest, Seq, Signed, View};

/// min-s: the last stable checkpoint that V proves.
pub(crate) fn min_s(view_changes: &[Signed<ViewChange>]) -> Seq {
    view_changes.iter().map(|message| message.statement().stable_seq()).max().unwrap_or_default()
}

/// Windows that one O spans, at most.
pub(crate) const WINDOWS: usize = 3;
/// Proposals in one O, at most.
const RANGE_MAX: u64 = WINDOWS as u64 * MAX_WINDOW;

/// For each sequence number the prepared certificate of the highest view in V, of those that are wanted.
pub(crate) fn newest_prepared(
    view_changes: &[Signed<ViewChange>],
    is_wanted: impl Fn(&Certified<Prepare>) -> bool,
) -> BTreeMap<Seq, Certified<Prepare>> {
    let mut chosen = BTreeMap::<Seq, Certified<Prepare>>::new();
    let certified = view_changes.iter().flat_map(|message| message.statement().all_prepared());
    for proof in certified.filter(is_wanted) {
        if chosen.get(&proof.seq()).is_none_or(|newest| proof.view() > newest.view()) {
            chosen.insert(proof.seq(), proof);
        }
    }
    chosen
}

/// The batches that at least `weak` authors have accepted last at one sequence number. Each comes with the highest view
/// such that `weak` authors have accepted it in that view or later. They ascend by number, and then by digest.
pub(crate) fn supported<'a>(messages: impl Iterator<Item = &'a ViewChange>, weak: usize) -> Vec<Acceptance> {
    let mut reported = BTreeMap::<(Seq, Digest), Vec<View>>::new();
    for accepted in messages.flat_map(|message| &message.reports().accepted) {
        reported.entry((accepted.seq, accepted.digest)).or_default().push(accepted.view);
    }
    let mut supported = Vec::new();
    for ((seq, digest), mut views) in reported {
        views.sort_unstable();
        // The f highest views may be lies, but a correct replica has accepted the batch in the next one or later.
        if let Some(&view) = views.iter().rev().nth(weak - 1) {
            supported.push(Acceptance { view, seq, digest });
        }
    }
    supported
}

/// O: what the primary of `view` has to propose again, ascending. `weak` is f+1.
///
/// None if O would span more than [`RANGE_MAX`]. No V of genuine certificates does that, but this function also runs on
/// a V whose signatures are not verified yet.
pub(crate) fn proposals(view: View, view_changes: &[Signed<ViewChange>], weak: usize) -> Option<Vec<Prepare>> {
    let messages = || view_changes.iter().map(Signed::statement);
    let certified = messages().flat_map(ViewChange::proved).map(|vote| (vote.seq, vote.view, vote.digest));
    let accepted = supported(messages(), weak).into_iter().map(|report| (report.seq, report.view, report.digest));

    // Only a higher view replaces what was chosen before. So a certificate wins against acceptances of its own view,
    // and among acceptances of one view the lowest digest wins.
    let mut chosen = BTreeMap::<Seq, (View, Digest)>::new();
    for (seq, candidate_view, digest) in certified.chain(accepted) {
        let is_newest = chosen.get(&seq).is_none_or(|(chosen_view, _)| candidate_view > *chosen_view);
        if is_newest {
            chosen.insert(seq, (candidate_view, digest));
        }
    }

    let min_s = min_s(view_changes);
    let max_s = chosen.last_key_value().map_or(min_s, |(&seq, _)| seq);
    if max_s.get().saturating_sub(min_s.get()) > RANGE_MAX {
        return None;
    }
    let null = Batch::null().digest();
    let mut proposals = Vec::new();
    let mut seq = min_s;
    while seq < max_s {
        seq = seq.next();
        // The null request fills a gap, or the batches after the gap would never be executed.
        let digest = chosen.get(&seq).map_or(null, |(_, digest)| *digest);
        proposals.push(Prepare { view, seq, digest });
    }
    Some(proposals)
}

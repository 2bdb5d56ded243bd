//! What is concluded from the answers of replicas, some of which may lie.
#![allow(clippy::unwrap_used)]

use super::{Assessment, Standing, Word, Writes};
use synod_kernel::{Digest, Faults, Membership, ReplicaId, Seq, Status, View};

fn word(view: u64, executed: u64, accused: &[u16]) -> Word {
    Ok(Status {
        state: "normal".to_owned(),
        view: View::new(view),
        executed: Seq::new(executed),
        checkpoint: Seq::new(0),
        digest: Digest::ZERO,
        pending: 0,
        accused: accused.iter().copied().map(ReplicaId::new).collect(),
    })
}

fn gone() -> Word {
    Err("connection refused".to_owned())
}

fn doing(state: &str, word: Word) -> Word {
    word.map(|status| Status { state: state.to_owned(), ..status })
}

/// Every replica that answers is connected to all others that answer.
fn assess(faults: u16, words: impl IntoIterator<Item = Word>) -> Assessment {
    assess_without(&[], faults, words)
}

/// The same, but the replicas in `deaf` are connected to nobody.
fn assess_without(deaf: &[u16], faults: u16, words: impl IntoIterator<Item = Word>) -> Assessment {
    let words: Vec<Word> = words.into_iter().collect();
    let size = u16::try_from(words.len()).unwrap();
    let members = Membership::new(size, Faults::Byzantine(faults)).unwrap();
    let is_heard = |id: &ReplicaId| words[id.index()].is_ok() && !deaf.contains(&id.get());
    let links: Vec<Vec<ReplicaId>> = words.iter().map(|_| members.replicas().filter(is_heard).collect()).collect();
    Assessment::new(&members, 256, words, &links)
}

#[test]
fn a_window_that_is_used_up_without_a_stable_checkpoint_shows_if_more_than_f_say_so() {
    let awaits = |executed: [u64; 4]| assess(1, executed.map(|executed| word(0, executed, &[]))).awaits_checkpoint();
    assert!(awaits([256, 256, 255, 255]));
    assert!(!awaits([256, 255, 255, 255]));
}

#[test]
fn four_replicas_tolerate_one_fault_and_three_none() {
    assert_eq!(assess(1, [word(0, 5, &[]), word(0, 5, &[]), word(0, 5, &[]), word(0, 5, &[])]).tolerates(), 1);
    let three = assess(1, [gone(), word(0, 5, &[]), word(0, 5, &[]), word(0, 5, &[])]);
    assert_eq!((three.tolerates(), three.has_quorum()), (0, true));
    let two = assess(1, [gone(), gone(), word(0, 5, &[]), word(0, 5, &[])]);
    assert_eq!((two.tolerates(), two.has_quorum()), (0, false));
}

/// Such a replica answers and is connected, but it cannot vote before it has caught up.
#[test]
fn who_is_further_behind_than_the_window_does_not_count() {
    for (behind, tolerated) in [(256, 1), (257, 0)] {
        let ahead = || word(0, 1_000, &[]);
        assert_eq!(assess(1, [ahead(), ahead(), ahead(), word(0, 1_000 - behind, &[])]).tolerates(), tolerated);
    }
}

#[test]
fn spare_replicas_do_not_help_against_more_faulty_replicas_than_f() {
    let six = || (0..6).map(|_| word(0, 5, &[]));
    assert_eq!(assess(1, six()).tolerates(), 1);
    let mut words: Vec<Word> = six().collect();
    (1..6).for_each(|accuser| words[accuser] = word(0, 5, &[0]));
    assert_eq!(assess(1, words).tolerates(), 0);
}

#[test]
fn a_replica_is_accused_when_more_than_f_say_so() {
    let one = assess(1, [word(0, 5, &[]), word(0, 5, &[0]), word(0, 5, &[]), word(0, 5, &[])]);
    assert_eq!(one.standing(ReplicaId::new(0)), Standing::TakesPart);
    let two = assess(1, [word(0, 5, &[]), word(0, 5, &[0]), word(0, 5, &[0]), word(0, 5, &[])]);
    assert_eq!(two.standing(ReplicaId::new(0)), Standing::Accused);
    assert_eq!(two.accusers(ReplicaId::new(0)), [1, 2].map(ReplicaId::new));
}

#[test]
fn one_faulty_replica_cannot_make_the_others_look_left_behind() {
    let boasting = assess(1, [word(9, 900, &[]), word(1, 5, &[]), word(1, 7, &[]), word(1, 6, &[])]);
    assert_eq!(boasting.view(), View::new(1));
    assert_eq!(boasting.count(Standing::TakesPart), 4);
    let behind = boasting.words[1].as_ref().map(|status| boasting.lag(status));
    assert_eq!(behind, Ok(2));
}

#[test]
fn a_replica_in_an_earlier_view_does_not_take_part() {
    let assessment = assess(1, [word(0, 0, &[]), word(1, 5, &[]), word(1, 5, &[]), word(1, 5, &[])]);
    assert_eq!(assessment.standing(ReplicaId::new(0)), Standing::StandsBy);
    assert_eq!(assessment.tolerates(), 0);
}

#[test]
fn a_replica_that_waits_in_a_later_view_is_no_fault_but_does_not_vote_either() {
    let waits = |view| doing("view-change", word(view, 5, &[]));
    let one = assess(1, [word(0, 5, &[]), waits(1), word(0, 5, &[]), word(0, 5, &[])]);
    assert_eq!(one.standing(ReplicaId::new(1)), Standing::Waits);
    assert_eq!((one.count(Standing::TakesPart), one.tolerates()), (3, 1));
    let after_a_fault = assess(1, [gone(), waits(1), word(0, 5, &[]), word(0, 5, &[])]);
    assert_eq!((after_a_fault.has_quorum(), after_a_fault.tolerates()), (true, 0));
    assert_eq!(after_a_fault.writes(), Writes::AfterViewChange);
    let all = assess(1, [gone(), waits(1), waits(1), waits(1)]);
    assert_eq!((all.count(Standing::StandsBy), all.tolerates()), (3, 0), "all of them change views");
    assert_eq!(all.writes(), Writes::Stopped);
}

#[test]
fn whoever_answers_but_is_heard_by_no_replica_does_not_take_part() {
    let four = || (0..4).map(|_| word(0, 5, &[]));
    let one = assess_without(&[3], 1, four());
    assert_eq!((one.writes(), one.tolerates(), one.count(Standing::TakesPart)), (Writes::Ordered, 0, 3));
    assert_eq!(one.standing(ReplicaId::new(3)), Standing::CutOff);
    let two = assess_without(&[2, 3], 1, four());
    assert_eq!((two.writes(), two.tolerates(), two.count(Standing::TakesPart)), (Writes::Stopped, 0, 2));
    assert!(two.has_quorum(), "all of them answer");
}

#[test]
fn without_its_primary_a_cluster_orders_after_a_view_change() {
    let answers = || (0..4).map(|_| word(0, 5, &[]));
    for assessment in [assess_without(&[0], 1, answers()), assess(1, [gone()].into_iter().chain(answers().skip(1)))] {
        assert_eq!((assessment.writes(), assessment.tolerates()), (Writes::AfterViewChange, 0));
        assert_eq!(assessment.count(Standing::TakesPart), 3);
    }
}

#[test]
fn nobody_knows_who_leads_when_too_few_answer() {
    let one = assess(1, [gone(), gone(), gone(), word(7, 5, &[])]);
    assert_eq!((one.primary(), one.writes()), (None, Writes::Stopped));
    let two = assess(1, [gone(), gone(), word(7, 5, &[]), word(7, 5, &[])]);
    assert_eq!(two.primary(), Some(ReplicaId::new(3)));
}

#[test]
fn a_replica_whose_service_computes_something_else_votes_and_is_one_of_the_faulty() {
    let words = || (0..4).map(|id| if id == 2 { doing("diverging:3/8", word(0, 5, &[])) } else { word(0, 5, &[]) });
    let assessment = assess(1, words());
    assert_eq!((assessment.writes(), assessment.tolerates()), (Writes::Ordered, 0));
    assert_eq!((assessment.count(Standing::TakesPart), assessment.diverging()), (4, vec![(ReplicaId::new(2), 3, 8)]));
}

#[test]
fn links_that_are_down_here_and_there_cost_as_much_as_they_cost() {
    let members = Membership::new(7, Faults::Byzantine(2)).unwrap();
    let tolerates = |broken: &[(u16, u16)]| {
        let peers = |id: ReplicaId| {
            let is_up = move |peer: &ReplicaId| !broken.contains(&(id.get(), peer.get()));
            members.replicas().filter(is_up).collect()
        };
        let links: Vec<Vec<ReplicaId>> = members.replicas().map(peers).collect();
        let assessment = Assessment::new(&members, 256, (0..7).map(|_| word(0, 5, &[])).collect(), &links);
        (assessment.writes(), assessment.tolerates())
    };
    assert_eq!(tolerates(&[]), (Writes::Ordered, 2));
    assert_eq!(tolerates(&[(1, 2)]), (Writes::Ordered, 1));
    assert_eq!(tolerates(&[(1, 2), (3, 4), (5, 6)]), (Writes::Ordered, 0), "without replica 0 nobody can lead");
}

#[test]
fn different_states_at_one_checkpoint_are_noticed() {
    let checkpoint = |state: &[u8]| {
        let status = word(0, 5, &[]).unwrap();
        Ok(Status { checkpoint: Seq::new(4), digest: Digest::of("test", state), ..status })
    };
    let differ = assess(1, [checkpoint(b"a"), checkpoint(b"a"), checkpoint(b"b"), gone()]);
    assert_eq!(differ.diverged(), [Seq::new(4)]);
    assert_eq!(differ.outvoted(Seq::new(4)), Some(vec![ReplicaId::new(2)]));
    assert_eq!(assess(1, [checkpoint(b"a"), checkpoint(b"b"), gone(), gone()]).outvoted(Seq::new(4)), None);
    let unknown = checkpoint(b"a").map(|status| Status { digest: Digest::ZERO, ..status });
    assert_eq!(assess(1, [checkpoint(b"a"), checkpoint(b"a"), unknown, gone()]).diverged(), []);
    let agree = assess(1, [checkpoint(b"a"), checkpoint(b"a"), word(0, 5, &[]), gone()]);
    assert_eq!(agree.diverged(), []);
}

#[test]
fn who_runs_twice_counts_as_faulty_and_is_named() {
    let words = [word(0, 5, &[]), word(0, 5, &[]), word(0, 5, &[]), doing("runs-twice", word(0, 5, &[]))];
    let assessment = assess(1, words);
    assert_eq!(assessment.running_twice().collect::<Vec<_>>(), [ReplicaId::new(3)]);
    assert_eq!((assessment.tolerates(), assessment.standing(ReplicaId::new(3))), (0, Standing::StandsBy));
}

#[test]
fn what_is_repaired_is_named_with_its_progress_whatever_numbers_a_faulty_replica_tells() {
    use crate::status::summary::upkeep;
    let fetched = |entries, total| Some(synod_net::status::Fetched { entries, total });
    let words = ["normal", "recovering", "transfer", "transfer"].map(|state| doing(state, word(0, 5, &[])));
    let progress = vec![None, fetched(250, 1000), fetched(0, 0), fetched(u64::MAX - 1, u64::MAX)];
    let said = upkeep(&assess(1, words).with_fetched(progress));
    assert_eq!(said[0], "REPAIRING: replica 1 may have lost votes; it has fetched 25% of the state's 1000 entries");
    assert_eq!(said.len(), 3);
    let all = upkeep(&assess(1, [(); 4].map(|()| doing("transfer", word(0, 0, &[])))));
    assert!(all[0].starts_with("STATE MISSING"), "{all:?}");
}

#[test]
fn a_liar_can_neither_cause_nor_prevent_the_search_for_lost_writes() {
    let may_lack = |lie, seq| assess(1, [5, 5, 5, lie].map(|executed| word(0, executed, &[]))).may_lack(seq);
    assert!(may_lack(u64::MAX, 6) && !may_lack(0, 5));
    assert!(!assess(1, [word(0, 5, &[]), word(0, 5, &[]), gone(), gone()]).may_lack(6), "nothing can be read");
}

#[test]
fn a_liar_and_a_slow_replica_do_not_make_writes_wait_for_a_checkpoint() {
    let at = |executed, stable| word(0, executed, &[]).map(|status| Status { checkpoint: Seq::new(stable), ..status });
    assert!(!assess(1, [at(300, 256), at(300, 256), at(256, 0), at(300, 0)]).awaits_checkpoint());
    assert!(assess(1, [at(256, 0), at(256, 0), at(256, 0), at(256, 256)]).awaits_checkpoint(), "nor hide that they do");
}

#[test]
fn a_replica_that_reaches_nobody_is_cut_off_although_no_other_has_a_voter_left() {
    let assessment = assess_without(&[3], 1, [word(1, 5, &[]), word(1, 5, &[0]), gone(), word(1, 5, &[0])]);
    assert_eq!([1, 3].map(|id| assessment.standing(ReplicaId::new(id))), [Standing::TakesPart, Standing::CutOff]);
}

#[test]
fn a_liar_uses_up_a_fault_besides_a_replica_that_is_down() {
    let with_liar = |faults, up, down| {
        let words = (0..up).map(|_| word(0, 5, &[])).chain((0..down).map(|_| gone()));
        assess(faults, words).with_wrong_answers(vec![0, 3])
    };
    assert_eq!(with_liar(1, 4, 0).tolerates(), 0);
    assert_eq!(with_liar(2, 7, 0).tolerates(), 1);
    assert_eq!(with_liar(2, 6, 1).tolerates(), 0);
    assert_eq!(with_liar(1, 3, 1).writes(), Writes::Ordered, "the liar still votes");
}

#[test]
fn nobody_is_blamed_for_a_state_if_more_replicas_contradict_it_or_are_faulty_than_may_be() {
    let with_states = |states: [&[u8]; 4]| {
        let status = |state| Status { digest: Digest::of("test", state), ..word(0, 5, &[]).unwrap() };
        assess(1, states.map(|state| Ok(status(state))))
    };
    assert_eq!(with_states([b"a", b"a", b"b", b"c"]).outvoted(Seq::new(0)), None);

    let mut assessment = with_states([b"a", b"a", b"a", b"b"]);
    assert_eq!(assessment.outvoted(Seq::new(0)), Some(vec![ReplicaId::new(3)]));
    assessment.proved_faulty = vec![ReplicaId::new(0), ReplicaId::new(1)];
    assert_eq!(assessment.outvoted(Seq::new(0)), None);
}

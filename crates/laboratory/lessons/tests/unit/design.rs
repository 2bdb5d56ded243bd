//! Quorums, counted by hand.

use synod_lessons::models::{Heard, Said, Size, Who};

fn said(by: u8, word: char) -> Said<char> {
    Said { by: Who::Server(by), word }
}

#[test]
fn one_participant_is_one_vote_whatever_it_says() {
    let said = [said(1, 'a'), said(1, 'b'), said(2, 'a'), said(2, 'a')];
    let all: Vec<&Said<char>> = said.iter().collect();
    let heard = Heard::new(&all);
    assert_eq!(heard.backers(&'a').len(), 2);
    assert!(heard.quorum(&'a', 2).is_some() && heard.quorum(&'a', 3).is_none() && heard.quorum(&'b', 2).is_none());
}

#[test]
fn every_choice_of_participants_and_of_their_words_is_a_quorum() {
    let said = [said(1, 'a'), said(2, 'a'), said(2, 'b'), said(3, 'a'), said(4, 'x')];
    let all: Vec<&Said<char>> = said.iter().collect();
    let quorums = Heard::new(&all).quorums(2, |said| said.word != 'x');
    // {1, 2a}, {1, 2b}, {1, 3}, {2a, 3}, {2b, 3}
    assert_eq!(quorums.len(), 5, "{quorums:?}");
    assert!(quorums.iter().all(|quorum| quorum[0].by != quorum[1].by));
}

#[test]
fn sizes_agree_with_memberships_where_there_are_such() {
    for (servers, liars) in [(4, 1), (5, 1), (6, 1), (7, 2), (10, 3)] {
        let faults = synod_kernel::Faults::Byzantine(liars.into());
        let members = synod_kernel::Membership::new(servers.into(), faults).expect("enough replicas");
        assert_eq!(usize::from(Size::new(servers, liars).quorum), members.strong());
    }
}

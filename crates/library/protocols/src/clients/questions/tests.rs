//! The service is asked a few questions at a time, the pressing ones first, and each about something that still waits.

use super::*;
use synod_kernel::{ClientId, RequestId, SessionId};

fn key(id: u64) -> RequestKey {
    RequestKey { client: ClientId::new([1; 32]), session: SessionId::new(1), id: RequestId::new(id) }
}

#[test]
fn a_few_are_asked_at_a_time() {
    let mut questions = Questions::default();
    (1..=9).for_each(|id| {
        questions.put(key(id), Purpose::Arrival);
    });
    for id in 1..=4 {
        assert_eq!(questions.ask(), Some(key(id)));
    }
    assert_eq!(questions.ask(), None, "the service has enough to answer");
    assert_eq!(questions.answered(), 1);
    assert_eq!(questions.ask(), Some(key(5)));
    assert_eq!(questions.ask(), None);
}

#[test]
fn blame_comes_first_and_answers_have_the_numbers_of_their_questions() {
    let mut questions = Questions::default();
    questions.put(key(1), Purpose::Arrival);
    let number = questions.put(key(2), Purpose::Blame);
    assert_eq!((questions.ask(), questions.ask()), (Some(key(2)), Some(key(1))));
    assert_eq!((questions.answered(), questions.answered()), (number, 1));
}

#[test]
fn a_question_takes_the_place_of_an_earlier_one_and_goes_with_its_request() {
    let mut questions = Questions::default();
    questions.put(key(1), Purpose::Arrival);
    let number = questions.put(key(1), Purpose::Blame);
    questions.put(key(2), Purpose::Arrival);
    questions.forget(&key(2));
    assert_eq!((questions.ask(), questions.ask()), (Some(key(1)), None));
    assert_eq!(questions.answered(), number);
    assert_eq!(questions, Questions::default(), "nothing is left of what was asked");
}

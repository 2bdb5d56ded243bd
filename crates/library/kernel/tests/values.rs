//! Values that are equal are hashed and ordered alike, and what is printed says what it is about.
#![allow(clippy::unwrap_used)]

use std::cmp::Ordering;
use std::collections::HashSet;
use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;
use synod_kernel::descriptor::Parameters;
use synod_kernel::ed25519::BadKey;
use synod_kernel::frame::Foreign;
use synod_kernel::reply::AnswerRoot;
use synod_kernel::request::RequestError;
use synod_kernel::signature::{Author, Invalid};
use synod_kernel::{
    Address, Batch, ClientId, Decode, Digest, Domain, Encode, Epoch, Faults, Kind, Malformed, Membership, Protocol,
    Reader, ReplicaId, Request, RequestId, Scope, SessionId, Statement, Writer,
};
use synod_testkit::chooser::{CHOICES_MAX, Choice, Chooser, Label, Recording, Seeded};
use synod_testkit::symbolic::Referee;

const CLIENT: ClientId = ClientId::new([0xAB; 32]);

fn members() -> Membership {
    Membership::new(4, Faults::Byzantine(1)).unwrap()
}

fn request(id: u64, operation: &'static [u8]) -> Request {
    let domain = Domain { cluster: Digest::of("test", b"cluster"), epoch: Epoch::new(0) };
    let signer = Referee::new(1, members(), [CLIENT]).signer(Author::Client(CLIENT));
    let operations = vec![bytes::Bytes::from_static(operation)];
    Request::sign(SessionId::new(1), RequestId::new(id), operations, &domain, &signer).unwrap()
}

#[test]
fn requests_and_batches_are_told_apart_by_what_they_hold() {
    let (one, other) = (request(1, b"a"), request(2, b"b"));
    let set: HashSet<Request> = [one.clone(), one.clone(), other.clone()].into();
    assert_eq!(set.len(), 2);
    assert_eq!(one.partial_cmp(&other), Some(one.digest().cmp(&other.digest())));
    let (first, second) = (Batch::new(vec![one.clone()]), Batch::new(vec![one, other]));
    assert_ne!(first, second);
    assert_eq!(first.partial_cmp(&first.clone()), Some(Ordering::Equal));
    assert_eq!(first.partial_cmp(&second), Some(first.digest().cmp(&second.digest())));
    let hasher = RandomState::new();
    assert_ne!(hasher.hash_one(&first), hasher.hash_one(&second));
}

#[test]
fn a_question_that_was_read_is_the_one_that_is_asked() {
    let (own, read, other) = (Label::Own("loss"), Label::Read(Arc::from("loss")), Label::Own("delay"));
    assert!(own == read && own != other);
    let hasher = RandomState::new();
    assert_eq!(hasher.hash_one(&own), hasher.hash_one(&read));
    assert_ne!(hasher.hash_one(&own), hasher.hash_one(&other));
    assert_eq!((read.to_string(), format!("{read:?}")), ("loss".to_owned(), "\"loss\"".to_owned()));
}

#[test]
fn a_recording_says_when_it_could_not_keep_everything() {
    struct One;
    impl Chooser for One {
        fn choose(&mut self, _: &'static str, _: usize) -> usize {
            1
        }
    }
    let mut recording = Recording::new(One);
    for _ in 0..CHOICES_MAX {
        assert_eq!(recording.choose("any", 2), 1);
    }
    assert!(recording.is_whole());
    recording.choose("one more", 2);
    assert!(!recording.is_whole());
    let (_, choices) = recording.into_parts();
    assert_eq!(choices.len(), CHOICES_MAX);
    assert_eq!(choices.last(), Some(&Choice { question: Label::Own("any"), options: 2, answer: 1 }));
    // Others decide in its place, whatever is kept.
    assert_eq!(Recording::new(Seeded::new(3)).choose("any", 99), Seeded::new(3).choose("any", 99));
}

#[test]
fn a_writer_knows_how_much_was_written() {
    let mut writer = Writer::with_room(100);
    assert!(writer.is_empty());
    assert_eq!(writer.len(), 0);
    writer.raw(&[1, 2, 3]);
    assert!(!writer.is_empty() && writer.len() == 3);
    assert!(writer.into_bytes().capacity() >= 100, "it has the capacity that it was given");
}

#[test]
fn windows_are_counted_in_sequence_numbers() {
    let domain = Domain { cluster: Digest::of("test", b"cluster"), epoch: Epoch::new(0) };
    assert_eq!(Scope { domain, membership: members(), window: 8 }.windows(3), 24);
    assert_eq!(Scope { domain, membership: members(), window: u64::MAX }.windows(3), usize::MAX);
}

#[test]
fn frames_hold_the_largest_request_and_grow_with_batches() {
    let usual = Parameters::default();
    let large = Parameters { batch_bytes: 16 << 20, ..usual };
    assert!(usual.frame_max(&members()) > usual.batch_bytes as usize);
    let spare = large.frame_max(&members()) - (16 << 20);
    assert!((1..=2 << 20).contains(&spare), "{spare} bytes are for what proves a batch");
    assert!(large.frame_max(&members()) > usual.frame_max(&members()));
}

#[test]
fn protocols_say_whether_they_survive_lies() {
    let survivors: Vec<String> =
        Protocol::ALL.into_iter().filter(|protocol| protocol.survives_lies()).map(|one| one.to_string()).collect();
    assert_eq!(survivors, ["pbft", "byzantine-paxos", "speculative-pbft", "linear-pbft"]);
}

#[test]
fn statements_contradict_each_other_if_they_differ_unless_they_say_otherwise() {
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    struct Word(u8);
    impl Encode for Word {
        fn encode(&self, writer: &mut Writer) {
            self.0.encode(writer);
        }
    }
    impl Decode for Word {
        fn decode(reader: &mut Reader<'_>) -> Result<Self, Malformed> {
            Decode::decode(reader).map(Self)
        }
    }
    impl Statement for Word {
        const KIND: Kind = Kind { protocol: 250, statement: 1 };
    }
    assert!(Word(1).contradicts(&Word(2)) && !Word(1).contradicts(&Word(1)));
    let roots = [1, 2].map(|count| AnswerRoot { count, root: Digest::of("test", b"answers") });
    assert!(!roots[0].contradicts(&roots[1]), "answers are given again, alone or with others");
}

#[test]
fn what_is_printed_names_what_it_is_about() {
    let replica = ReplicaId::new(3);
    let said = [
        (replica.to_string(), "3"),
        (CLIENT.to_string(), "abababab"),
        (Address::Replica(replica).to_string(), "replica 3"),
        (Address::Client(CLIENT).to_string(), "client abababab"),
        (Author::Client(CLIENT).to_string(), "client abababab"),
        (Invalid::BadSignature(Author::Replica(replica)).to_string(), "replica 3"),
        (Malformed::NotAMember(replica).to_string(), "replica 3 is not a member"),
        (Foreign::Version(9).to_string(), "wire version 9"),
        (RequestError::TooManyOperations(7).to_string(), "7 operations"),
        (Membership::new(3, Faults::Byzantine(1)).unwrap_err().to_string(), "3 replicas are too few"),
        (BadKey::SmallOrder.to_string(), "anyone can sign for"),
    ];
    for (text, part) in said {
        assert!(text.contains(part), "no `{part}` in `{text}`");
    }
}

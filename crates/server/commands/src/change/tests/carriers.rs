//! Whoever carries or assembles the files can hide nothing, and can put nothing into another's name unnoticed.

use super::fixtures::{SHOP, client_card, writer};
use super::*;
use crate::ceremony::provenance::{Unsigned, check_texts};
use crate::ceremony::retention::{fingerprint_of, is_called};
use crate::ceremony::review::{self, Detail};
use crate::ceremony::safeguards::{Deciders, Safeguards};
use synod_governance::Registration;
use synod_kernel::descriptor::{ClientEntry, Descriptor, Grant, Registry, Rights};
use synod_kernel::plain;
use synod_kernel::{ClientId, Encode};

fn joint() -> Terms {
    Terms { safeguards: Safeguards { governance: Some(Deciders::Joint), ..Safeguards::default() }, ..Terms::default() }
}

fn secret(owner: u8, purpose: u8) -> SecretKey {
    SecretKey::from_seed(&seed(owner, purpose))
}

fn with_registry(descriptor: &mut Descriptor) {
    let rights = Rights { read: vec!["a".into()], write: vec!["b".into()], users: true, ..Rights::default() };
    let grants = vec![Grant { client: card(6).client.unwrap().entry("shop".to_owned()), rights }];
    descriptor.governance.as_mut().unwrap().rules.as_mut().unwrap().registry = Some(Registry { grants });
}

/// Each draft that differs from this one in one bit, if it can be decoded.
fn neighbours(draft: &Draft) -> impl Iterator<Item = Draft> {
    let bytes = draft.to_bytes();
    (0..bytes.len()).filter_map(move |place| {
        let mut other = bytes.clone();
        other[place] ^= 1;
        plain::decode(other.into()).ok()
    })
}

#[test]
fn no_byte_of_a_draft_can_change_without_changing_its_review() {
    let mut draft = compose((0..4).map(card).collect(), &joint(), None).unwrap();
    with_registry(&mut draft.descriptor);
    let (review, mut compared) = (review::describe(&draft, Detail::Full), 0);
    let is_draft =
        |it: &Draft| !it.descriptor.dev && it.descriptor.epoch == 0 && it.descriptor.check_unsigned().is_ok();
    for other in neighbours(&draft).filter(is_draft) {
        assert_ne!(review::describe(&other, Detail::Full), review, "{other:?}");
        compared += 1;
    }
    assert!(compared > 300, "{compared}");
}

#[test]
fn no_byte_of_a_draft_can_change_without_changing_its_brief_review_or_losing_a_signature() {
    let cards: Vec<_> = (0..4).map(card).collect();
    let draft = compose(cards.clone(), &joint(), None).unwrap();
    let is_signed = |draft: &Draft| Unsigned::find(None, &draft.descriptor, &cards).warnings().next().is_none();
    assert!(is_signed(&draft));
    let review = review::describe(&draft, Detail::Brief);
    assert!(!review.contains("checkpoint interval") && !review.contains("client of replica"), "{review}");
    let is_draft =
        |it: &Draft| !it.descriptor.dev && it.descriptor.epoch == 0 && it.descriptor.check_unsigned().is_ok();
    let mut compared = 0;
    for other in neighbours(&draft).filter(is_draft).filter(is_signed) {
        assert_ne!(review::describe(&other, Detail::Brief), review, "{other:?}");
        compared += 1;
    }
    assert!(compared > 10, "{compared}");
}

#[test]
fn no_byte_of_a_change_can_change_without_changing_its_plan() {
    let chain = chain_with(4, &joint());
    let mut successor = propose(&chain, &Edits { add: vec![card(4)], ..Edits::default() }).unwrap().0;
    with_registry(&mut successor.draft.descriptor);
    let plan = |successor: &Successor| {
        let text = Plan::new(&chain, successor, &[]).ok()?.to_string();
        Some(text.split_once("Digest of the change").unwrap().0.to_owned())
    };
    let (original, mut compared) = (plan(&successor).unwrap(), 0);
    for draft in neighbours(&successor.draft) {
        // Dates are shown to the second.
        let seconds = |it: &Draft| it.descriptor.succession().map(|it| (it.proposed_ms / 1000, it.expires_ms / 1000));
        let is_milliseconds = draft.descriptor.succession().map(|it| (it.proposed_ms, it.expires_ms))
            != Some((PROPOSED_MS, 2 * PROPOSED_MS))
            && seconds(&draft) == seconds(&successor.draft);
        if let Some(other) = plan(&Successor { draft, ..successor.clone() }).filter(|_| !is_milliseconds) {
            assert_ne!(other, original);
            compared += 1;
        }
    }
    assert!(compared > 100, "{compared}");
}

#[test]
fn a_card_that_was_taken_apart_or_altered_is_refused() {
    let (folder, own, other) = (tempfile::tempdir().unwrap(), card(0), card(5));
    let (replica, foreign) = (own.replica.clone().unwrap(), other.replica.clone().unwrap());
    let with = |replica| Card { replica: Some(replica), ..card(0) };
    let forgeries = [
        Card { name: "bob".to_owned(), ..card(0) },
        Card { operator: other.operator, ..card(0) },
        Card { client: None, ..card(0) },
        Card { signatures: own.signatures[..1].to_vec(), ..card(0) },
        with(Replica { address: "elsewhere:7600".to_owned(), ..replica.clone() }),
        with(Replica { keys: Pair { transport: foreign.keys.transport, ..replica.keys }, ..replica.clone() }),
        with(Replica { keys: replica.client, client: replica.keys, ..replica }),
    ];
    let is_read =
        |card: &Card| card.write(&folder.path().join("card")).and(Card::read(&folder.path().join("card"))).is_ok();
    assert!(is_read(&own) && is_read(&Card { signatures: Vec::new(), ..card(0) }));
    forgeries.iter().for_each(|forgery| assert!(!is_read(forgery), "{forgery:?}"));
}

/// A card in alice's name with the replica of `owner`, which these keys have signed.
fn replica_card(owner: u8, replaces: Option<Retired>, signers: &[SecretKey]) -> Card {
    let mut card = Card { name: "alice".to_owned(), replaces, replica: card(owner).replica, ..Card::default() };
    signers.iter().for_each(|signer| card.sign(signer));
    card
}

#[test]
fn an_entry_in_an_operators_name_needs_a_signature_that_only_this_operator_can_make() {
    let chain = chain_with(4, &joint());
    let is_signed = |edits: Edits| {
        let (successor, cards) = (propose(&chain, &edits).unwrap().0, edits.cards().cloned().collect::<Vec<_>>());
        let plan = Plan::new(&chain, &successor, &cards).unwrap();
        assert_eq!(plan.check_signatures(&names(&["alice"])), Ok(()));
        assert_eq!(plan.to_string().contains("alice has NOT SIGNED"), plan.check_signatures(&[]).is_err());
        plan.check_signatures(&[]).is_ok()
    };
    let add = |signer| Edits { add: vec![replica_card(5, None, &[signer])], ..Edits::default() };
    assert_eq!([secret(0, 0), secret(3, 0), secret(0, 1)].map(add).map(is_signed), [true, false, false]);

    let voting = |owner| Some(Retired(secret(owner, 1).public().to_bytes()));
    let rotate = |signer| Edits { rotate: vec![replica_card(5, voting(0), &[signer])], ..Edits::default() };
    assert_eq!([secret(0, 1), secret(3, 1), secret(5, 1)].map(rotate).map(is_signed), [true, false, false]);

    assert!(!is_signed(Edits { moves: vec![(0, "thief:7600".to_owned())], ..rotate(secret(0, 1)) }));

    let replaces = Some(Retired(secret(0, 0).public().to_bytes()));
    let next = Card { name: "alice".to_owned(), replaces, operator: card(5).operator, ..Card::default() };
    let rotate = |owner| Edits { rotate: vec![next.clone().signed([&seed(owner, 0)])], ..Edits::default() };
    assert_eq!([0, 5].map(rotate).map(is_signed), [true, false]);

    let voter = Card { name: "alice".to_owned(), client: card(5).client, ..Card::default() };
    let administrators = |owner| vec![voter.clone().signed([&seed(owner, 0)])];
    let exchange = |owner| {
        let mut after = chain.current().contents().clone();
        after.clients[0] = voter.client.unwrap().entry("alice".to_owned());
        Unsigned::find(Some(chain.current().contents()), &after, &administrators(owner)).warnings().count()
    };
    assert_eq!([0, 3].map(exchange), [0, 1]);
}

#[test]
fn a_hacked_replica_cannot_sign_for_a_second_one() {
    let chain = chain_with(4, &joint());
    let retired = Some(Retired(secret(0, 1).public().to_bytes()));
    let cards = [5, 6].map(|owner| replica_card(owner, retired, &[secret(0, 1)]));
    let add = vec![replica_card(6, None, &[])];
    for rotate in [vec![], vec![cards[0].clone()]] {
        let successor = propose(&chain, &Edits { rotate, add: add.clone(), ..Edits::default() }).unwrap().0;
        assert!(Plan::new(&chain, &successor, &cards).unwrap().check_signatures(&[]).is_err());
    }
}

#[test]
fn no_name_or_address_can_imitate_the_words_of_a_review_or_another_operator() {
    let before = chain(4).current().contents().clone();
    let forgeries: [fn(&mut Descriptor); 4] = [
        |it| it.operators[3].name = "dave, 0000-0000 - operator dave".to_owned(),
        |it| it.operators[3].name = "Alice".to_owned(),
        |it| it.clients[3].name = "replica-4".to_owned(),
        |it| it.replicas[3].address = "10.0.3.1:7600, 0000-0000".to_owned(),
    ];
    for forge in forgeries {
        let mut after = before.clone();
        forge(&mut after);
        assert!(check_texts(None, &after).is_err() && check_texts(Some(&before), &after).is_err());
        assert_eq!(check_texts(Some(&after), &after), Ok(()), "what a cluster has already does not stop it");
    }
    let rights = Rights { read: vec!["a` and nothing\n".into()], ..Rights::default() };
    assert_eq!(review::rights(&rights), [r"read keys that begin with `a\x60\x20and\x20nothing\n`"]);
}

#[test]
fn a_client_that_is_named_after_anothers_fingerprint_is_not_taken_for_it() {
    let client = |owner: u8, name: String| {
        let ClientEntry { key, transport_key, .. } = card(owner).client.unwrap().entry(String::new());
        Registration {
            client: ClientId::new(key),
            transport_key,
            name,
            rights: Rights::full(),
            by: None,
            is_replica: false,
        }
    };
    let [one, other] = [5, 6].map(|owner| fingerprint_of(&client(owner, String::new())));
    assert_eq!([is_called(&client(5, other), &one), is_called(&client(6, one.clone()), &one)], [true, false]);
}

/// The card of a client that asks for these rights in a new cluster.
fn asking(rights: &Rights) -> Card {
    let card = Card { rights: Some(rights.into()), signatures: Vec::new(), ..client_card("shop", SHOP) };
    card.signed(&[seed(SHOP, 3), seed(SHOP, 4)])
}

#[test]
fn the_signatures_of_a_card_cover_its_rights_its_admin_address_and_the_key_that_it_retires() {
    assert_ne!(asking(&writer("shop/")).digest(), asking(&writer("")).digest());
    let replica = Replica { admin: "0.0.0.0:7601".to_owned(), ..card(0).replica.unwrap() };
    assert_ne!(Card { replica: Some(replica), ..card(0) }.digest(), card(0).digest());
    let retiring = |key| Card { replaces: Some(Retired([key; 32])), ..card(0) };
    assert_ne!(retiring(1).digest(), retiring(2).digest());
}

#[test]
fn a_first_client_has_signed_only_for_the_rights_that_it_has_asked_for() {
    let with_client = |client| (0..4).map(card).chain([client]).collect::<Vec<_>>();
    let asked = asking(&writer("shop/"));
    let descriptor = compose(with_client(asked.clone()), &joint(), None).unwrap().descriptor;
    let warnings = |client| Unsigned::find(None, &descriptor, &with_client(client)).warnings().count();
    let unsigned = Card { signatures: Vec::new(), ..asked.clone() };
    assert_eq!([asked, asking(&writer("other/")), unsigned].map(warnings), [0, 1, 1]);
}

#[test]
fn to_excuse_one_operator_excuses_no_other() {
    let chain = chain_with(4, &joint());
    let of_bob = Card { name: "bob".to_owned(), ..replica_card(6, None, &[]) };
    let edits = Edits { add: vec![replica_card(5, None, &[]), of_bob], ..Edits::default() };
    let successor = propose(&chain, &edits).unwrap().0;
    let plan = Plan::new(&chain, &successor, &[]).unwrap();
    let passes = |excused: &[&str]| plan.check_signatures(&names(excused)).is_ok();
    assert_eq!([passes(&["alice"]), passes(&["bob"]), passes(&["alice", "bob"])], [false, false, true]);
}

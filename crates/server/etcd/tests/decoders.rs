//! Runs the fuzz targets as a test: every file of the committed corpora, and random changes to each.

#[path = "decoders/check.rs"]
mod check;
#[path = "decoders/deltas.rs"]
mod deltas;
#[path = "../../../library/kernel/tests/decoders/harness.rs"]
mod harness;
#[path = "decoders/history.rs"]
mod history;
#[path = "decoders/levels.rs"]
mod levels;
#[path = "../../../library/kernel/tests/decoders/mutation.rs"]
mod mutation;
#[path = "../../../library/state/tests/decoders/notary.rs"]
mod notary;
#[path = "../../../library/kernel/tests/decoders/verdict.rs"]
mod verdict;

use bytes::Bytes;
use harness::{Decoder, Files, patched, with_damage};
use synod_etcd::encryption::{
    ClientKeys, Declaration, EncryptionRequest, EncryptionResponse, Generation, GenerationId, Reader, Rule, RuleState,
    Sealed, Succession, Terms,
};
use synod_etcd::history::{HistoryAnswer, HistoryError, HistoryRequest, Place, Undo};
use synod_etcd::{
    Alarm, AlarmKind, AlarmRequest, AnnouncedGateway, Announcement, Answer, AuthRequest, AuthResponse, AuthRevision,
    Caller, Compare, CompareResult, CompareTarget, DeleteRangeRequest, DeleteRangeResponse, Error, Event, EventKind,
    EventsRequest, EventsResponse, GatewayRequest, HashRequest, HashResponse, KeyRange, KeyValue, LeaseId, LeaseStatus,
    Level, LevelRequest, Operation, Permission, PermissionKind, Position, PutRequest, PutResponse, Question,
    RangeRequest, RangeResponse, Renewal, Request, RequestOp, ResponseOp, Revision, Seconds, SortOrder, SortTarget,
    TxnRequest, TxnResponse, Version, Vote,
};
use synod_kernel::ed25519::{Ed25519Signer, SecretKey};
use synod_kernel::{ClientId, Digest, Encode};

const OPERATION: Decoder =
    Decoder { target: "etcd_operation", check: check::operation, written: operations, rounds: 200 };
const ANSWER: Decoder = Decoder { target: "etcd_answer", check: check::answer, written: answers, rounds: 500 };
const LEVEL: Decoder = Decoder { target: "etcd_level", check: levels::level, written: raises, rounds: 200 };
const HISTORY: Decoder = Decoder { target: "etcd_history", check: history::history, written: histories, rounds: 100 };
const DELTA: Decoder = Decoder { target: "etcd_delta", check: deltas::delta, written: edits, rounds: 2000 };

fn honest<T: Encode>(samples: Vec<(&'static str, T)>) -> Files {
    samples.into_iter().flat_map(|(name, value)| with_damage(name, &value.to_bytes())).collect()
}

fn text(text: &'static str) -> Bytes {
    Bytes::from_static(text.as_bytes())
}

fn range() -> KeyRange {
    KeyRange { key: text("a"), range_end: text("b") }
}

fn histories() -> Files {
    let (key, to, at) = (text("a"), Revision::new(2), Position::first(Revision::new(4)));
    let undo = Undo { to, until: None, prefix: key.clone(), client: None, overwrites: false, drops_leases: false };
    let place = Place::Keys { key: key.clone(), change: Some(at), has_undone: true };
    let earlier = synod_etcd::history::Earlier { before_newest: at, has_undone: true, before_first: None };
    let further_back = Place::EarlierChanges { key: key.clone(), change: at, is_blocked: false, latest: None, earlier };
    let mut files = honest(vec![
        ("key", HistoryRequest::Key { key: key.clone(), from: Some(at), with_values: true }),
        ("author", HistoryRequest::Author { key: key.clone() }),
        ("values", HistoryRequest::Values { positions: vec![at] }),
        ("preview", HistoryRequest::Preview { undo: undo.clone(), from: Some(place) }),
        ("undo", HistoryRequest::Undo(undo.clone())),
        ("full-preview", HistoryRequest::FullPreview { undo: undo.clone(), from: Some(further_back) }),
        ("full-undo", HistoryRequest::FullUndo(undo)),
        ("erase", HistoryRequest::Erase { key, revision: to }),
    ]);
    files.extend(honest(vec![("refused", HistoryAnswer::Refused(HistoryError::NotRetained { oldest: to }))]));
    files
}

fn operations() -> Files {
    let put = PutRequest { key: text("ab"), value: text("value"), lease: LeaseId::new(7), ..PutRequest::default() };
    let read = RangeRequest { range: range(), limit: 1, revision: Revision::new(4), ..RangeRequest::default() };
    let sorted = RangeRequest {
        sort_order: SortOrder::Descend,
        sort_target: SortTarget::Mod,
        max_mod_revision: Revision::new(5),
        ..read.clone()
    };
    let deletion = DeleteRangeRequest { range: KeyRange::one(text("a")), prev_kv: true };
    let condition = |result, target| Compare { range: range(), result, target };
    let compare = vec![
        condition(CompareResult::Equal, CompareTarget::Version(Version::new(1))),
        condition(CompareResult::Greater, CompareTarget::Create(Revision::new(0))),
        condition(CompareResult::Less, CompareTarget::Mod(Revision::new(9))),
        condition(CompareResult::NotEqual, CompareTarget::Value(text("x"))),
        condition(CompareResult::Equal, CompareTarget::Lease(LeaseId::new(7))),
    ];
    let inner = TxnRequest { success: vec![RequestOp::DeleteRange(deletion.clone())], ..TxnRequest::default() };
    let success = vec![RequestOp::Put(put.clone()), RequestOp::Range(read.clone()), RequestOp::Txn(inner)];
    let txn = TxnRequest { compare, success, failure: vec![RequestOp::Range(sorted.clone())] };
    let (id, renewal) = (LeaseId::new(7), Renewal::new(1));
    let events = EventsRequest { range: range(), from: Position::first(Revision::new(3)), prev_kv: true };
    let hash = HashRequest { revision: Revision::new(5), from: Position::first(Revision::new(3)), hash: 7 };
    let mut files = honest(vec![
        ("range", Operation::Range(read)),
        ("sorted-range", Operation::Range(sorted)),
        ("put", Operation::Put(put.clone())),
        ("delete-range", Operation::DeleteRange(deletion)),
        ("txn", Operation::Txn(txn)),
        ("compact", Operation::Compact { revision: Revision::new(5) }),
        ("lease-grant", Operation::LeaseGrant { id: LeaseId::NONE, ttl: Seconds::new(60) }),
        ("lease-revoke", Operation::LeaseRevoke { id }),
        ("lease-renew", Operation::LeaseRenew { ids: vec![id, LeaseId::new(8)] }),
        ("lease-time-to-live", Operation::LeaseTimeToLive { id, keys: true }),
        ("leases", Operation::Leases { after: Renewal::new(0) }),
        ("lease-expired", Operation::LeaseExpired { id, renewal }),
        ("events", Operation::Events(events)),
        ("status", Operation::Status),
        ("hash", Operation::Hash(hash)),
        ("lease-keys", Operation::LeaseKeys { id, after: text("a") }),
        ("sweep", Operation::Sweep),
        ("announce", Operation::Gateways(GatewayRequest::Announce(announcement()))),
        ("alarm", Operation::Alarm(AlarmRequest::Raise(Alarm { kind: AlarmKind::Corrupt, member: 7 }))),
        ("declare", EncryptionRequest::Declare { declaration: declaration(), replaces: None }.into()),
    ]);
    let (name, role, login) = ("ann".to_owned(), "r".to_owned(), Some(AuthRevision::new(3)));
    let for_caller = |caller| Request { caller: Some(caller), operation: Operation::Put(put.clone()) };
    let permission = Permission { kind: PermissionKind::Write, range: range() };
    files.extend(honest(vec![
        ("for-user", for_caller(Caller::User { name: name.clone(), login })),
        ("for-anonymous", for_caller(Caller::Anonymous)),
        ("auth-enable", Operation::Auth(AuthRequest::Enable).into()),
        ("auth-user-add", Operation::Auth(AuthRequest::UserAdd { name, password: Some(text("hash")) }).into()),
        ("auth-role-grant", Operation::Auth(AuthRequest::RoleGrantPermission { role, permission }).into()),
    ]));
    let empty = TxnRequest { success: vec![RequestOp::Empty], ..TxnRequest::default() };
    files.extend([
        ("malformed-empty-key".to_owned(), Operation::Put(PutRequest::default()).to_bytes()),
        ("malformed-empty-operation".to_owned(), Operation::Txn(empty).to_bytes()),
        ("malformed-nesting".to_owned(), [&[19][..], &[0, 0, 0, 0, 1, 0, 0, 0, 4].repeat(40)].concat()),
        ("malformed-tag".to_owned(), patched(&Operation::Put(put).to_bytes(), 0, &[29])),
    ]);
    files
}

fn declaration() -> Declaration {
    let [client, recovery_key] = [1, 2].map(|seed| SecretKey::from_seed(&[seed; 32].into()));
    let owner = ClientKeys { client: ClientId::new(client.public().to_bytes()), transport_key: [3; 32] };
    let signer = Ed25519Signer::client(client);
    let terms = Terms {
        prefix: text("a"),
        succession: Succession::found(owner, &signer, &recovery_key),
        number: 1,
        generations: vec![Generation { digest: Digest([4; 32]), for_recovery: Sealed([5; 80]) }],
        accepted: vec![GenerationId([4; 8])],
        readers: vec![Reader { keys: owner, sealed: Sealed([6; 80]) }],
        secrets: text("secrets"),
    };
    terms.sign(&signer)
}

fn rules() -> EncryptionResponse {
    let Terms { prefix, succession, accepted, .. } = declaration().terms;
    let rule = Rule {
        prefix,
        state: RuleState::Open,
        accepted,
        declaration: declaration().digest(),
        owner: succession.owner(),
        recovery_key: succession.recovery_key(),
        founding: succession.founding(),
        declared_by: succession.owner().client,
        declared_at: Revision::new(2),
    };
    EncryptionResponse::Rules { version: 1, rules: vec![rule] }
}

fn announcement() -> Announcement {
    Announcement { id: 5, about: text("about"), hold: Some(Revision::new(2)) }
}

fn answers() -> Files {
    let (revision, id) = (Revision::new(9), LeaseId::new(7));
    let kv = KeyValue {
        key: text("k"),
        create_revision: Revision::new(2),
        mod_revision: Revision::new(5),
        version: Version::new(3),
        value: text("value"),
        lease: id,
    };
    let read = RangeResponse { revision, kvs: vec![kv.clone(); 2], more: true, count: 5, next: Some(text("z")) };
    let put = PutResponse { revision, prev_kv: Some(kv.clone()) };
    let deletion = DeleteRangeResponse { revision, deleted: 1, prev_kvs: vec![kv.clone()] };
    let inner = ResponseOp::Txn(TxnResponse::default());
    let responses = vec![
        ResponseOp::Range(read.clone()),
        ResponseOp::Put(put.clone()),
        ResponseOp::DeleteRange(deletion.clone()),
        inner,
    ];
    let lease = LeaseStatus { id, ttl: Seconds::new(60), renewal: Renewal::new(3) };
    let event = Event { kind: EventKind::Put, kv: kv.clone(), prev_kv: Some(kv) };
    let deleted = Event { kind: EventKind::Delete, prev_kv: None, ..event.clone() };
    let events = EventsResponse { revision, events: vec![event, deleted], next: Position::first(revision) };
    let compact_revision = Revision::new(-1);
    let next = Some(Position::first(revision));
    let hash = HashResponse { revision, hash_revision: revision, compact_revision, hash: 7, next };
    let gateway = AnnouncedGateway { client: ClientId::new([7; 32]), count: 2, announcement: announcement() };
    let auth = |response| Answer::Auth { revision, response };
    let permission = Permission { kind: PermissionKind::ReadWrite, range: range() };
    let mut files = honest(vec![
        ("auth-names", auth(AuthResponse::Names(vec!["ann".to_owned(), "bob".to_owned()]))),
        ("auth-permissions", auth(AuthResponse::Permissions(vec![permission]))),
        ("refused", Answer::Refused(Error::NoSpace)),
        ("range", Answer::Range(read.clone())),
        ("put", Answer::Put(put)),
        ("delete-range", Answer::DeleteRange(deletion)),
        ("txn", Answer::Txn(TxnResponse { revision, succeeded: true, responses })),
        ("compact", Answer::Compact { revision }),
        ("lease-grant", Answer::LeaseGrant { revision, id, ttl: Seconds::new(60) }),
        ("lease-revoke", Answer::LeaseRevoke { revision }),
        ("lease-renew", Answer::LeaseRenew { revision, leases: vec![lease] }),
        ("lease-time-to-live", Answer::LeaseTimeToLive { revision, lease: Some(lease), keys: vec![text("k")] }),
        ("leases", Answer::Leases { revision, leases: vec![lease; 2], more: false }),
        ("lease-expired", Answer::LeaseExpired { revision, vote: Vote::Ended }),
        ("events", Answer::Events(events)),
        ("events-compacted", Answer::EventsCompacted { revision, compact_revision }),
        ("status", Answer::Status { revision, compact_revision, bytes: 1000, quota: 2000, unswept: 0 }),
        ("hash", Answer::Hash(hash)),
        ("level", Answer::Level(Level::REPLICAS_RESTRICTED)),
        ("lease-keys", Answer::LeaseKeys { revision, keys: vec![text("k")], more: true }),
        ("sweep", Answer::Sweep { revision, end: compact_revision, next: Position::first(revision) }),
        ("rules", Answer::Encryption { revision, response: Box::new(rules()) }),
        ("gateways", Answer::Gateways { revision, gateways: vec![gateway] }),
        ("alarms", Answer::Alarms { revision, alarms: vec![Alarm { kind: AlarmKind::NoSpace, member: 7 }] }),
    ]);
    files.extend([
        ("malformed-tag".to_owned(), vec![31]),
        ("malformed-count".to_owned(), patched(&Answer::Range(read).to_bytes(), 9, &200_000_u32.to_le_bytes())),
        (
            "malformed-nesting".to_owned(),
            [&[19][..], &[[0; 9].as_slice(), &[1, 0, 0, 0, 4]].concat().repeat(40)].concat(),
        ),
    ]);
    files
}

fn edits() -> Files {
    let successor = deltas::SUCCESSOR;
    let values = [
        ("same", successor.to_vec()),
        ("overwritten", [&successor[..40], b"09:59", &successor[45..]].concat()),
        ("appended", [successor, b", later"].concat()),
        ("prepended", [b"# ", successor].concat()),
        ("shortened", successor[..64].to_vec()),
        ("moved", [&successor[32..], b"; ", &successor[..32]].concat()),
    ];
    let delta = |value: &[u8]| synod_etcd::delta::encode(value, successor).expect("they are alike");
    values.into_iter().flat_map(|(name, value)| with_damage(name, &delta(&value))).collect()
}

#[test]
fn a_delta_gives_its_value_and_no_bytes_make_its_decoder_panic() {
    DELTA.test();
}

fn raises() -> Files {
    let (level, [first, second, third, _]) = (levels::AGREED, *levels::CONSENTS);
    let raise = |level, consents: &[_]| LevelRequest::Raise { level, consents: consents.to_vec() };
    let mut files = honest(vec![("read", LevelRequest::Read), ("raise", raise(level, &[first, second, third]))]);
    files.extend(honest(vec![
        ("consent", Question::Consent { level }),
        ("time-left", Question::TimeLeft { id: LeaseId::new(7), renewal: Renewal::new(2) }),
    ]));
    let forged = [
        ("forged-too-few", raise(level, &[first, second])),
        ("forged-twice", raise(level, &[first, second, second])),
        ("forged-stranger", raise(level, &[first, second, levels::consent(5, level)])),
        ("forged-other-level", raise(Level::REPLICAS_RESTRICTED, &[first, second, third])),
    ];
    files.extend(forged.map(|(name, request)| (name.to_owned(), request.to_bytes())));
    files
}

#[test]
fn a_level_is_raised_only_with_enough_consents() {
    LEVEL.test();
}

#[test]
fn operations_are_refused_or_canonical_and_always_answered() {
    OPERATION.test();
}

#[test]
fn the_history_changes_only_by_a_vote() {
    HISTORY.test();
}

#[test]
fn answers_are_refused_or_canonical() {
    ANSWER.test();
}

#[test]
#[ignore = "writes the corpora: run it after a change of a format, and look at what has changed"]
fn write_the_corpora() {
    [OPERATION, ANSWER, LEVEL, HISTORY, DELTA].iter().for_each(Decoder::write);
}

//! A gateway with a store in this process stands in for a running etcd. The store can change between any two calls.

use crate::fake::Fake;
use crate::{fixture, read};
use bytes::Bytes;
use std::sync::{Arc, Mutex};
use synod_etcd::{
    Answer, AuthRequest, Contents, EtcdStore, KeyValue, LeaseId, Level, Levels, Operation, PutRequest, Request, Seconds,
};
use synod_gateway::{Answered, BackendError, Endpoint, Endpoints, Options, serve_until};
use synod_import::{Access, Identity, Import, Login, RunningError, Source, read_running};
use synod_kernel::request::MAX_RESULT_BYTES;
use synod_kernel::{ClientId, Digest, Encode, Seq};
use synod_state::map::MerkleMap;
use synod_state::{Context, Space, StateMachine};

static NO_KEYS: std::sync::LazyLock<MerkleMap> = std::sync::LazyLock::new(MerkleMap::new);

/// The state, and what happens to it just before the second page of keys is read.
pub(crate) struct Store(pub(crate) Mutex<(MerkleMap, Vec<Operation>)>);

fn execute(map: &mut MerkleMap, request: &Request) -> Answer {
    let levels = Levels { cluster: Digest::ZERO, first: Level::NEWEST, needed: 1 };
    let store = EtcdStore::new([ClientId::new([0; 32])], 1, 1 << 30).with_levels(levels);
    let context = Context { client: ClientId::new([1; 32]), seq: Seq::new(1), index: 0, room: MAX_RESULT_BYTES };
    Answer::parse(&store.apply(&mut Space::new(map), &context, &request.to_bytes().into())).unwrap()
}

impl Fake for Store {
    fn call(&self, request: Request) -> Answered<'_, Result<Answer, BackendError>> {
        let (map, meanwhile) = &mut *self.0.lock().unwrap();
        if matches!(&request.operation, Operation::Range(page) if page.range.key.starts_with(b"/app/")) {
            for operation in meanwhile.drain(..) {
                assert!(!matches!(execute(map, &operation.into()), Answer::Refused(_)));
            }
        }
        Box::pin(std::future::ready(Ok(execute(map, &request))))
    }
}

fn contents() -> Contents {
    read(&fixture("3.6")).unwrap().into_contents()
}

fn login(user: &str) -> Option<Login> {
    Some(Login { user: user.to_owned(), password: format!("{user}'s secret") })
}

async fn import(contents: Contents, login: Option<Login>, meanwhile: &[Operation]) -> Result<Import, RunningError> {
    let (mut map, folder) = (MerkleMap::new(), tempfile::tempdir().unwrap());
    contents.write_to(&mut Space::new(&mut map));
    let endpoint = format!("unix://{}/socket", folder.path().display());
    let clients = vec![Endpoint::bind(&endpoint.parse().unwrap()).await.unwrap()];
    let (endpoints, store) =
        (Endpoints { clients, monitoring: Vec::new() }, Store(Mutex::new((map, meanwhile.to_vec()))));
    let access = Access { endpoint, login, ..Access::default() };
    let never = Box::pin(std::future::pending());
    tokio::select! {
        ended = serve_until(endpoints, Arc::new(store).backend(), Options::default(), never) => panic!("{ended:?}"),
        import = read_running(&access, &NO_KEYS) => import,
    }
}

#[tokio::test]
async fn a_running_etcd_gives_what_its_file_gives_but_for_passwords() {
    let first = import(contents(), login("root"), &[]).await.unwrap();
    assert_eq!(first.source, Source::Running { logged_in: Some("root".to_owned()) });
    assert_eq!(import(contents(), login("root"), &[]).await.unwrap(), first);
    let mut expected = contents();
    expected.users.values_mut().for_each(|user| user.password = Some(Bytes::new()));
    expected.users.get_mut("root").unwrap().password = first.contents.users["root"].password.clone();
    assert_eq!(first.into_contents(), expected);
    // In the result, root can log in as before, and ann cannot log in at all.
    assert!(import(expected.clone(), login("root"), &[]).await.is_ok());
    let ann = Some(Login { user: "ann".to_owned(), password: String::new() });
    let refusal = import(expected, ann, &[]).await.unwrap_err().to_string();
    assert!(refusal.contains("authentication failed"), "{refusal}");
}

#[tokio::test]
async fn a_password_that_etcd_has_not_checked_is_not_kept() {
    let import = import(Contents { is_auth_enabled: false, ..contents() }, login("root"), &[]).await.unwrap();
    assert_eq!(import.source, Source::Running { logged_in: None });
    assert!(!import.contents.is_auth_enabled);
    assert_eq!(import.contents.users["root"].password, Some(Bytes::new()));
}

#[tokio::test]
async fn whoever_may_not_read_everything_gets_nothing() {
    for login in [None, login("ann"), login("nobody")] {
        assert!(matches!(import(contents(), login, &[]).await, Err(RunningError::Denied(_))));
    }
}

#[tokio::test]
async fn whatever_changes_meanwhile_is_the_cause_of_the_failure() {
    let put = Operation::Put(PutRequest { key: "/app/001".into(), ..PutRequest::default() });
    let (id, ttl) = (LeaseId::new(8), Seconds::new(5));
    let changes = [
        (vec![put.clone()], "keys were written"),
        (vec![put, Operation::Compact { revision: contents().revision.next() }], "compacted"),
        (vec![Operation::LeaseGrant { id: LeaseId::NONE, ttl }], "a lease was granted"),
        (vec![Operation::LeaseRevoke { id }, Operation::LeaseGrant { id, ttl }], "a lease was granted"),
        (vec![Operation::Auth(AuthRequest::UserDelete { name: "ann".to_owned() })], "users or roles"),
        (
            vec![Operation::Auth(AuthRequest::UserChangePassword { name: "ann".to_owned(), password: Bytes::new() })],
            "users or roles",
        ),
    ];
    for (meanwhile, cause) in changes {
        let refusal = import(contents(), login("root"), &meanwhile).await.map(drop).unwrap_err().to_string();
        assert!(refusal.contains(cause), "{cause}: {refusal}");
    }
    assert!(import(contents(), login("root"), &[Operation::LeaseRenew { ids: vec![id] }]).await.is_ok());
}

#[tokio::test]
async fn a_page_that_is_too_large_is_read_again_in_parts() {
    let mut contents = Contents { revision: contents().revision, keys: contents().keys, ..Contents::default() };
    // The first two pages are small, so the third one has 64 keys.
    contents.keys.truncate(16 + 32);
    let (last, value) = (contents.keys[47].clone(), Bytes::from(vec![7; 1_400_000]));
    let large = |number| KeyValue { key: vec![b'z', number].into(), value: value.clone(), ..last.clone() };
    contents.keys.extend((0..50).map(large));
    assert!(import(contents.clone(), None, &[]).await.unwrap().into_contents() == contents);
}

#[tokio::test]
async fn options_that_do_not_go_together_are_refused() {
    let folder = tempfile::tempdir().unwrap();
    let (file, socket) = (folder.path().join("missing"), format!("unix://{}/socket", folder.path().display()));
    let identity = Some(Identity { certificate: file.clone(), key: file });
    let cases = [
        (Access::default(), "name one endpoint"),
        (Access { endpoint: socket.clone(), identity, ..Access::default() }, "need an endpoint with https://"),
        (Access { endpoint: socket, ..Access::default() }, "does not answer"),
    ];
    for (access, cause) in cases {
        let refusal = read_running(&access, &NO_KEYS).await.unwrap_err().to_string();
        assert!(refusal.contains(cause), "{cause}: {refusal}");
    }
}

//! Users: how they log in, and what they may do.

use super::Served;
use super::fake::Fake;
use super::store::Memory;
use super::watches::{Watching, prefix};
use crate::Options;
use crate::api::{authpb, etcdserverpb as pb};
use crate::gateway::Gateway;
use crate::tokens::Tokens;
use authpb::permission::Type;
use prost::Message;
use std::sync::Arc;
use std::time::Duration;
use synod_etcd::{AuthRevision, MAX_TXN_OPERATIONS};
use tokio_stream::StreamExt;
use tonic::{Code, Request, Status};

fn with_token<T>(token: &str, message: T) -> Request<T> {
    let mut request = Request::new(message);
    request.metadata_mut().insert("token", token.parse().unwrap());
    request
}

fn put(key: &'static str) -> pb::PutRequest {
    pb::PutRequest { key: key.into(), value: "1".into(), ..pb::PutRequest::default() }
}

impl Served {
    async fn done<A: Message + Default + 'static>(&self, method: &str, request: impl Message + 'static) -> A {
        self.call(&format!("Auth/{method}"), request).await.unwrap()
    }

    /// Adds a user whose password is its name.
    async fn add_user(&self, name: &str) {
        let (name, password) = (name.to_owned(), name.to_owned());
        let request = pb::AuthUserAddRequest { name, password, ..pb::AuthUserAddRequest::default() };
        self.done::<pb::AuthUserAddResponse>("UserAdd", request).await;
    }

    async fn grant(&self, user: &str, role: &str) {
        let request = pb::AuthUserGrantRoleRequest { user: user.to_owned(), role: role.to_owned() };
        self.done::<pb::AuthUserGrantRoleResponse>("UserGrantRole", request).await;
    }

    /// Has users told apart. `ann` may read and write the keys that begin with `a`.
    pub(super) async fn with_users(self) -> Self {
        self.add_user("root").await;
        self.grant("root", "root").await;
        self.add_user("ann").await;
        self.done::<pb::AuthRoleAddResponse>("RoleAdd", pb::AuthRoleAddRequest { name: "a".to_owned() }).await;
        let perm = authpb::Permission { perm_type: Type::Readwrite.into(), key: "a".into(), range_end: "b".into() };
        let request = pb::AuthRoleGrantPermissionRequest { name: "a".to_owned(), perm: Some(perm) };
        self.done::<pb::AuthRoleGrantPermissionResponse>("RoleGrantPermission", request).await;
        self.grant("ann", "a").await;
        self.done::<pb::AuthEnableResponse>("AuthEnable", pb::AuthEnableRequest {}).await;
        self
    }

    pub(super) async fn log_in(&self, name: &str, password: &str) -> Result<String, Status> {
        let request = pb::AuthenticateRequest { name: name.to_owned(), password: password.to_owned() };
        self.call::<pb::AuthenticateResponse>("Auth/Authenticate", request).await.map(|response| response.token)
    }

    async fn put_as(&self, token: &str, key: &'static str) -> Result<(), Status> {
        self.request::<_, pb::PutResponse>("KV/Put", with_token(token, put(key))).await.map(drop)
    }
}

fn refused(result: Result<impl Sized, Status>) -> (Code, String) {
    let status = result.map(drop).unwrap_err();
    (status.code(), status.message().to_owned())
}

#[tokio::test]
async fn users_do_what_their_roles_allow_until_their_password_changes() {
    let gateway = Served::start().await.with_users().await;
    let nobody = refused(gateway.call::<pb::PutResponse>("KV/Put", put("a")).await);
    assert_eq!(nobody, (Code::InvalidArgument, "etcdserver: user name is empty".to_owned()));
    let failed = "etcdserver: authentication failed, invalid user ID or password".to_owned();
    assert_eq!(refused(gateway.log_in("ann", "bob").await), (Code::InvalidArgument, failed.clone()));
    assert_eq!(refused(gateway.log_in("bob", "bob").await), (Code::InvalidArgument, failed));

    let ann = gateway.log_in("ann", "ann").await.unwrap();
    gateway.put_as(&ann, "a/1").await.unwrap();
    let denied = (Code::PermissionDenied, "etcdserver: permission denied".to_owned());
    assert_eq!(refused(gateway.put_as(&ann, "b").await), denied);
    let delete = pb::AuthUserDeleteRequest { name: "root".to_owned() };
    let deleted = gateway.request::<_, pb::AuthUserDeleteResponse>("Auth/UserDelete", with_token(&ann, delete)).await;
    assert_eq!(refused(deleted), denied);

    let (forged, invalid) = (ann.replace("616e6e", "726f6f74"), "etcdserver: invalid auth token".to_owned());
    assert_eq!(refused(gateway.put_as(&forged, "b").await), (Code::Unauthenticated, invalid.clone()));
    // Another gateway to the same store, or this one after a new start.
    let other = Served::with(gateway.store.clone()).await;
    other.put_as(&ann, "a/2").await.unwrap();

    let root = other.log_in("root", "root").await.unwrap();
    let (name, password) = ("ann".to_owned(), "new".to_owned());
    let change = pb::AuthUserChangePasswordRequest { name, password, hashed_password: String::new() };
    let change = with_token(&root, change);
    other.request::<_, pb::AuthUserChangePasswordResponse>("Auth/UserChangePassword", change).await.unwrap();
    assert_eq!(refused(gateway.put_as(&ann, "a/3").await), (Code::Unauthenticated, invalid));
    let ann = gateway.log_in("ann", "new").await.unwrap();
    gateway.put_as(&ann, "a/3").await.unwrap();
}

#[tokio::test]
async fn nobody_logs_in_as_a_user_whose_password_was_changed_to_none_or_who_never_had_one() {
    let gateway = Served::start().await;
    let options = Some(authpb::UserAddOptions { no_password: true });
    let bob = pb::AuthUserAddRequest { name: "bob".to_owned(), options, ..pb::AuthUserAddRequest::default() };
    gateway.done::<pb::AuthUserAddResponse>("UserAdd", bob).await;
    let gateway = gateway.with_users().await;
    let [ann, root] = [gateway.log_in("ann", "ann").await.unwrap(), gateway.log_in("root", "root").await.unwrap()];
    let change = async |name: &str, password: &str| {
        let (name, password) = (name.to_owned(), password.to_owned());
        let change =
            with_token(&root, pb::AuthUserChangePasswordRequest { name, password, hashed_password: String::new() });
        gateway.request::<_, pb::AuthUserChangePasswordResponse>("Auth/UserChangePassword", change).await.unwrap();
    };
    change("ann", "").await;
    change("bob", "bob").await;
    for (name, password) in [("ann", ""), ("ann", "ann"), ("bob", ""), ("bob", "bob")] {
        assert_eq!(refused(gateway.log_in(name, password).await).0, Code::InvalidArgument, "{name} with {password:?}");
    }
    assert_eq!(refused(gateway.put_as(&ann, "a").await).0, Code::Unauthenticated);
    change("ann", "new").await;
    gateway.log_in("ann", "new").await.unwrap();
}

#[tokio::test]
async fn a_user_that_is_deleted_meanwhile_writes_nothing_more() {
    let gateway = Served::start().await.with_users().await;
    let [ann, root] = [gateway.log_in("ann", "ann").await.unwrap(), gateway.log_in("root", "root").await.unwrap()];
    let writes = async {
        let mut written = 0;
        while gateway.put_as(&ann, "a").await.is_ok() {
            written += 1;
        }
        written
    };
    let deletes = async {
        gateway.put_as(&root, "b").await.unwrap();
        let delete = with_token(&root, pb::AuthUserDeleteRequest { name: "ann".to_owned() });
        gateway.request::<_, pb::AuthUserDeleteResponse>("Auth/UserDelete", delete).await.unwrap();
    };
    let (written, ()) = tokio::join!(writes, deletes);
    // Somebody else has the name now. The old login is still not good, also where it is shown again.
    let (name, password) = ("ann".to_owned(), "ann".to_owned());
    let add = pb::AuthUserAddRequest { name, password, ..pb::AuthUserAddRequest::default() };
    gateway.request::<_, pb::AuthUserAddResponse>("Auth/UserAdd", with_token(&root, add)).await.unwrap();
    let role = pb::AuthUserGrantRoleRequest { user: "ann".to_owned(), role: "a".to_owned() };
    gateway.request::<_, pb::AuthUserGrantRoleResponse>("Auth/UserGrantRole", with_token(&root, role)).await.unwrap();
    assert_eq!(gateway.put_as(&ann, "a").await.unwrap_err().code(), Code::Unauthenticated);
    let read = with_token(&root, pb::RangeRequest { key: "a".into(), ..pb::RangeRequest::default() });
    let read: pb::RangeResponse = gateway.request("KV/Range", read).await.unwrap();
    assert_eq!(read.kvs.first().map_or(0, |kv| kv.version), written);
}

#[tokio::test]
async fn a_login_ends_some_time_after_its_latest_use() {
    let options = Options { token_lifetime: Duration::ZERO, ..Options::default() };
    let store = Arc::new(Memory::default());
    let strict = Served::with_options(store.clone(), options).await.with_users().await;
    let ann = strict.log_in("ann", "ann").await.unwrap();
    // A token that was used begins to age by less than a second.
    let used = strict.put_as(&ann, "a").await.and(strict.put_as(&ann, "a").await);
    assert_eq!(used.unwrap_err().code(), Code::Unauthenticated);
    Served::with(store).await.put_as(&ann, "a").await.unwrap();
}

#[tokio::test]
async fn watches_and_leases_are_for_those_who_may_use_the_keys() {
    let gateway = Served::start().await.with_users().await;
    let ann = gateway.log_in("ann", "ann").await.unwrap();
    let mut watching = Watching::start_with(&gateway, |requests| with_token(&ann, requests)).await;
    let denied = watching.create(prefix("a", "c")).await;
    assert_eq!((denied.watch_id, denied.canceled), (-1, true));
    assert_eq!(denied.cancel_reason, "rpc error: code = PermissionDenied desc = etcdserver: permission denied");
    assert!(!watching.create(prefix("a", "b")).await.canceled);
    gateway.put_as(&ann, "a/1").await.unwrap();
    assert_eq!(watching.next().await.events.len(), 1);

    let root = gateway.log_in("root", "root").await.unwrap();
    for (id, key) in [(1, "a"), (2, "b")] {
        let grant = with_token(&root, pb::LeaseGrantRequest { ttl: 60, id });
        gateway.request::<_, pb::LeaseGrantResponse>("Lease/LeaseGrant", grant).await.unwrap();
        let attach = with_token(&root, pb::PutRequest { lease: id, ..put(key) });
        gateway.request::<_, pb::PutResponse>("KV/Put", attach).await.unwrap();
    }
    let mut client = gateway.client();
    client.ready().await.unwrap();
    let asks = tokio_stream::iter([1, 2].map(|id| pb::LeaseKeepAliveRequest { id }));
    let codec = tonic_prost::ProstCodec::<_, pb::LeaseKeepAliveResponse>::default();
    let path = "/etcdserverpb.Lease/LeaseKeepAlive".parse().unwrap();
    let renewed = client.streaming(with_token(&ann, asks), path, codec).await.unwrap().into_inner();
    let renewed: Vec<_> = renewed.map(|answer| answer.map(|it| it.ttl).map_err(|status| status.code())).collect().await;
    assert_eq!(renewed, [Ok(60), Err(Code::PermissionDenied)]);

    assert_eq!(watching.next().await.events.len(), 1);
    let revoke = pb::AuthUserRevokeRoleRequest { name: "ann".to_owned(), role: "a".to_owned() };
    let revoke = with_token(&root, revoke);
    gateway.request::<_, pb::AuthUserRevokeRoleResponse>("Auth/UserRevokeRole", revoke).await.unwrap();
    watching.ends_with_denial().await;
}

#[tokio::test]
async fn a_watch_outlasts_a_new_password_but_not_its_user() {
    let gateway = Served::start().await.with_users().await;
    let [ann, root] = [gateway.log_in("ann", "ann").await.unwrap(), gateway.log_in("root", "root").await.unwrap()];
    let mut watching = Watching::start_with(&gateway, |requests| with_token(&ann, requests)).await;
    watching.create(prefix("a", "b")).await;
    let (name, password) = ("ann".to_owned(), "new".to_owned());
    let change = with_token(&root, pb::AuthUserChangePasswordRequest { name, password, ..Default::default() });
    gateway.request::<_, pb::AuthUserChangePasswordResponse>("Auth/UserChangePassword", change).await.unwrap();
    assert!(watching.create(prefix("a", "b")).await.canceled, "the old login begins no further watch");
    gateway.put_as(&root, "a").await.unwrap();
    assert_eq!(watching.next().await.events.len(), 1);

    let delete = with_token(&root, pb::AuthUserDeleteRequest { name: "ann".to_owned() });
    gateway.request::<_, pb::AuthUserDeleteResponse>("Auth/UserDelete", delete).await.unwrap();
    watching.ends_with_denial().await;
}

#[tokio::test]
async fn the_last_of_more_watches_than_one_transaction_can_check_ends_with_its_permission() {
    let gateway = Served::start().await;
    gateway.store.enable_users(&["a", "c"]);
    let tokens = Tokens::new(gateway.store.clone().backend().identity.secret, Duration::MAX);
    let [ann, root] = ["ann", "root"].map(|name| tokens.issue(name, AuthRevision::new(i64::MAX)));
    let mut watching = Watching::start_with(&gateway, |requests| with_token(&ann, requests)).await;
    for _ in 0..MAX_TXN_OPERATIONS {
        assert!(!watching.create(prefix("a", "b")).await.canceled);
    }
    assert!(!watching.create(prefix("c", "d")).await.canceled);

    let revoke = pb::AuthRoleRevokePermissionRequest { role: "ann".to_owned(), key: "c".into(), range_end: "d".into() };
    let revoke = with_token(&root, revoke);
    gateway.request::<_, pb::AuthRoleRevokePermissionResponse>("Auth/RoleRevokePermission", revoke).await.unwrap();
    watching.ends_with_denial().await;
}

#[tokio::test]
async fn a_token_may_follow_the_word_bearer() {
    let gateway = Served::start().await.with_users().await;
    let ann = gateway.log_in("ann", "ann").await.unwrap();
    for (header, code) in [
        ("authorization: Bearer", 200),
        ("authorization: bearer", 200),
        ("grpc-metadata-token:", 200),
        ("authorization: Basic", 401),
    ] {
        let answer =
            gateway.fetch_with("POST /v3beta/kv/range", &format!("{header} {ann}\r\n"), r#"{"key":"YQ=="}"#).await;
        assert_eq!(answer.0, code, "{header}: {}", answer.1);
    }
}

#[tokio::test]
async fn watches_hear_of_users_that_another_gateway_has_changed() {
    let one = Served::start().await;
    let other = Gateway::new(one.store.clone(), &[], Options::default(), synod_net::http::Stop::default().signal());
    let (mut changes, mut known) = (other.rights.subscribe(), None);
    other.compare_rights(&mut known).await;
    changes.mark_unchanged();
    other.compare_rights(&mut known).await;
    assert!(!changes.has_changed().unwrap(), "nothing has changed");
    one.add_user("ann").await;
    other.compare_rights(&mut known).await;
    assert!(changes.has_changed().unwrap());
}

#[tokio::test]
async fn users_log_in_with_json_too() {
    let gateway = Served::start().await.with_users().await;
    let (code, login) =
        gateway.fetch_with("POST /v3/auth/authenticate", "", r#"{"name":"ann","password":"ann"}"#).await;
    assert_eq!(code, 200, "{login}");
    let login: serde_json::Value = serde_json::from_str(&login).unwrap();
    let header = format!("authorization: {}\r\n", login["token"].as_str().unwrap());
    // The keys are "a" and "b".
    assert_eq!(gateway.fetch_with("POST /v3/kv/range", &header, r#"{"key":"YQ=="}"#).await.0, 200);
    assert_eq!(gateway.fetch_with("POST /v3/kv/range", &header, r#"{"key":"Yg=="}"#).await.0, 403);
    assert_eq!(gateway.fetch_with("POST /v3/auth/user/list", &header, "{}").await.0, 403);
}

#[tokio::test]
async fn only_root_administers_the_store() {
    let gateway = Served::start().await;
    let alarm = r#"{"action":"ACTIVATE","alarm":"NOSPACE"}"#;
    let leader = &*format!(r#"{{"targetID":"{}"}}"#, gateway.member_id().await);
    let gateway = gateway.with_users().await;
    for (user, code) in [("ann", 403), ("root", 200)] {
        let token = format!("authorization: {}\r\n", gateway.log_in(user, user).await.unwrap());
        for (call, body) in [("defragment", ""), ("transfer-leadership", leader), ("alarm", alarm)] {
            let answer = gateway.fetch_with(&format!("POST /v3/maintenance/{call}"), &token, body).await;
            assert_eq!(answer.0, code, "{user}, {call}: {}", answer.1);
        }
        assert_eq!(gateway.fetch_with("POST /v3/maintenance/alarm", &token, "").await.0, 200);
    }
}

#[tokio::test]
async fn the_members_and_the_status_need_a_login_with_authentication_unless_that_is_waived() {
    for status_needs_login in [false, true] {
        let gateway =
            Served::with_options(Arc::<Memory>::default(), Options { status_needs_login, ..Options::default() }).await;
        assert_eq!(gateway.fetch("POST /v3/maintenance/status", "").await.0, 200);
        let gateway = gateway.with_users().await;
        let user = format!("authorization: {}\r\n", gateway.log_in("ann", "ann").await.unwrap());
        for call in ["POST /v3/cluster/member/list", "POST /v3/maintenance/status"] {
            for (headers, code) in [("", 400), ("authorization: invalid.1\r\n", 401), (&user, 200)] {
                let expected = if status_needs_login { code } else { 200 };
                assert_eq!(gateway.fetch_with(call, headers, "").await.0, expected, "{call} {headers}");
            }
        }
    }
}

#[tokio::test]
async fn without_replicas_the_members_and_the_status_still_need_a_login_and_are_told_for_one() {
    let store = Arc::<Memory>::default();
    Served::with(store.clone()).await.with_users().await;
    let gateway = Served::with(store).await;
    let user = format!("authorization: {}\r\n", gateway.log_in("ann", "ann").await.unwrap());
    gateway.store.stop();
    for call in ["POST /v3/cluster/member/list", "POST /v3/maintenance/status"] {
        for (headers, code) in [("", 400), ("authorization: invalid.1\r\n", 401), (&user, 200)] {
            assert_eq!(gateway.fetch_with(call, headers, "").await.0, code, "{call} {headers}");
        }
    }
}

#[tokio::test]
async fn a_stream_in_json_that_fails_at_once_has_the_status_of_its_error() {
    let gateway = Served::start().await.with_users().await;
    for call in ["POST /v3/lease/keepalive", "POST /v3/election/observe"] {
        let (code, body) = gateway.fetch_with(call, "authorization: invalid.1\r\n", r#"{"ID": 1}"#).await;
        assert_eq!(code, 401, "{call}");
        assert!(body.contains(r#"{"error":{"#) && body.contains("invalid auth token"), "{body}");
    }
}

#[tokio::test]
async fn the_refusal_to_disarm_the_alarm_of_a_full_store_names_the_remedy() {
    for (quota, is_full) in [(0, true), (1 << 20, false)] {
        let gateway = Served::with(Arc::new(Memory::with_quota(quota))).await;
        gateway.store.restrict(&["a"]);
        let (code, body) = gateway.fetch("POST /v3/maintenance/alarm", r#"{"action": 2, "alarm": 1}"#).await;
        assert_eq!(code, 403);
        assert_eq!(body.contains("raise the quota"), is_full, "{body}");
    }
}

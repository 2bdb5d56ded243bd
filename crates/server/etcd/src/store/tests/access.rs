//! Users and roles, compared with a model that looks at single keys.

use super::audit::audit;
use super::random::{Seen, Workload, name};
use super::*;
use crate::model::{Model, is_in};
use crate::{MAX_ROLE_PERMISSIONS, MAX_USER_ROLES, MAX_USERS};
use alloc::collections::BTreeMap;
use alloc::string::{String, ToString};
use synod_testkit::chooser::Seeded;

impl World {
    pub(super) fn ask(&mut self, request: &Request) -> Answer {
        Answer::parse(&self.raw(ALICE, CAPACITY, &Bytes::from(request.to_bytes()))).unwrap()
    }

    fn administer(&mut self, request: AuthRequest) -> Result<AuthResponse, Error> {
        match self.run(Operation::Auth(request)) {
            Answer::Auth { response, .. } => Ok(response),
            Answer::Refused(why) => Err(why),
            other => panic!("{other:?}"),
        }
    }
}

struct Person {
    password: Option<Bytes>,
    since: i64,
    roles: BTreeSet<String>,
}

/// Who may do what.
#[derive(Default)]
struct People {
    enabled: bool,
    changes: i64,
    users: BTreeMap<String, Person>,
    roles: BTreeMap<String, BTreeMap<(Bytes, Bytes), PermissionKind>>,
}

impl People {
    /// A range is allowed if its first key is, and the first key behind each permission that ends in it.
    fn may(&self, user: &Person, range: &KeyRange, unwanted: PermissionKind) -> Result<(), Error> {
        let permissions = user.roles.iter().filter_map(|role| self.roles.get(role)).flatten();
        let ranges: Vec<KeyRange> = permissions
            .filter(|(_, kind)| **kind != unwanted)
            .map(|((key, range_end), _)| KeyRange { key: key.clone(), range_end: range_end.clone() })
            .collect();
        let behind = ranges.iter().map(|range| match &range.range_end[..] {
            b"" => Bytes::from([&range.key[..], &[0]].concat()),
            _ => range.range_end.clone(),
        });
        let mut borders = behind.filter(|key| is_in(key, range)).chain([range.key.clone()]);
        let is_allowed = borders.all(|key| ranges.iter().any(|range| is_in(&key, range)));
        if is_allowed { Ok(()) } else { Err(Error::PermissionDenied) }
    }

    fn permits(&self, caller: &Caller, operation: &Operation, model: &Model) -> Result<(), Error> {
        if !self.enabled || matches!(operation, Operation::Status) {
            return Ok(());
        }
        let (name, login) = match caller {
            Caller::Anonymous => return Err(Error::UserEmpty),
            Caller::Unproven => return Err(Error::InvalidAuthToken),
            Caller::User { name, login } => (name, login.map(AuthRevision::get)),
        };
        let user = match (self.users.get(name), login) {
            (None, None) => return Err(Error::PermissionDenied),
            (None, Some(_)) => return Err(Error::InvalidAuthToken),
            (Some(user), Some(login)) if login < user.since => return Err(Error::InvalidAuthToken),
            (Some(user), _) => user,
        };
        if user.roles.contains("root") {
            return Ok(());
        }
        let read = |range: &KeyRange| self.may(user, range, PermissionKind::Write);
        let write = |range: &KeyRange| self.may(user, range, PermissionKind::Read);
        let one = |key: &Bytes| KeyRange::one(key.clone());
        let writes_lease = |id| model.keys_of(id).try_for_each(|key| write(&one(key)));
        let reads_lease = |id| model.keys_of(id).try_for_each(|key| read(&one(key)));
        match operation {
            Operation::Txn(request) => self.permits_txn(caller, request, model),
            Operation::Range(request) | Operation::HeldRange(request) => read(&request.range),
            Operation::Events(request) => read(&request.range),
            Operation::Put(request) => {
                write(&one(&request.key))?;
                writes_lease(request.lease)?;
                if request.prev_kv { read(&one(&request.key)) } else { Ok(()) }
            }
            Operation::DeleteRange(request) => {
                write(&request.range)?;
                if request.prev_kv { read(&request.range) } else { Ok(()) }
            }
            Operation::LeaseRevoke { id } => writes_lease(*id),
            Operation::LeaseRenew { ids } => ids.iter().try_for_each(|id| writes_lease(*id)),
            Operation::LeaseTimeToLive { id, keys: true } | Operation::LeaseKeys { id, .. } => reads_lease(*id),
            Operation::Leases { after } => {
                let mut listed = model.leases().filter(|lease| lease.renewal > *after);
                listed.try_for_each(|lease| reads_lease(lease.id))
            }
            Operation::LeaseGrant { .. } | Operation::LeaseTimeToLive { .. } | Operation::Status => Ok(()),
            Operation::Auth(AuthRequest::UserGet { name: other }) if name == other => Ok(()),
            Operation::Auth(AuthRequest::RoleGet { role }) if user.roles.contains(role) => Ok(()),
            Operation::Alarm(AlarmRequest::List) => Ok(()),
            Operation::Alarm(_)
            | Operation::Auth(_)
            | Operation::Compact { .. }
            | Operation::LeaseExpired { .. }
            | Operation::Sweep
            | Operation::Gateways(_)
            | Operation::Encryption(_)
            | Operation::ReadableEvents(_)
            | Operation::RetainedEvents(_)
            | Operation::Hash(_) => Err(Error::PermissionDenied),
        }
    }

    /// Each part of a transaction is permitted as if it came alone.
    fn permits_txn(&self, caller: &Caller, request: &TxnRequest, model: &Model) -> Result<(), Error> {
        let compared = request
            .compare
            .iter()
            .map(|compare| Operation::Range(RangeRequest { range: compare.range.clone(), ..RangeRequest::default() }));
        let parts = request.success.iter().chain(&request.failure).map(|part| match part {
            RequestOp::Empty => Operation::Status,
            RequestOp::Range(request) => Operation::Range(request.clone()),
            RequestOp::Put(request) => Operation::Put(request.clone()),
            RequestOp::DeleteRange(request) => Operation::DeleteRange(request.clone()),
            RequestOp::Txn(request) => Operation::Txn(request.clone()),
        });
        compared.chain(parts).try_for_each(|part| self.permits(caller, &part, model))
    }

    fn answer(&mut self, request: &AuthRequest) -> Result<AuthResponse, Error> {
        let before = self.changes;
        self.changes += i64::from(!request.is_read_only());
        let response = self.attempt(request);
        if response.is_err() || *request == AuthRequest::Enable {
            self.changes = before;
        }
        response
    }

    fn user(&mut self, name: &str) -> Result<&mut Person, Error> {
        self.users.get_mut(name).ok_or(Error::UserNotFound)
    }

    fn permissions(&mut self, role: &str) -> Result<&mut BTreeMap<(Bytes, Bytes), PermissionKind>, Error> {
        self.roles.get_mut(role).ok_or(Error::RoleNotFound)
    }

    fn attempt(&mut self, request: &AuthRequest) -> Result<AuthResponse, Error> {
        let (enabled, since) = (self.enabled, self.changes);
        let is_needed = |name: &str| enabled && name == "root";
        match request {
            AuthRequest::Enable => {
                let root = self.users.get("root").ok_or(Error::RootUserNotFound)?;
                if !root.roles.contains("root") {
                    return Err(Error::RootRoleNotGranted);
                }
                self.enabled = true;
            }
            AuthRequest::Disable => {
                self.changes -= i64::from(!enabled);
                self.enabled = false;
            }
            AuthRequest::UserAdd { name, .. } if self.users.contains_key(name) => return Err(Error::UserExists),
            AuthRequest::UserAdd { name, password } => {
                let person = Person { password: password.clone(), since, roles: BTreeSet::new() };
                self.users.insert(name.clone(), person);
            }
            AuthRequest::UserDelete { name } if is_needed(name) => return Err(Error::InvalidAuthManagement),
            AuthRequest::UserDelete { name } => drop(self.users.remove(name).ok_or(Error::UserNotFound)?),
            AuthRequest::UserChangePassword { name, password } => {
                let user = self.user(name)?;
                user.since = since;
                user.password = user.password.as_ref().map(|_| password.clone());
            }
            AuthRequest::UserGrantRole { name, role } => {
                let is_known = role == "root" || self.roles.contains_key(role);
                let user = self.user(name)?;
                if !is_known {
                    return Err(Error::RoleNotFound);
                }
                let is_new = user.roles.insert(role.clone());
                self.changes -= i64::from(!is_new);
            }
            AuthRequest::UserRevokeRole { name, role } => {
                if is_needed(name) && role == "root" {
                    return Err(Error::InvalidAuthManagement);
                }
                if !self.user(name)?.roles.remove(role) {
                    return Err(Error::RoleNotGranted);
                }
            }
            AuthRequest::RoleAdd { role } if self.roles.contains_key(role) => return Err(Error::RoleExists),
            AuthRequest::RoleAdd { role } => drop(self.roles.insert(role.clone(), BTreeMap::new())),
            AuthRequest::RoleDelete { role } if is_needed(role) => return Err(Error::InvalidAuthManagement),
            AuthRequest::RoleDelete { role } => {
                self.roles.remove(role).ok_or(Error::RoleNotFound)?;
                self.users.values_mut().for_each(|user| user.roles.retain(|other| other != role));
            }
            AuthRequest::RoleGrantPermission { role, permission: Permission { kind, range } } => {
                self.permissions(role)?.insert((range.key.clone(), range.range_end.clone()), *kind);
            }
            AuthRequest::RoleRevokePermission { role, range } => {
                let bounds = (range.key.clone(), range.range_end.clone());
                self.permissions(role)?.remove(&bounds).ok_or(Error::PermissionNotGranted)?;
            }
            reading => return self.read(reading),
        }
        Ok(AuthResponse::Done)
    }

    fn read(&self, request: &AuthRequest) -> Result<AuthResponse, Error> {
        let auth_revision = AuthRevision::new(self.changes);
        Ok(match request {
            AuthRequest::Status => AuthResponse::Status { enabled: self.enabled, auth_revision },
            AuthRequest::UserList => AuthResponse::Names(self.users.keys().cloned().collect()),
            AuthRequest::RoleList => AuthResponse::Names(self.roles.keys().cloned().collect()),
            AuthRequest::UserGet { name } => {
                let user = self.users.get(name).ok_or(Error::UserNotFound)?;
                AuthResponse::Names(user.roles.iter().cloned().collect())
            }
            AuthRequest::RoleGet { role } => {
                let mut permissions = self.roles.get(role).ok_or(Error::RoleNotFound)?.clone();
                if role == "root" {
                    permissions = [((text(""), text("\0")), PermissionKind::ReadWrite)].into();
                }
                let listed = permissions.into_iter().map(|((key, range_end), kind)| {
                    let range = KeyRange { key, range_end };
                    Permission { kind, range }
                });
                AuthResponse::Permissions(listed.collect())
            }
            AuthRequest::UserPassword { .. } if !self.enabled => return Err(Error::AuthNotEnabled),
            AuthRequest::UserPassword { name } => {
                let hash = self.users.get(name).and_then(|user| user.password.clone()).ok_or(Error::AuthFailed)?;
                AuthResponse::Password { hash, auth_revision }
            }
            other => unreachable!("{other:?}"),
        })
    }
}

fn some_request(workload: &mut Workload) -> AuthRequest {
    let name = ["ann", "bob", "root"][workload.below(3)].to_string();
    let role = ["r", "s", "root"][workload.below(5).min(2)].to_string();
    match workload.below(24) {
        0 => AuthRequest::Disable,
        1..4 => AuthRequest::Enable,
        4 | 5 => AuthRequest::UserAdd { name, password: workload.is(2).then(|| workload.value()) },
        6 if workload.is(2) => AuthRequest::UserDelete { name },
        6 => AuthRequest::UserChangePassword { name, password: workload.value() },
        7..12 => AuthRequest::UserGrantRole { name, role },
        12 => AuthRequest::UserRevokeRole { name, role },
        13 | 14 => AuthRequest::RoleAdd { role },
        15 if workload.is(3) => AuthRequest::RoleDelete { role },
        15 | 16 => AuthRequest::RoleRevokePermission { role, range: workload.range() },
        17..21 => {
            let kind = [PermissionKind::Read, PermissionKind::Write, PermissionKind::ReadWrite][workload.below(3)];
            AuthRequest::RoleGrantPermission { role, permission: Permission { kind, range: workload.range() } }
        }
        21 => [AuthRequest::Status, AuthRequest::UserList, AuthRequest::RoleList][workload.below(3)].clone(),
        22 => AuthRequest::UserGet { name },
        _ if workload.is(2) => AuthRequest::RoleGet { role },
        _ => AuthRequest::UserPassword { name },
    }
}

fn some_caller(workload: &mut Workload, people: &People) -> Option<Caller> {
    let name = ["ann", "bob", "bob", "ann", "root"][workload.below(5)].to_string();
    Some(match workload.below(12) {
        0 | 1 => return None,
        2 => Caller::Anonymous,
        3 => Caller::Unproven,
        4..8 => Caller::User { name, login: None },
        _ => Caller::User { name, login: Some(AuthRevision::new(people.changes - workload.below(9) as i64)) },
    })
}

fn compare(seed: u64, operations: usize, seen: &mut Seen) {
    let (mut world, mut model) = (World::default(), Model::new(CLOCKS, 2));
    let mut people = People { changes: 1, ..People::default() };
    let mut workload = Workload { chooser: Seeded::new(seed), now: 1 };
    for step in 0..operations {
        workload.now = model.now();
        let is_auth = workload.is(if step < 60 { 1 } else { 4 });
        let operation =
            if is_auth { Operation::Auth(some_request(&mut workload)) } else { workload.operation(model.renewals()) };
        let request = Request { caller: some_caller(&mut workload, &people).filter(|_| step > 60), operation };
        let Request { caller, operation } = &request;
        if caller.is_none() {
            assert_eq!(request.to_bytes(), operation.to_bytes(), "without a caller nothing is added");
        }
        let allowed = operation.check().and_then(|()| match caller {
            Some(caller) => people.permits(caller, operation, &model),
            None => Ok(()),
        });
        let expected = match (allowed, operation) {
            (Err(why), _) => Answer::Refused(why),
            (Ok(()), Operation::Auth(request)) => people.answer(request).map_or_else(Answer::Refused, |response| {
                let revision = Revision::new(model.now());
                Answer::Auth { revision, response }
            }),
            (Ok(()), operation) => model.answer(ALICE, operation),
        };
        assert_eq!(world.ask(&request), expected, "seed {seed}, step {step}: {request:?}");
        if people.enabled && matches!(caller, Some(Caller::User { name, .. }) if name != "root") {
            *seen.entry(name(&expected)).or_default() += 1;
        }
        if step % 100 == 0 {
            audit(&world.map);
        }
    }
    audit(&world.map);
}

#[test]
fn every_history_with_users_is_answered_as_the_model_answers_it() {
    let mut seen = Seen::new();
    (0..60).for_each(|seed| compare(seed, 400, &mut seen));
    for wanted in [
        "range",
        "put",
        "deletion",
        "txn that succeeds",
        "txn that fails",
        "grant",
        "revocation",
        "renewal",
        "time to live",
        "leases",
        "events",
        "users and roles",
        Error::PermissionDenied.text(),
        Error::InvalidAuthToken.text(),
    ] {
        assert!(seen.get(wanted).is_some_and(|count| *count > 5), "users have had {wanted:?}: {seen:#?}");
    }
}

#[test]
#[ignore = "the same for longer"]
fn every_long_history_with_users_is_answered_as_the_model_answers_it() {
    (1000..1500).for_each(|seed| compare(seed, 1000, &mut Seen::new()));
}

#[test]
fn there_are_only_so_many_users_roles_and_permissions() {
    let mut world = World::default();
    let (name, role) = (String::from("u"), String::from("r"));
    let add = |number: usize| AuthRequest::UserAdd { name: format!("u{number}"), password: None };
    assert!((0..MAX_USERS).all(|number| world.administer(add(number)).is_ok()));
    assert_eq!(world.administer(add(MAX_USERS)), Err(Error::TooManyRequests));
    world.administer(AuthRequest::UserDelete { name: "u0".to_string() }).unwrap();
    world.administer(AuthRequest::UserAdd { name: name.clone(), password: None }).unwrap();

    for number in 0..=MAX_USER_ROLES {
        let role = format!("r{number}");
        world.administer(AuthRequest::RoleAdd { role: role.clone() }).unwrap();
        let granted = world.administer(AuthRequest::UserGrantRole { name: name.clone(), role });
        assert_eq!(granted.is_ok(), number < MAX_USER_ROLES);
    }
    world.administer(AuthRequest::RoleAdd { role: role.clone() }).unwrap();
    for number in 0..=MAX_ROLE_PERMISSIONS {
        let permission = Permission { kind: PermissionKind::Read, range: range(&format!("{number}"), "") };
        let granted = world.administer(AuthRequest::RoleGrantPermission { role: role.clone(), permission });
        assert_eq!(granted.is_ok(), number < MAX_ROLE_PERMISSIONS);
    }
    let long = "n".repeat(crate::MAX_NAME_BYTES + 1);
    assert_eq!(Operation::Auth(AuthRequest::RoleAdd { role: long }).check(), Err(Error::RequestTooLarge));
    audit(&world.map);
}

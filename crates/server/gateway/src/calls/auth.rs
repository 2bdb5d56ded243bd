//! Calls about users and roles, and logins.

use super::method::Method;
use crate::api::{authpb, etcdserverpb as pb};
use crate::gateway::{Gateway, unexpected};
use crate::limits::beyond;
use crate::passwords::PASSWORD_BYTES_MAX;
use crate::responses::refused;
use authpb::permission::Type;
use bytes::Bytes;
use std::sync::Arc;
use synod_etcd::{
    Answer, AuthRequest, AuthResponse, Error, KeyRange, MAX_NAME_BYTES, Operation, Permission, PermissionKind, Revision,
};
use tonic::Status;

/// The method with this name in the service for users, if there is one.
pub(super) fn method(name: &str) -> Option<Method> {
    Some(match name {
        "AuthEnable" => Method::unary(enable),
        "AuthDisable" => Method::unary(disable),
        "AuthStatus" => Method::unary(status),
        // A login may wait long for its password to be hashed, and must not keep a turn from other calls meanwhile.
        "Authenticate" => Method::unary(authenticate).blocking(),
        "UserAdd" => Method::unary(user_add),
        "UserGet" => Method::unary(user_get),
        "UserList" => Method::unary(user_list),
        "UserDelete" => Method::unary(user_delete),
        "UserChangePassword" => Method::unary(user_change_password),
        "UserGrantRole" => Method::unary(user_grant_role),
        "UserRevokeRole" => Method::unary(user_revoke_role),
        "RoleAdd" => Method::unary(role_add),
        "RoleGet" => Method::unary(role_get),
        "RoleList" => Method::unary(role_list),
        "RoleDelete" => Method::unary(role_delete),
        "RoleGrantPermission" => Method::unary(role_grant_permission),
        "RoleRevokePermission" => Method::unary(role_revoke_permission),
        _ => return None,
    })
}

async fn ask(gateway: &Gateway, request: AuthRequest) -> Result<(Revision, AuthResponse), Status> {
    match gateway.call(Operation::Auth(request)).await? {
        Answer::Auth { revision, response } => Ok((revision, response)),
        _ => Err(unexpected()),
    }
}

/// The calls that change something and answer with nothing but a header.
macro_rules! changes {
    ($($method:ident($gateway:ident, $request:ident: $kind:ident) -> $response:ident $change:expr;)+) => {$(
        async fn $method($gateway: Arc<Gateway>, $request: pb::$kind) -> Result<pb::$response, Status> {
            let (revision, _) = ask(&$gateway, $change).await?;
            // A running watch may have lost its permission, and would otherwise learn that only at the next periodic
            // check.
            $gateway.rights.send_replace(());
            Ok(pb::$response { header: Some($gateway.header(revision)) })
        }
    )+};
}

changes! {
    enable(gateway, _it: AuthEnableRequest) -> AuthEnableResponse AuthRequest::Enable;
    disable(gateway, _it: AuthDisableRequest) -> AuthDisableResponse AuthRequest::Disable;
    user_add(gateway, it: AuthUserAddRequest) -> AuthUserAddResponse {
        let has_none = it.options.is_some_and(|options| options.no_password);
        let password = if has_none { None } else { Some(hash(&gateway, it.password, &it.hashed_password).await?) };
        AuthRequest::UserAdd { name: it.name, password }
    };
    user_delete(gateway, it: AuthUserDeleteRequest) -> AuthUserDeleteResponse AuthRequest::UserDelete { name: it.name };
    user_change_password(gateway, it: AuthUserChangePasswordRequest) -> AuthUserChangePasswordResponse {
        // As in etcd, the empty password locks the user out: no password matches the empty hash.
        let locks = it.password.is_empty() && it.hashed_password.is_empty();
        let password = if locks { Bytes::new() } else { hash(&gateway, it.password, &it.hashed_password).await? };
        AuthRequest::UserChangePassword { name: it.name, password }
    };
    user_grant_role(gateway, it: AuthUserGrantRoleRequest) -> AuthUserGrantRoleResponse
        AuthRequest::UserGrantRole { name: it.user, role: it.role };
    user_revoke_role(gateway, it: AuthUserRevokeRoleRequest) -> AuthUserRevokeRoleResponse
        AuthRequest::UserRevokeRole { name: it.name, role: it.role };
    role_add(gateway, it: AuthRoleAddRequest) -> AuthRoleAddResponse AuthRequest::RoleAdd { role: it.name };
    role_delete(gateway, it: AuthRoleDeleteRequest) -> AuthRoleDeleteResponse AuthRequest::RoleDelete { role: it.role };
    role_grant_permission(gateway, it: AuthRoleGrantPermissionRequest) -> AuthRoleGrantPermissionResponse
        AuthRequest::RoleGrantPermission { role: it.name, permission: permission(it.perm)? };
    role_revoke_permission(gateway, it: AuthRoleRevokePermissionRequest) -> AuthRoleRevokePermissionResponse {
        let range = KeyRange { key: it.key, range_end: it.range_end };
        AuthRequest::RoleRevokePermission { role: it.role, range }
    };
}

/// Hashes a new password. As in etcd, a hash that comes with a password counts for nothing.
async fn hash(gateway: &Gateway, password: String, hashed: &str) -> Result<Bytes, Status> {
    if password.is_empty() && !hashed.is_empty() {
        return Err(Status::invalid_argument("synod: the gateway hashes passwords itself; send the password"));
    }
    gateway.passwords.hash(password).await
}

async fn status(gateway: Arc<Gateway>, _: pb::AuthStatusRequest) -> Result<pb::AuthStatusResponse, Status> {
    let (revision, response) = ask(&gateway, AuthRequest::Status).await?;
    let AuthResponse::Status { enabled, auth_revision } = response else { return Err(unexpected()) };
    let auth_revision = auth_revision.get().unsigned_abs();
    Ok(pb::AuthStatusResponse { header: Some(gateway.header(revision)), enabled, auth_revision })
}

/// Logs a user in. The password does not leave the gateway.
async fn authenticate(
    gateway: Arc<Gateway>,
    request: pb::AuthenticateRequest,
) -> Result<pb::AuthenticateResponse, Status> {
    // Thousands of logins may wait, so none keeps more than it takes to see that a text is too long.
    let short = |text: String, bytes_max: usize| text.chars().take(bytes_max + 1).collect::<String>();
    let name = short(request.name, MAX_NAME_BYTES);
    let password = short(request.password, PASSWORD_BYTES_MAX);
    let permit = gateway.calls.acquire().await.expect("nobody closes it");
    // The gateway asks in its own name, because the caller has no login yet.
    let asked = ask(&gateway.itself(), AuthRequest::UserPassword { name: name.clone() }).await;
    let (revision, known) = match asked {
        Err(why) if why.message() == Error::PermissionDenied.text() => {
            let cause = if gateway.backend.administration.is_suspended().await {
                "is suspended"
            } else {
                "lacks the right --logins"
            };
            return Err(beyond(Error::PermissionDenied, &format!("this gateway's key {cause}")));
        }
        asked => asked?,
    };
    drop(permit);
    let AuthResponse::Password { hash, auth_revision } = known else { return Err(unexpected()) };
    if !gateway.passwords.is_right(password, hash).await? {
        tracing::warn!("somebody has given a wrong password for the user {name:?}");
        return Err(refused(Error::AuthFailed));
    }
    // The token has the revision at which the hash was read, so a password that has changed since makes it void.
    let token = gateway.tokens.issue(&name, auth_revision);
    Ok(pb::AuthenticateResponse { header: Some(gateway.header(revision)), token })
}

async fn names(gateway: &Gateway, request: AuthRequest) -> Result<(Option<pb::ResponseHeader>, Vec<String>), Status> {
    match ask(gateway, request).await? {
        (revision, AuthResponse::Names(names)) => Ok((Some(gateway.header(revision)), names)),
        _ => Err(unexpected()),
    }
}

async fn user_get(gateway: Arc<Gateway>, request: pb::AuthUserGetRequest) -> Result<pb::AuthUserGetResponse, Status> {
    let (header, roles) = names(&gateway, AuthRequest::UserGet { name: request.name }).await?;
    Ok(pb::AuthUserGetResponse { header, roles })
}

async fn user_list(gateway: Arc<Gateway>, _: pb::AuthUserListRequest) -> Result<pb::AuthUserListResponse, Status> {
    let (header, users) = names(&gateway, AuthRequest::UserList).await?;
    Ok(pb::AuthUserListResponse { header, users })
}

async fn role_list(gateway: Arc<Gateway>, _: pb::AuthRoleListRequest) -> Result<pb::AuthRoleListResponse, Status> {
    let (header, roles) = names(&gateway, AuthRequest::RoleList).await?;
    Ok(pb::AuthRoleListResponse { header, roles })
}

async fn role_get(gateway: Arc<Gateway>, request: pb::AuthRoleGetRequest) -> Result<pb::AuthRoleGetResponse, Status> {
    let (revision, response) = ask(&gateway, AuthRequest::RoleGet { role: request.role }).await?;
    let AuthResponse::Permissions(permissions) = response else { return Err(unexpected()) };
    let perm = permissions.into_iter().map(|Permission { kind, range }| authpb::Permission {
        perm_type: match kind {
            PermissionKind::Read => Type::Read,
            PermissionKind::Write => Type::Write,
            PermissionKind::ReadWrite => Type::Readwrite,
        }
        .into(),
        key: range.key,
        range_end: range.range_end,
    });
    Ok(pb::AuthRoleGetResponse { header: Some(gateway.header(revision)), perm: perm.collect() })
}

fn permission(permission: Option<authpb::Permission>) -> Result<Permission, Status> {
    let not_given = || Status::invalid_argument("etcdserver: permission not given");
    let authpb::Permission { perm_type, key, range_end } = permission.ok_or_else(not_given)?;
    let kind = match Type::try_from(perm_type).map_err(|_| refused(Error::InvalidAuthManagement))? {
        Type::Read => PermissionKind::Read,
        Type::Write => PermissionKind::Write,
        Type::Readwrite => PermissionKind::ReadWrite,
    };
    Ok(Permission { kind, range: KeyRange { key, range_end } })
}

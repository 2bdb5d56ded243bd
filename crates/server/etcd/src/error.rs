//! Why the store refuses an operation: etcd's errors, whose codes and texts clients rely on.

use core::fmt;
use synod_kernel::wire;

macro_rules! errors {
    ($($(#[$doc:meta])+ $tag:literal => $name:ident: $code:literal $text:literal,)+) => {
        /// Why an operation was not carried out. It has changed nothing.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
        pub enum Error {
            $($(#[$doc])+ $name,)+
        }

        impl Error {
            /// All of them.
            pub const ALL: &[Self] = &[$(Self::$name),+];

            /// The number of the gRPC status code that etcd answers with.
            pub const fn code(self) -> i32 {
                match self {
                    $(Self::$name => $code,)+
                }
            }

            /// The message that etcd answers with, to the letter.
            pub const fn text(self) -> &'static str {
                match self {
                    $(Self::$name => $text,)+
                }
            }
        }

        wire!(enum Error("error") { $($tag => $name),+ });
    };
}

errors! {
    /// A key is empty.
    0 => EmptyKey: 3 "etcdserver: key is not provided",
    /// The value or lease of a key that does not exist was to be kept, or an operation of a transaction is empty.
    1 => KeyNotFound: 3 "etcdserver: key not found",
    /// The value was to be kept, but a new one is given.
    2 => ValueProvided: 3 "etcdserver: value is provided",
    /// The lease was to be kept, but a new one is given.
    3 => LeaseProvided: 3 "etcdserver: lease is provided",
    /// A transaction has more operations than [`MAX_TXN_OPERATIONS`](crate::MAX_TXN_OPERATIONS) allows, or more in all
    /// than [`MAX_TXN_TOTAL`](crate::MAX_TXN_TOTAL), or is nested deeper than [`MAX_TXN_DEPTH`](crate::MAX_TXN_DEPTH).
    4 => TooManyOperations: 3 "etcdserver: too many operations in txn request",
    /// A transaction writes a key twice.
    5 => DuplicateKey: 3 "etcdserver: duplicate key given in txn request",
    /// The revision was compacted.
    6 => Compacted: 11 "etcdserver: mvcc: required revision has been compacted",
    /// The revision does not exist yet.
    7 => FutureRevision: 11 "etcdserver: mvcc: required revision is a future revision",
    /// The state has reached its quota, or an alarm says so. Deletions, compactions and revocations are carried out.
    8 => NoSpace: 8 "etcdserver: mvcc: database space exceeded",
    /// There is no such lease.
    9 => LeaseNotFound: 5 "etcdserver: requested lease not found",
    /// There is a lease with this id.
    10 => LeaseExists: 9 "etcdserver: lease already exists",
    /// The lease is to last longer than [`MAX_TTL`](crate::MAX_TTL).
    11 => TtlTooLarge: 11 "etcdserver: too large lease TTL",
    /// A key is longer than [`MAX_KEY_BYTES`](crate::MAX_KEY_BYTES), or the operation would change more keys than
    /// [`MAX_CHANGES`](crate::MAX_CHANGES) or look at more than [`MAX_TXN_VISITED`](crate::MAX_TXN_VISITED).
    12 => RequestTooLarge: 3 "etcdserver: request is too large",
    /// There are as many leases, or as many keys of one lease, as there may be, or a replica lists leases too often.
    13 => TooManyRequests: 8 "etcdserver: too many requests",
    /// The user's roles or the client's rights do not allow it, the client is not one of those whose clocks count, or
    /// it is the client of a replica and this is no part of a replica's job. Or a value lies below an encrypted prefix,
    /// and names no generation that is accepted there.
    14 => PermissionDenied: 7 "etcdserver: permission denied",
    /// The bytes are not an operation. No text of etcd's: its clients cannot cause it.
    15 => Malformed: 3 "synod: not an operation of this store",
    /// The answer does not fit into a result. Ask for less at once, or send the operation alone. No text of etcd's.
    16 => AnswerTooLarge: 8 "synod: the answer is too large",
    /// Users cannot be told apart before there is the user `root`.
    17 => RootUserNotFound: 9 "etcdserver: root user does not exist",
    /// The user `root` does not have the role `root`.
    18 => RootRoleNotGranted: 9 "etcdserver: root user does not have root role",
    /// There is a user with this name.
    19 => UserExists: 9 "etcdserver: user name already exists",
    /// The name of a user is empty, or nobody has logged in where somebody has to.
    20 => UserEmpty: 3 "etcdserver: user name is empty",
    /// There is no such user.
    21 => UserNotFound: 9 "etcdserver: user name not found",
    /// There is a role with this name.
    22 => RoleExists: 9 "etcdserver: role name already exists",
    /// There is no such role.
    23 => RoleNotFound: 9 "etcdserver: role name not found",
    /// The name of a role is empty.
    24 => RoleEmpty: 3 "etcdserver: role name is empty",
    /// The user does not have this role.
    25 => RoleNotGranted: 9 "etcdserver: role is not granted to the user",
    /// The role does not have this permission.
    26 => PermissionNotGranted: 9 "etcdserver: permission is not granted to the role",
    /// Nobody can log in, and nobody has to.
    27 => AuthNotEnabled: 9 "etcdserver: authentication is not enabled",
    /// There is no such user, or it has another password or none.
    28 => AuthFailed: 3 "etcdserver: authentication failed, invalid user ID or password",
    /// The user has to log in again.
    29 => InvalidAuthToken: 16 "etcdserver: invalid auth token",
    /// The user or role `root` is needed as long as users are told apart, or a permission is for no keys.
    30 => InvalidAuthManagement: 3 "etcdserver: invalid auth management",
    /// Somebody has raised the alarm [`Corrupt`](crate::AlarmKind::Corrupt).
    31 => Corrupt: 15 "etcdserver: corrupt cluster",
    /// The operation is a large one, and was not ordered or its client has had its share of this batch. It may succeed
    /// in another batch. No text of etcd's.
    32 => Postponed: 14 "synod: the operation is large, and has to wait for another batch",
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.text())
    }
}

impl core::error::Error for Error {}

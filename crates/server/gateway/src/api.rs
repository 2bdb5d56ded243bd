//! The messages of etcd's protocol and of gRPC's health checks.
//!
//! The files in `api` are generated from those in `proto` by the program in `generate`. Those in `proto` are
//! our own definitions, which state only names, types and numbers. `docs/etcd` describes how the calls behave.
//!
//! `checks/etcd/peer` includes this file by its path, so the file may use no library but `prost`.
#![allow(clippy::all, clippy::cast_possible_truncation, missing_docs, unreachable_pub, dead_code)]

pub(crate) mod authpb {
    include!("api/authpb.rs");
}

pub(crate) mod etcdserverpb {
    include!("api/etcdserverpb.rs");
}

pub(crate) mod health {
    include!("api/grpc.health.v1.rs");
}

pub(crate) mod mvccpb {
    include!("api/mvccpb.rs");
}

pub(crate) mod v3electionpb {
    include!("api/v3electionpb.rs");
}

pub(crate) mod v3lockpb {
    include!("api/v3lockpb.rs");
}

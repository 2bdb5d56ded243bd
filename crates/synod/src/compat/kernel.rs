//! What release 0.2.0 exported as `synod::kernel`. Nothing is added to this list.

pub use synod_kernel::frozen::{Effect, Protocol, Task};
pub use synod_kernel::{
    Address, Batch, Certificate, ClientId, Completion as Report, Decode, Digest, Domain, Encode, Epoch, Equivocation,
    Executed, ExecutionOutcome as Fate, Faults, Input, Invalid, Kind, Malformed, Membership, Message, Outbox, Process,
    Reader, Recalled, Record, ReplicaId, ReplicaState, Reply, Request, RequestId, RequestKey, Scope, Seq, SessionId,
    Signature, Signed, Signer, Statement, Status, Strong, Tally, Target, Threshold, Unverified, Verifier, View, Weak,
    Writer, wire,
};

pub mod adversary {
    pub use synod_testkit::adversary::{
        Adversary, ByzantineReplicas as Puppets, ClientAdversary, Corrupted, Honest, Letter, Parting, Sent, Turn,
    };
}

pub mod certificate {
    pub use synod_kernel::certificate::{Certificate, Equivocation, Strong, Tally, Threshold, Weak};
}

pub mod chooser {
    pub use synod_testkit::chooser::{
        CHOICES_MAX, Choice, Chooser, Divergence, Fit, Given, Label, Recording, Replaying, Seeded,
    };
}

pub mod codec {
    pub use synod_kernel::codec::{Decode, Encode, Malformed, Reader, Scope, Unverified, Writer, decode_own};
}

pub mod descriptor {
    pub use synod_kernel::descriptor::{
        BadServiceName, ClientEntry, Cluster, DescriptorError, MAX_ENTRIES, MAX_SERVICE_NAME, MAX_WINDOW,
        OperatorEntry, ReplicaEntry, ServiceName,
    };
    pub use synod_kernel::frozen::{Descriptor, Parameters};
}

pub mod digest {
    pub use synod_kernel::digest::{Digest, Hasher};
}

pub mod ed25519 {
    pub use synod_kernel::ed25519::{BadKey, Ed25519Signer, Ed25519Verifier, PublicKey, SecretKey};
}

pub mod frame {
    pub use synod_kernel::frame::{
        CHANGED, DELTA_HINT as LATER_2, DISK, Empty, FETCHED, FOLLOW, Foreign, FrameKind, HEADER_BYTES, Header,
        MAX_CLIENT_FRAME, MAX_REPLICA_FRAME, PROCESS, QUERY, RECOVERY_HINT as LATER, VERSION,
    };
}

pub mod gate {
    pub use synod_kernel::frozen::{Admitted, Gate};
    pub use synod_kernel::gate::LogCommand;
}

pub mod id {
    pub use synod_kernel::id::{Address, ClientId, Epoch, ReplicaId, RequestId, Seq, SessionId, View};
}

pub mod membership {
    pub use synod_kernel::membership::{Faults, MAX_REPLICAS, Membership, MembershipError};
}

pub mod process {
    pub use synod_kernel::frozen::{Effect, Task};
    pub use synod_kernel::process::{
        Binding, Chapter, Completion as Report, Executed, ExecutionOutcome as Fate, FINGERPRINT_BYTES_MAX, Input,
        KeyRange, Memory, MemoryNote, Message, Note, Outbox, Process, Proof, Question, Quorum, RANGE_KEY_MAX, Recalled,
        Record, ReplicaState, Shown, Status, Target, Transfer, Wire,
    };
}

pub mod protocol {
    pub use synod_kernel::frozen::Protocol;
}

pub mod reply {
    pub use synod_kernel::reply::{Answer, AnswerCertificate, AnswerRoot, INLINE_RESULT_BYTES, Reply, result_digest};
}

pub mod request {
    pub use synod_kernel::request::{
        Batch, MAX_BATCH_REQUESTS, MAX_OPERATIONS, MAX_REQUEST_BYTES, MAX_REQUEST_SIZE, MAX_RESULT_BYTES, Operations,
        REQUEST_MEMORY, Replier, Request, RequestError, RequestKey,
    };
}

pub mod signature {
    pub use synod_kernel::signature::{Author, Check, Invalid, KnownGood, Signature, Signer, Verifier};
}

pub mod statement {
    pub use synod_kernel::statement::{Domain, Kind, Signed, Statement};
}

pub mod symbolic {
    pub use synod_testkit::symbolic::{Referee, SymbolicSigner};
}

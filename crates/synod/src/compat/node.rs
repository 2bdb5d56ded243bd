//! What release 0.2.0 exported as `synod::node`. Nothing is added to this list.

pub use crate::compat::parameters::node as memory_max;
pub use synod_client::{
    Bundler, Client, ClientError as CallError, ClientOptions, CompletedCall as Settled, Found, OperationOutcome,
    StatusError,
};
pub use synod_folders::{ClientFolder, FileError, FileProblem, ReplicaFolder};
pub use synod_net::status::{DiskReport, Fetched, NodeStatus, Usage};
pub use synod_net::transport::{FrameError, FrameReader, Limits};
pub use synod_node::{
    InspectionOptions, MemoryMax, Questions, ReplicaOptions, RunError, Shutdown, ShutdownHandle, WaitingRequests,
    group_memory, machine_memory, run_replica, shutdown, waiting_requests,
};

pub mod client {
    pub use synod_client::{
        Bundler, Client, ClientError as CallError, ClientOptions, CompletedCall as Settled, Found, OperationOutcome,
        StatusError,
    };
}

pub mod files {
    pub use crate::compat::files::{ClusterFile, DescriptorFile, write_client_folder, write_replica_folder};
    pub use synod_folders::{
        ClientFolder, DATA_FOLDER, DESCRIPTOR_FILE, FileError, FileProblem, OperatorSignature, ReplicaFolder,
        ReplicaSettings, SecretSeed, read_key, write_key,
    };

    pub mod text {
        pub use synod_folders::text::{Encoding, TextError, decode};
    }
}

pub mod genesis {
    pub use crate::compat::genesis::{
        DevOptions, dev, dev_for_service, dev_with_replica_clients, dev_with_settings, replica_clients,
    };
    pub use synod_folders::genesis::{DevCluster, Endpoints, GenesisError, REPLICA_CLIENT, new_seed};
}

pub mod signals {
    pub use synod_node::signals::{INTERRUPTED, Interrupts, SignalError, end_on_signals};
}

pub mod status {
    pub use synod_net::status::{Fetched, Messages, NodeStatus, PeerLink, Queues, Signatures, Syncs, Usage, Work};
}

pub mod verify {
    pub use synod_net::verify::BatchVerifier;
}

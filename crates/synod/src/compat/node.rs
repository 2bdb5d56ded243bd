//! What release 0.2.0 exported as `synod::node`. Nothing is added to this list.

pub use crate::compat::parameters::node as memory_max;
pub use synod_node::{
    Bundler, CallError, Client, ClientFolder, ClientOptions, CompletedCall as Settled, DiskReport, Fetched, FileError,
    FileProblem, Found, FrameError, FrameReader, InspectionOptions, Limits, MemoryMax, NodeStatus, OperationOutcome,
    Questions, ReplicaFolder, ReplicaOptions, RunError, Shutdown, ShutdownHandle, StatusError, Usage, WaitingRequests,
    group_memory, machine_memory, run_replica, shutdown, waiting_requests,
};

pub mod channel {
    pub use synod_node::channel::{
        Channel, ChannelError, Identity, Knock, Listener, MESSAGE_BYTES_MAX, NoKey, PeerKey, Receiver, Sender, dial,
    };
}

pub mod client {
    pub use synod_node::client::{
        Bundler, CallError, Client, ClientOptions, CompletedCall as Settled, Found, OperationOutcome, StatusError,
    };
}

pub mod files {
    pub use crate::compat::files::{ClusterFile, DescriptorFile, write_client_folder, write_replica_folder};
    pub use synod_node::files::{
        ClientFolder, DATA_FOLDER, DESCRIPTOR_FILE, FileError, FileProblem, OperatorSignature, ReplicaFolder,
        ReplicaSettings, SecretSeed, read_key, write_key,
    };

    pub mod text {
        pub use synod_node::files::text::{Encoding, TextError, decode};
    }
}

pub mod genesis {
    pub use crate::compat::genesis::{
        DevOptions, dev, dev_for_service, dev_with_replica_clients, dev_with_settings, replica_clients,
    };
    pub use synod_node::genesis::{DevCluster, Endpoints, GenesisError, REPLICA_CLIENT, new_seed};
}

pub mod signals {
    pub use synod_node::signals::{INTERRUPTED, Interrupts, SignalError, end_on_signals};
}

pub mod status {
    pub use synod_node::status::{Fetched, Messages, NodeStatus, PeerLink, Queues, Signatures, Syncs, Usage, Work};
}

pub mod verify {
    pub use synod_node::verify::BatchVerifier;
}

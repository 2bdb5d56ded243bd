//! The protobuf descriptors of the calls and messages in [`crate::api`].

use prost_reflect::DescriptorPool;
use std::sync::LazyLock;

/// The description of all calls and messages, for their translation from and to JSON and for metrics.
pub(crate) static DESCRIPTORS: LazyLock<DescriptorPool> = LazyLock::new(|| {
    DescriptorPool::decode(&include_bytes!("api/descriptors.bin")[..]).expect("it was generated with the messages")
});

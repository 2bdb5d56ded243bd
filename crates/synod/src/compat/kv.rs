//! What release 0.2.0 exported as `synod::kv`. Nothing is added to this list.

pub use synod_kv::{
    Answer, Expected, Invalid, KeyValue, KeyValueStore, MAX_BOUND_BYTES, MAX_KEY_BYTES, MAX_RANGE_BYTES,
    MAX_RANGE_ENTRIES, MAX_VALUE_BYTES, Operation, Revision,
};

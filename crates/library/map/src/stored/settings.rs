//! Keeps what a base has under the keys that nearly every operation reads.
//!
//! Settings such as a store's level or its alarms are rarely written and often absent, so the layer does not have them,
//! and each read would go through several records. Their keys have two bytes, for the service and a table. A base never
//! changes, so what was read once stays true.

use alloc::boxed::Box;
use bytes::Bytes;
use once_cell::race::OnceBox;

/// The first byte of a key that is kept, with which all keys of a service begin.
const SERVICE: u8 = 1;
/// The second byte of a key that is kept lies below this number.
const TABLES: usize = 32;
/// The size of the longest value that is kept. A longer value is read each time.
const VALUE_BYTES_MAX: usize = 1 << 10;

/// The values that were read so far, by their tables.
#[derive(Debug, Default)]
pub(super) struct Settings([OnceBox<Option<Bytes>>; TABLES]);

impl Settings {
    /// The value of a key, which `read` finds in the records unless it is kept here.
    pub(super) fn get_or_read(&self, key: &[u8], read: impl FnOnce() -> Option<Bytes>) -> Option<Bytes> {
        let Some(place) = self.place(key) else { return read() };
        if let Some(known) = place.get() {
            return known.clone();
        }
        let value = read();
        if value.as_ref().is_none_or(|value| value.len() <= VALUE_BYTES_MAX) {
            // The value itself would keep its whole record in memory.
            place.get_or_init(|| Box::new(value.as_deref().map(Bytes::copy_from_slice)));
        }
        value
    }

    fn place(&self, key: &[u8]) -> Option<&OnceBox<Option<Bytes>>> {
        let &[SERVICE, table] = key else { return None };
        self.0.get(usize::from(table))
    }
}

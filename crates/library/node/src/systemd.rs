//! Tells systemd that this process is ready, so that a unit can have `Type=notify`.
//!
//! The caller decides what it means to be ready.

use sd_notify::NotifyState;
use std::sync::Once;

/// Tells the service manager that this process has started, if `NOTIFY_SOCKET` has the path of its socket.
///
/// A failure is only logged, because the process can serve all the same. Only the first call sends anything: the
/// library waits without limit while the manager's socket is full, which must not stall a replica in a later epoch.
pub fn notify_ready() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        if let Err(error) = sd_notify::notify(&[NotifyState::Ready]) {
            tracing::warn!("cannot tell systemd that this process is ready: {error}; NOTIFY_SOCKET has to be a path");
        }
    });
}

//! Tells systemd that this process is ready, so that a unit can have `Type=notify`.
//!
//! The caller decides what it means to be ready.

use sd_notify::NotifyState;

/// Tells the service manager that this process has started, if `NOTIFY_SOCKET` has the path of its socket.
///
/// A second call does no harm. A failure is only logged, because the process can serve all the same. The call blocks
/// only while the manager's socket is full.
pub fn notify_ready() {
    if let Err(error) = sd_notify::notify(&[NotifyState::Ready]) {
        tracing::warn!("cannot tell systemd that this process is ready: {error}; NOTIFY_SOCKET has to be a path");
    }
}

//! Delays SIGTERM until the gateways of this process have finished their calls.
//!
//! A program that handles the signal itself is left alone. Any other program would have ended at once, so it still
//! ends, even if its gateway is only one of its tasks.

use std::sync::{Arc, LazyLock};
use std::time::Duration;
use std::{fs, io, process, thread};
use synod_net::http::{Stop, Stopping};
use tokio::signal::unix::{SignalKind, signal};

/// How long the program has to end by itself, once its gateways have stopped.
const GRACE: Duration = Duration::from_millis(500);
const SIGTERM: i32 = SignalKind::terminate().as_raw_value();

/// Hears of SIGTERM, and delays the end of the process until it is dropped.
pub(super) fn listen() -> Stopping {
    static STOP: LazyLock<Arc<Stop>> = LazyLock::new(|| {
        let stop = Arc::<Stop>::default();
        if !is_handled()
            && let Err(error) = handle(stop.clone())
        {
            tracing::warn!("SIGTERM will not let the gateway's calls finish: {error}");
        }
        stop
    });
    STOP.signal()
}

/// Whether the process may catch or ignore the signal, by the masks in proc_pid_status(5). Only Linux tells.
fn is_handled() -> bool {
    let Ok(status) = fs::read_to_string("/proc/self/status") else { return true };
    let mut masks = status.lines().filter_map(|line| line.strip_prefix("SigCgt:").or(line.strip_prefix("SigIgn:")));
    masks.any(|mask| u64::from_str_radix(mask.trim(), 16).is_ok_and(|mask| (mask >> (SIGTERM - 1)) & 1 == 1))
}

/// Uses a thread, because the handler outlasts the gateway's runtime.
fn handle(stop: Arc<Stop>) -> io::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let mut signals = {
        let _entered = runtime.enter();
        signal(SignalKind::terminate())?
    };
    let wait = async move {
        signals.recv().await;
        tracing::info!("SIGTERM: the gateway finishes its calls; a second signal ends without waiting");
        tokio::select! {
            () = stop.drain() => tokio::time::sleep(GRACE).await,
            _ = signals.recv() => {}
        }
    };
    let end = move || {
        runtime.block_on(wait);
        // This is what a shell reports for a process that the signal has ended.
        process::exit(128 + SIGTERM);
    };
    thread::Builder::new().name("signals".to_owned()).spawn::<_, ()>(end).map(drop)
}

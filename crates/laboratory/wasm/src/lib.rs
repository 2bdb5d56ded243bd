//! The simulator as a module of WebAssembly. `commands/page/src/simulator.js` calls it.
//!
//! The page and the module share one buffer. The page [reserves](reserve) it, writes a script, a trace or a seed into
//! it, and calls [`simulate`], which leaves the answer there as JSON. No pointer is followed on this side.
#![allow(unsafe_code, reason = "only for the attribute that exports a function")]

use std::cell::RefCell;
use std::panic;
use synod_lab::picture::{PictureBudget, Run};

/// Tells `synod lab export` which release this module belongs to.
#[unsafe(link_section = "synod")]
#[cfg(target_family = "wasm")]
#[used]
static RELEASE: [u8; MARK.len()] = *MARK.as_bytes().first_chunk().expect("it has this length");
#[cfg(target_family = "wasm")]
const MARK: &str = synod_lab::picture::MARK;

thread_local! {
    static BUFFER: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
}

/// Gives the buffer this many bytes.
#[unsafe(no_mangle)]
pub extern "C" fn reserve(bytes: usize) {
    BUFFER.set(vec![0; bytes]);
}

/// Where the buffer is now.
#[unsafe(no_mangle)]
pub extern "C" fn buffer() -> *mut u8 {
    BUFFER.with_borrow_mut(Vec::as_mut_ptr)
}

/// How many bytes the buffer has now.
#[unsafe(no_mangle)]
pub extern "C" fn length() -> usize {
    BUFFER.with_borrow(Vec::len)
}

/// Runs the text in the buffer, and replaces it by `{"Ok": run}` or `{"Err": sentence}`. A panic leaves its sentence
/// there too, before it ends the call with a trap.
#[unsafe(no_mangle)]
pub extern "C" fn simulate() {
    panic::set_hook(Box::new(|panic| {
        answer(&Err(format!(
            "the simulator has {panic}\nA browser cannot go on from there, but `synod lab serve` can."
        )));
    }));
    answer(&Run::of_text(&String::from_utf8_lossy(&BUFFER.take()), PictureBudget::WITHOUT_CLOCK));
}

fn answer(run: &Result<Run, String>) {
    BUFFER.set(serde_json::to_vec(run).expect("a run has only texts as keys"));
}

//! Measures one replica's store: `cargo run --release -p synod-storage --example large_store -- KEYS MEBIBYTES`.
//!
//! It fills a temporary folder with so many keys and values of 256 bytes, within that budget of memory, and writes
//! random keys. Then it opens the folder again and proves random keys. One thread does all of that.

use bytes::Bytes;
use std::error::Error;
use std::sync::Arc;
use std::time::Instant;
use synod_state::map::Snapshot;
use synod_state::{Context, Space, StateMachine};
use synod_storage::{Executor, Identity, Opened, RealDisk, StateOptions};

const IDENTITY: Identity = Identity { cluster: [0; 32], replica: 0, incarnation: 0 };
const PUTS_OF_CHECKPOINT: u64 = 20_000;
const RANDOM_PUTS: u64 = 400_000;
const PROOFS: u64 = 10_000;

#[derive(Debug)]
struct Idle;

impl StateMachine for Idle {
    fn apply(&self, _: &mut Space<'_>, _: &Context, _: &Bytes) -> Bytes {
        Bytes::new()
    }
}

type Store = Opened<Idle, RealDisk>;

fn key(number: u64) -> Vec<u8> {
    format!("\u{1}bench-{number:08}").into_bytes()
}

fn scattered(number: u64, keys: u64) -> u64 {
    (number.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 8) % keys
}

/// Writes `puts` keys with checkpoints in between, and returns the puts a second.
fn write(store: &mut Store, puts: u64, number: impl Fn(u64) -> u64) -> Result<f64, Box<dyn Error>> {
    let began = Instant::now();
    let Opened { executor, saver, .. } = store;
    for first in (0..puts).step_by(PUTS_OF_CHECKPOINT.try_into()?) {
        let mut map = executor.service().seal().to_map();
        for put in first..puts.min(first + PUTS_OF_CHECKPOINT) {
            map.insert(&key(number(put)), &put.to_le_bytes().repeat(32))?;
        }
        executor.adopt(saver, executor.executed().next(), map.seal())?;
        saver.renew()?;
    }
    Ok(puts as f64 / began.elapsed().as_secs_f64())
}

fn prove(state: &Snapshot, keys: u64) -> Result<(), Box<dyn Error>> {
    for key in (0..PROOFS).map(|number| key(scattered(RANDOM_PUTS + number, keys))) {
        let proved = state.prove(&key)?.verify(&state.root(), &key)?;
        proved.entries().first().filter(|(found, _)| *found == key).ok_or("a key is missing")?;
    }
    Ok(())
}

fn main() -> Result<(), Box<dyn Error>> {
    let numbers: Vec<u64> = std::env::args().skip(1).map(|word| word.parse()).collect::<Result<_, _>>()?;
    let [keys @ 1..=u64::MAX, mebibytes] = numbers[..] else {
        return Err("name the keys and the mebibytes of memory".into());
    };
    let folder = tempfile::tempdir()?;
    let options = StateOptions::within(mebibytes << 20, 2);
    let disk = RealDisk::open(folder.path())?;
    let open = || Executor::open_within(disk.clone(), IDENTITY, Arc::new(Idle), options);
    let mut store = open()?;
    println!("filling:     {:.0} puts/s", write(&mut store, keys, |put| put)?);
    println!("random puts: {:.0} puts/s", write(&mut store, RANDOM_PUTS, |put| scattered(put, keys))?);
    drop(store);

    let began = Instant::now();
    let state = open()?.executor.service().seal();
    println!("opening:     {:.3} s", began.elapsed().as_secs_f64());
    prove(&state, keys)?;
    println!("proving:     {:.0} keys/s", PROOFS as f64 / began.elapsed().as_secs_f64());
    let files =
        std::fs::read_dir(folder.path())?.map(|file| Ok(file?.metadata()?.len())).sum::<std::io::Result<u64>>()?;
    println!("files:       {} MiB for {} MiB of keys and values", files >> 20, state.map().bytes() >> 20);
    // Only Linux has this file.
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    if let Some(peak) = status.lines().find_map(|line| line.strip_prefix("VmHWM:")) {
        println!("peak memory: {}", peak.trim());
    }
    Ok(())
}

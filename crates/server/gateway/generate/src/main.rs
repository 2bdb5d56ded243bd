//! Generates `../src/api` from `../proto`: `cargo run --manifest-path crates/server/gateway/generate/Cargo.toml`.
//!
//! With `--check` it writes nothing, and fails if a file would change.

use prost::Message;
use std::path::Path;
use std::{env, fs};

/// The files with services. They import the others.
const FILES: [&str; 4] = ["etcdserverpb.proto", "grpc.health.v1.proto", "v3electionpb.proto", "v3lockpb.proto"];

fn main() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let mut set = protox::compile(FILES, [root.join("proto")]).expect("the files are valid");
    // This keeps comments and line numbers out of the descriptors and the generated code.
    for file in &mut set.file {
        file.source_code_info = None;
    }
    let made = env::temp_dir().join(format!("synod-gateway-{}", std::process::id()));
    fs::create_dir_all(&made).expect("temporary files can be written");
    fs::write(made.join("descriptors.bin"), set.encode_to_vec()).expect("temporary files can be written");
    let mut config = prost_build::Config::new();
    config.bytes(["."]).out_dir(&made).compile_fds(set).expect("temporary files can be written");

    let is_check = env::args().any(|argument| argument == "--check");
    let mut stale = Vec::new();
    for file in fs::read_dir(&made).expect("it was just made") {
        let file = file.expect("it was just made");
        let new = fs::read(file.path()).expect("it was just made");
        let target = root.join("src/api").join(file.file_name());
        if fs::read(&target).ok().as_ref() != Some(&new) {
            stale.push(target.display().to_string());
            if !is_check {
                fs::write(&target, new).expect("the sources can be written");
            }
        }
    }
    fs::remove_dir_all(&made).expect("it was just made");
    assert!(!is_check || stale.is_empty(), "not what the .proto files say: {stale:?}");
    println!("changed: {stale:?}");
}

//! The command `synod`: the commands of the server and those of the laboratory in one program.

use std::process::ExitCode;

/// Replicas and clients make many small allocations that are freed on another thread.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    synod_lab_commands::program::main()
}

//! The tests of simulated clusters. They are one program, which is linked once.

mod attacks;
mod services;
mod small_worlds;
mod unit;

/// The allocator of the commands. Simulations allocate a lot.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

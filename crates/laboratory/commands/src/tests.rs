//! A command line for the tests of single commands.

#[derive(clap::Parser)]
pub(crate) enum Cli {
    Bench(crate::bench::Bench),
    Lab(crate::lab::Lab),
}

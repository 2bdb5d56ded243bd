//! The tests of the attacks. They are one program, which is linked once.

mod catalogue;
mod lies;

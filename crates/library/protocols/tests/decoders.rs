//! What the fuzzers do, as a test: every file of the committed corpora, and seeded damage to each.

#[path = "decoders/check.rs"]
mod check;
#[path = "../../kernel/tests/decoders/checker.rs"]
mod checker;
#[path = "decoders/corpus/mod.rs"]
mod corpus;
#[path = "../../kernel/tests/decoders/harness.rs"]
mod harness;
#[path = "../../kernel/tests/decoders/mutation.rs"]
mod mutation;
#[path = "../../kernel/tests/decoders/verdict.rs"]
mod verdict;

macro_rules! tests {
    ($($protocol:ident),+) => {$(
        mod $protocol {
            use crate::corpus::$protocol::{MESSAGE, RECORD};

            #[test]
            fn messages_are_refused_or_canonical() {
                MESSAGE.test();
            }

            #[test]
            fn records_are_refused_or_canonical() {
                RECORD.test();
            }

            #[test]
            #[ignore = "writes the corpora: run it after a change of a format, and look at what has changed"]
            fn write_the_corpora() {
                [MESSAGE, RECORD].iter().for_each(crate::harness::Decoder::write);
            }
        }
    )+};
}

tests!(guard, paxos, pbft);

//! A misspelt level is recognized; valid words are accepted. What nobody wants to know costs nothing.
#![allow(clippy::unwrap_used)]

use super::*;

#[test]
fn a_word_that_is_no_level_and_no_part_of_synod_is_found() {
    for good in ["", "off", "debug", "INFO", "info,synod_node=debug", "synod_node", "debug , synod", "hyper=warn", "3"]
    {
        assert_eq!(stray_word(good), None, "{good:?}");
    }
    for (bad, word) in [("inof", "inof"), ("info,tokio", "tokio"), ("synod_node=debug, dbug", "dbug")] {
        assert_eq!(stray_word(bad), Some(word));
    }
}

#[test]
fn spans_below_the_level_are_not_made() {
    for format in [LogFormat::Text, LogFormat::Json] {
        for hear in [None, Some(|_| ())] {
            let layers = layers(format, EnvFilter::try_new("info").unwrap(), hear);
            tracing::subscriber::with_default(registry().with(layers), || {
                assert!(tracing::debug_span!("detail").is_disabled());
                assert!(!tracing::info_span!("news").is_disabled());
            });
        }
    }
}

#[test]
fn an_escaped_line_of_json_is_still_json() {
    let line = Line(LogFormat::Json).escaped("{\"key\":\"a\u{202e}\u{200b}\"}".as_bytes());
    assert_eq!(line, r#"{"key":"a\u202e\u200b"}"#);
}

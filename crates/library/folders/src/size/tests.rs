//! How sizes are read.

use super::parse_size;

#[test]
fn sizes_are_read_in_the_forms_of_the_manual_and_of_kubernetes() {
    let sizes = [
        ("256", 256),
        ("256B", 256),
        ("+64 KiB", 64 << 10),
        ("64Ki", 64 << 10),
        ("64k", 64_000),
        ("512Mi", 512 << 20),
        ("1.5Gi", 3 << 29),
        ("64G", 64_000_000_000),
        ("64GB", 64_000_000_000),
        ("1TiB", 1 << 40),
        ("0.001Ki", 2),
    ];
    for (text, bytes) in sizes {
        assert_eq!(parse_size(text), Some(bytes), "{text}");
    }
}

#[test]
fn what_is_ambiguous_or_too_large_is_refused() {
    let texts = ["", "GiB", "512m", "1gib", "1.5", "1.5B", "1,5Gi", ".5Gi", "1.2.3Gi", "1.+5Gi", "-1", "1i", "1MGi"];
    for text in texts.into_iter().chain(["16384PiB", "1.0000000001Gi", &"9".repeat(60)]) {
        assert_eq!(parse_size(text), None, "{text}");
    }
}

//! Recognizes the forms in which people keep backups, so that a refusal can say how to unpack one.

/// The first bytes of a form, its name, and the command that unpacks it to standard output.
const FORMS: [(&[u8], &str, &str); 8] = [
    (b"\x1f\x8b", "compressed with gzip", "gzip -dc"),
    (b"BZh", "compressed with bzip2", "bzip2 -dc"),
    (b"\xfd7zXZ\0", "compressed with xz", "xz -dc"),
    (b"\x28\xb5\x2f\xfd", "compressed with zstd", "zstd -dc"),
    (b"\x50\x2a\x4d\x18", "compressed with pzstd", "zstd -dc"),
    (b"\x04\x22\x4d\x18", "compressed with lz4", "lz4 -dc"),
    (b"PK\x03\x04", "a zip archive", "unzip -p"),
    (b"{\"result\":", "a stream of JSON", "jq -r .result.blob | base64 -d"),
];

/// A file has to be unpacked before it can be read.
#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("it is {form}; unpack it with `{command}`, into a file or into a pipe that is given as `-`")]
pub struct Packed {
    form: &'static str,
    command: &'static str,
}

impl Packed {
    /// Detects from the first bytes of a file whether and how the file is packed. Ten bytes are enough to tell.
    pub fn of(head: &[u8]) -> Option<Self> {
        FORMS.into_iter().find(|(magic, ..)| head.starts_with(magic)).map(|(_, form, command)| Self { form, command })
    }
}

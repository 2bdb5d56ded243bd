//! Prints what the operators' commands say, and reads and writes their small files.

use crate::failure::{Cause, Failure};
use crate::output::{self, Layout};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::fmt::Display;
use std::path::Path;
use std::time::{Duration, SystemTime};
use synod_etcd::encryption::Fingerprint;
use synod_kernel::Digest;

/// Bytes of a card, a signature or an approval, at most.
const FILE_BYTES_MAX: u64 = 64 << 10;
/// Characters of a new name, at most.
const NAME_MAX: usize = 32;
/// The end of the year 9999, after which no date can be printed.
const PRINTABLE_MS_MAX: u64 = 253_402_300_799_000;

/// Prints sentences, escaped and wrapped to the terminal.
pub(crate) fn say(text: impl Display) -> Result<(), Failure> {
    let text = output::escaped(text.to_string().as_bytes(), Layout::Lines);
    output::print(&output::fitted(&text, output::columns()))
}

/// Prints a sentence, and below it a [`command`].
pub(crate) fn next(sentence: impl Display, arguments: impl Display) -> Result<(), Failure> {
    say(format_args!("\n{sentence}"))?;
    output::print(&command(arguments))
}

/// A command of this program, indented, which a shell reads even if it takes several lines.
pub(crate) fn command(arguments: impl Display) -> String {
    let mut text = String::new();
    let mut line = format!("  {}", output::program());
    let arguments = arguments.to_string();
    // A quoted path may contain spaces, at which the line must not be broken.
    let is_quoted = arguments.contains(['\'', '"']);
    let mut words = arguments.split(' ');
    while let Some(word) = words.next() {
        // An option stays on the line of its value.
        let value = if word.starts_with("--") { words.next() } else { None };
        let word = value.map_or(word.to_owned(), |value| format!("{word} {value}"));
        if !is_quoted && line.chars().count() + word.chars().count() + 3 > output::columns() {
            text += &format!("{line} \\\n");
            line = "     ".to_owned();
        }
        line += &format!(" {word}");
    }
    text + &line
}

/// A name or an address from a file, made harmless for a terminal.
pub(crate) fn shown(text: &str) -> String {
    output::escaped(text.as_bytes(), Layout::Cell)
}

/// A name or an address as one word of a review. Unless it has only the characters of ordinary ones, it is quoted.
pub(crate) fn label(text: &str) -> String {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"._-:[]/".contains(&byte);
    if !text.is_empty() && text.bytes().all(is_plain) { text.to_owned() } else { quoted(text.as_bytes()) }
}

/// Any bytes as one word between backticks, so that they can neither end the quotation nor begin a line. A
/// backslash is doubled, so that no text looks like an escape.
pub(crate) fn quoted(bytes: &[u8]) -> String {
    let pieces: Vec<String> = bytes.split(|byte| *byte == b'\\').map(|it| output::escaped(it, Layout::Cell)).collect();
    let text = pieces.join("\\\\");
    let escape = |letter: char| match letter {
        ' ' | '`' => format!("\\x{:02x}", u32::from(letter)),
        _ if letter.is_whitespace() => letter.escape_unicode().to_string(),
        _ => letter.to_string(),
    };
    format!("`{}`", text.chars().map(escape).collect::<String>())
}

/// A time in milliseconds since 1970, as a date in UTC.
pub(crate) fn date(milliseconds: u64) -> String {
    let time = SystemTime::UNIX_EPOCH + Duration::from_millis(milliseconds.min(PRINTABLE_MS_MAX));
    humantime::format_rfc3339_seconds(time).to_string()
}

/// A number of bytes in the largest unit that leaves a whole number or two digits, rounded up.
pub(crate) fn size(bytes: u64) -> String {
    let units = [(30, "GiB"), (20, "MiB"), (10, "KiB")];
    let fits = |(shift, _): &(u32, &str)| bytes >> shift >= 10 || bytes > 0 && bytes.is_multiple_of(1 << shift);
    let (shift, unit) = units.into_iter().find(fits).unwrap_or((0, "B"));
    format!("{}{unit}", bytes.div_ceil(1 << shift))
}

/// Milliseconds since 1970.
pub(crate) fn now_ms() -> u64 {
    let elapsed = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
    u64::try_from(elapsed.as_millis()).unwrap_or(u64::MAX)
}

/// A digest in groups of eight digits, to be read aloud.
pub(crate) fn spelled(digest: &Digest) -> String {
    digest.as_bytes().chunks(4).map(hex::encode).collect::<Vec<_>>().join(" ")
}

/// 96 bits that stand for these public keys.
pub(crate) fn fingerprint(keys: &[[u8; 32]]) -> String {
    Fingerprint::of(keys).to_string()
}

/// Checks the name of a new operator or client. It also names files.
pub(crate) fn parse_name(name: &str) -> Result<String, String> {
    let is_letter = |letter: char| letter.is_ascii_alphanumeric() || matches!(letter, '.' | '_' | '-');
    if name.len() > NAME_MAX || !name.starts_with(char::is_alphanumeric) || !name.chars().all(is_letter) {
        return Err(format!(
            "a name has 1 to {NAME_MAX} ASCII letters, digits and `._-`, and begins with none of `._-`"
        ));
    }
    if name.starts_with("replica-") {
        return Err("names that begin with `replica-` are reserved; choose another".to_owned());
    }
    Ok(name.to_owned())
}

/// A name from a descriptor, if it can name a file.
pub(crate) fn file_stem(name: &str) -> String {
    parse_name(name).unwrap_or_else(|_| "operator".to_owned())
}

/// The failure for a file or a folder that cannot be used.
pub(crate) fn unusable(path: &Path, why: impl Display) -> Failure {
    let why = synod_folders::text::shortened(&why.to_string());
    Failure::new(Cause::Configuration, format_args!("{}: {}", path.display(), shown(&why)))
}

/// The failure for options that ask for something impossible.
pub(crate) fn misuse(why: impl Display) -> Failure {
    Failure::new(Cause::Usage, shown(&why.to_string()))
}

/// The failure for an error of the system.
pub(crate) fn refused(path: &Path, error: &std::io::Error) -> Failure {
    Failure::new(Cause::Disk, format_args!("{}: {error}", path.display()))
}

/// Reads a small TOML file in any encoding.
pub(crate) fn read_toml<T: DeserializeOwned>(path: &Path, what: &'static str) -> Result<T, Failure> {
    let text = synod_folders::read_small_text(path, what, FILE_BYTES_MAX)?;
    toml::from_str(&text).map_err(|error| {
        if let Some(obstacle) = synod_folders::text::toml_obstacle(&text, &error) {
            return unusable(path, format_args!("this is not {what}: {obstacle}"));
        }
        let why = error.message();
        unusable(path, format_args!("this is not {what} ({why}); check its name, or have it sent as an attachment"))
    })
}

/// Writes a small TOML file. It replaces an earlier file of the same kind, and no other.
pub(crate) fn write_toml<T: Serialize + DeserializeOwned>(path: &Path, head: &str, value: &T) -> Result<(), Failure> {
    let body = toml::to_string(value).expect("strings and tables are always TOML");
    let text = format!("# {head}\n{}", output::escaped_toml(&body));
    if read_toml::<T>(path, "a file").is_ok() {
        return synod_folders::durable::replace(path, 0o644, text.as_bytes()).map_err(|error| refused(path, &error));
    }
    Ok(synod_folders::write_text(path, &text)?)
}

/// Keys and signatures in TOML.
pub(crate) mod digits {
    use serde::de::Error;
    use serde::{Deserialize, Deserializer, Serializer};

    pub(crate) fn serialize<S: Serializer, const N: usize>(bytes: &[u8; N], serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&hex::encode(bytes))
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>, const N: usize>(from: D) -> Result<[u8; N], D::Error> {
        let bytes = synod_folders::parse_hex(&String::deserialize(from)?);
        bytes.ok_or_else(|| Error::custom(format_args!("expected {} lowercase hexadecimal digits", 2 * N)))
    }
}

//! Formats commands for the user to type, quoted for a POSIX shell, whatever characters the paths contain, and reads
//! what a user has typed.

use super::terminal::is_active;
use std::env;
use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

/// The name or path by which this program was called.
pub fn program() -> String {
    env::args_os().next().map_or_else(|| "synod".to_owned(), |name| shell_word(&name))
}

/// A path or another argument, quoted if necessary.
pub fn typed(argument: impl AsRef<OsStr>) -> String {
    let argument = argument.as_ref();
    // It would be taken for an option.
    if argument.as_bytes().starts_with(b"-") {
        shell_word(Path::new(".").join(argument).as_os_str())
    } else {
        shell_word(argument)
    }
}

/// The words of a line that a user has typed, with quotes as in a shell. Nothing in it is expanded. `None` if a quote
/// has no end.
pub fn words(line: &str) -> Option<Vec<String>> {
    shlex::split(line)
}

/// Quotes one word.
pub fn shell_word(word: &OsStr) -> String {
    let text = word.to_str().filter(|text| !text.chars().any(is_active));
    match text.map(shlex::try_quote) {
        Some(Ok(text)) => text.into_owned(),
        // Only this kind of quotes can escape control characters and invisible characters.
        Some(Err(_)) | None => {
            let escaped = word.as_bytes().iter().map(|byte| match byte {
                b'\'' | b'\\' => format!("\\{}", char::from(*byte)),
                b' '..=b'~' => char::from(*byte).to_string(),
                _ => format!("\\{byte:03o}"),
            });
            format!("$'{}'", escaped.collect::<String>())
        }
    }
}

#[cfg(test)]
mod tests;

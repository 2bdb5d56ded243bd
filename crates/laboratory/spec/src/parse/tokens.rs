//! Cuts a file into words and symbols.

use super::SyntaxError;
use std::collections::VecDeque;

/// The symbols, each before those that it begins with.
const SYMBOLS: [&str; 20] =
    ["<->", "->", "<=", "~=", ":=", "<", "=", "~", "&", "|", "(", ")", "[", "]", "{", "}", ",", ":", ";", "."];

struct Token {
    text: String,
    line: usize,
    /// The comment on the lines directly above, if this is the first token of its line.
    comment: Vec<String>,
}

/// What is left of a file.
pub(super) struct Tokens {
    file: String,
    rest: VecDeque<Token>,
    /// The line of the token that was taken last.
    line: usize,
}

fn is_in_word(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || letter == '_'
}

impl Tokens {
    pub(super) fn of(file: &str, text: &str) -> Result<Self, SyntaxError> {
        let mut tokens = Self { file: file.to_owned(), rest: VecDeque::new(), line: 0 };
        let mut comment = Vec::new();
        for (line, text) in (1..).zip(text.trim_start_matches('\u{feff}').lines().map(str::trim)) {
            tokens.line = line;
            if let Some(remark) = text.strip_prefix('#') {
                comment.push(remark.trim().to_owned());
                continue;
            }
            let mut comment = std::mem::take(&mut comment);
            let mut rest = text;
            while let Some(first) = rest.chars().next().filter(|first| *first != '#') {
                let symbol = SYMBOLS.iter().find(|symbol| rest.starts_with(**symbol));
                let length = symbol.map_or(rest.len() - rest.trim_start_matches(is_in_word).len(), |it| it.len());
                if length == 0 {
                    return Err(tokens.error(format!("{first:?} has no meaning here")));
                }
                let text = rest[..length].to_owned();
                tokens.rest.push_back(Token { text, line, comment: std::mem::take(&mut comment) });
                rest = rest[length..].trim_start();
            }
        }
        Ok(tokens)
    }

    /// An error at the token that was taken last.
    pub(super) fn error(&self, sentence: String) -> SyntaxError {
        SyntaxError { file: self.file.clone(), line: self.line, sentence }
    }

    /// The file and the line of the token that was taken last.
    pub(super) fn place(&self) -> String {
        format!("{}.ivy:{}", self.file, self.line)
    }

    /// The next token, which is empty at the end.
    pub(super) fn peek(&self) -> &str {
        self.rest.front().map_or("", |token| &token.text)
    }

    /// The comment above the next token.
    pub(super) fn comment(&self) -> Vec<String> {
        self.rest.front().map(|token| token.comment.clone()).unwrap_or_default()
    }

    fn take(&mut self) -> String {
        let Some(token) = self.rest.pop_front() else { return "the end of the file".to_owned() };
        self.line = token.line;
        token.text
    }

    /// Takes the next token if it is `text`.
    pub(super) fn skip(&mut self, text: &str) -> bool {
        self.peek() == text && !self.take().is_empty()
    }

    pub(super) fn expect(&mut self, text: &str) -> Result<(), SyntaxError> {
        let found = self.take();
        if found == text { Ok(()) } else { Err(self.error(format!("expected `{text}`, found {found}"))) }
    }

    pub(super) fn word(&mut self) -> Result<String, SyntaxError> {
        let found = self.take();
        if found.chars().all(is_in_word) {
            Ok(found)
        } else {
            Err(self.error(format!("expected a name, found {found}")))
        }
    }
}

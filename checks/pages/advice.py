"""Finds the commands that messages, logs, alerts and the pages suggest, and compares them with the program's help."""

import pathlib
import re
from collections.abc import Iterator, Mapping
from typing import NamedTuple

# What a placeholder of a format string becomes. It may stand for a command, a value or a part of an option's name.
ANYTHING = "\0"
PROGRAM = r"(synod|synod-server|\{program\})"
FORMS = (
    # In backticks, unless these quote the first line of a file.
    rf"(?<!the line )`{PROGRAM} ([^`]+?)\\?`",
    r"`(\{\}) ([^`]+)`",
    # On a line of its own.
    rf'(?m)(?:^|\\n|" ) *{PROGRAM} ((?:(?!\\n)[^"\n])+)',
    # As a whole string. Without an option, such a string is the label of a digest.
    rf'"{PROGRAM} ([a-z ]+ --(?:(?!\\n)[^"\n])+)',
    # As a next step, before which the program prints its own name.
    r'(format_args)!\(\s*"([a-z]+(?: [^";]*)? --(?:dir|out) [^"]*)"',
)
SOURCES = ("crates/**/*.rs", "crates/**/src/*.js", "crates/**/src/**/*.html", "deploy/monitoring/alerts.yml")


class Syntax(NamedTuple):
    """What a command takes."""

    # The options, and whether each takes a value.
    options: Mapping[str, bool]
    # How many arguments may stand without an option.
    arguments_max: float


class Suggestion(NamedTuple):
    """A command without the program's name."""

    command: str
    # Whether it is printed with the name by which the program was called, so that the user pastes it.
    is_for_pasting: bool


def suggestions(text: str) -> Iterator[Suggestion]:
    """The commands in a source file."""
    text = re.sub(r"(?m)^\s*//.*$", "", text)
    # A backslash continues a string of Rust, and two continue a line of the shell in it.
    text = re.sub(r"\\{1,2}\n\s*", "", text)
    for form in FORMS:
        for program, command in re.findall(form, text):
            yield Suggestion(command, not program.startswith("synod"))


def words_of(command: str) -> list[str]:
    """The words of a command, up to a comment, a redirection or an explanation."""
    command = re.split(r"  | [#|<>]|&", " ".join(command.split("\n")))[0]
    command = re.sub(r"\$?\{[^}]*\}+", ANYTHING, command)
    return re.findall(r"'[^']*'|\S+", command)


def mistake(suggestion: Suggestion, commands: Mapping[str, Syntax]) -> str | None:
    """Why the advice cannot be followed. It may leave out what its reader has to add, such as the name of a file."""
    words = words_of(suggestion.command)
    name = "synod"
    options = dict(commands[name].options)
    arguments = 0
    rest = iter(words)
    for word in rest:
        if word.startswith("--"):
            pattern = re.escape(word.partition("=")[0]).replace(ANYTHING, ".*")
            matching = [option for option in options if re.fullmatch(pattern, option)]
            if not matching and word not in ("--help", "--version"):
                return f"the help of `{name}` does not list {word}"
            if matching and options[matching[0]] and "=" not in word:
                next(rest, None)
        elif f"{name} {word}" in commands:
            name = f"{name} {word}"
            options.update(commands[name].options)
        elif not word.startswith(ANYTHING):
            arguments += 1
            if arguments > commands[name].arguments_max:
                return f"`{name}` does not take `{word}`"
        elif any(other.startswith(f"{name} ") for other in commands):
            return None  # The command itself is chosen when the program runs.
    if suggestion.is_for_pasting and "--dir" in options and "--dir" not in words:
        return "without --dir it uses another folder than the one that was given"
    return None


def wrong_advice(root: pathlib.Path, commands: Mapping[str, Syntax]) -> tuple[int, list[str]]:
    """How many commands the sources suggest, and what is wrong with them."""
    count = 0
    failures = []
    for path in sorted(path for pattern in SOURCES for path in root.glob(pattern)):
        if {"tests", "tests.rs", "node_modules", "target"} & set(path.relative_to(root).parts):
            continue
        for suggestion in suggestions(path.read_text(encoding="utf-8")):
            count += 1
            why = mistake(suggestion, commands)
            if why:
                failures.append(f"{path.relative_to(root)} suggests `synod {suggestion.command}`, but {why}")
    return count, failures

//! The demo's prompt in a pseudo-terminal.

use crate::support::{command, free_ports};
use rustix::fs::{Mode, OFlags, open};
use rustix::io::{FdFlags, fcntl_setfd};
use rustix::pty::{OpenptFlags, grantpt, openpt, ptsname, unlockpt};
use rustix::termios::{LocalModes, tcgetattr};
use std::fs::File;
use std::io::{Read, Write};
use std::process::{Child, Command};
use std::sync::mpsc::{self, Receiver};
use std::thread;
use std::time::Duration;
use tempfile::TempDir;

/// A demonstration at a terminal. It is killed when this is dropped.
struct Terminal {
    demo: Child,
    keyboard: File,
    screen: Receiver<Vec<u8>>,
    /// The output that no expectation has consumed yet.
    unread: String,
    original: LocalModes,
    folder: TempDir,
}

impl Terminal {
    /// Starts a demonstration of one replica, and waits for its prompt.
    fn open() -> Self {
        let keyboard = File::from(openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY).unwrap());
        fcntl_setfd(&keyboard, FdFlags::CLOEXEC).unwrap();
        grantpt(&keyboard).and_then(|()| unlockpt(&keyboard)).unwrap();
        let flags = OFlags::RDWR | OFlags::NOCTTY | OFlags::CLOEXEC;
        let device = open(ptsname(&keyboard, Vec::new()).unwrap(), flags, Mode::empty()).unwrap();
        let original = tcgetattr(&keyboard).unwrap().local_modes;
        let (folder, port) = (tempfile::tempdir().unwrap(), free_ports(1).to_string());
        let demo = command(&["demo", "--ops", "1", "--replicas", "1", "--prompt", "--gateway-port", &port])
            .env("TMPDIR", folder.path())
            .env("TERM", "xterm")
            .stdin(device.try_clone().unwrap())
            .stdout(device.try_clone().unwrap())
            .stderr(device)
            .spawn()
            .unwrap();
        let (mut output, (sender, screen)) = (keyboard.try_clone().unwrap(), mpsc::channel());
        thread::spawn(move || {
            let mut bytes = [0; 4096];
            while let Ok(count @ 1..) = output.read(&mut bytes) {
                let _ = sender.send(bytes[..count].to_vec());
            }
        });
        let mut terminal = Self { demo, keyboard, screen, unread: String::new(), original, folder };
        terminal.expect("synod> ");
        terminal
    }

    fn press(&mut self, keys: &str) {
        self.keyboard.write_all(keys.as_bytes()).unwrap();
    }

    #[track_caller]
    fn expect(&mut self, text: &str) {
        while !self.unread.contains(text) {
            let more = self.screen.recv_timeout(Duration::from_secs(60));
            let Ok(more) = more else { panic!("no {text:?} in {:?}", self.unread) };
            self.unread += &String::from_utf8_lossy(&more);
        }
        self.unread = self.unread.split_once(text).unwrap().1.to_owned();
    }

    /// Writes to the demonstration's standard error, as its log does.
    #[cfg(target_os = "linux")]
    fn log(&self, line: &str) {
        let mut errors = File::options().write(true).open(format!("/proc/{}/fd/2", self.demo.id())).unwrap();
        writeln!(errors, "{line}").unwrap();
    }

    #[track_caller]
    fn expect_orderly_end(mut self) {
        assert!(self.demo.wait().unwrap().success());
        assert_eq!(tcgetattr(&self.keyboard).unwrap().local_modes, self.original, "the terminal is restored");
        assert_eq!(self.folder.path().read_dir().unwrap().count(), 0, "the temporary folder is removed");
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        let _ = self.demo.kill();
        let _ = self.demo.wait();
    }
}

#[test]
fn pasted_lines_are_all_executed_and_can_be_recalled_and_edited() {
    let mut terminal = Terminal::open();
    terminal.press("put a first\rput b second\rget a\r");
    terminal.expect("\nfirst\r\n");
    terminal.expect("synod> ");
    // Up, Backspace.
    terminal.press("\x1b[A\x7fb\r");
    terminal.expect("\nsecond\r\n");
    terminal.expect("synod> ");
    // Ctrl-D.
    terminal.press("\x04");
    terminal.expect_orderly_end();
}

#[test]
#[cfg(target_os = "linux")]
fn a_line_of_the_log_appears_above_the_line_that_is_being_typed() {
    let mut terminal = Terminal::open();
    terminal.press("put hel");
    terminal.expect("hel");
    terminal.log("something happened");
    terminal.expect("something happened\r\n");
    terminal.expect("synod> put hel");
    // Ctrl-C.
    terminal.press("\x03");
    terminal.expect_orderly_end();
}

#[test]
fn a_signal_in_the_middle_of_a_line_ends_the_demonstration_and_restores_the_terminal() {
    for signal in ["-TERM", "-INT"] {
        let mut terminal = Terminal::open();
        terminal.press("put hel");
        terminal.expect("hel");
        assert_ne!(tcgetattr(&terminal.keyboard).unwrap().local_modes, terminal.original);
        assert!(Command::new("kill").args([signal, &terminal.demo.id().to_string()]).status().unwrap().success());
        terminal.expect_orderly_end();
    }
}

//! The search with which the report of a failure in real time ends.

use std::io::{self, Write};

use peerscope_run::rust::cargo;
use peerscope_run::session::Session;
use peerscope_run::shell;

/// Writes the command that searches the tests of `session` with the same detectors, if a search can run them.
pub(super) fn write_search(out: &mut dyn Write, session: &Session) -> io::Result<()> {
    if !session.is_go() && !cargo::command::is_test(&session.command) {
        return Ok(());
    }
    writeln!(out, "next:   {}", shell::command("search", &session.options.repeated, &session.command))
}

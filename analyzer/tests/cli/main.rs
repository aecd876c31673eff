//! The program from the outside: what it prints, where, and with which exit status.

mod arguments;
mod check;
mod common;
mod convert;
mod diff;
mod docs;
mod files;
mod formats;
mod html;
mod imports;
mod invariants;
mod machines;
mod output;
mod perfetto;
mod reading;
mod reference;
mod settings;
mod state;
mod stored;
mod tables;
#[cfg(unix)]
mod view;

//! End-to-end tests of the `peerscope` binary. They check what it prints, on which stream, and its exit status.

mod arguments;
mod check;
mod common;
mod convert;
mod damage;
mod diff;
mod docs;
mod downtime;
mod fifteen_lines;
mod files;
mod follow;
mod formats;
mod html;
mod imports;
mod invariants;
mod logs;
mod machines;
mod output;
mod own_events;
mod perfetto;
mod reading;
mod reference;
mod settings;
mod state;
mod stored;
mod tables;
mod twin;
#[cfg(unix)]
mod view;

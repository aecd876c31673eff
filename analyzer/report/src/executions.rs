//! Which lines a simulated run has executed, and with which values. `docs/design/values.md` describes the design.

pub mod files;

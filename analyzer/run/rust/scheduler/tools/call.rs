//! Reads a call of `rustc`, as Cargo has made it.

use std::env;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Command;

pub(crate) struct Call(pub(crate) Vec<OsString>);

impl Call {
    pub(crate) fn texts(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(|word| word.to_str().unwrap_or_default())
    }

    pub(crate) fn has(&self, wanted: &str) -> bool {
        self.texts().any(|word| word == wanted)
    }

    pub(crate) fn values<'c>(&'c self, option: &'c str) -> impl Iterator<Item = &'c str> {
        self.texts().zip(self.texts().skip(1)).filter(move |(name, _)| *name == option).map(|(_, value)| value)
    }

    /// The position of the crate's root file.
    pub(crate) fn root(&self) -> Option<usize> {
        self.texts().position(|word| word.ends_with(".rs"))
    }

    /// Cargo gives a relative path for the members of the workspace.
    pub(crate) fn is_of_member(&self) -> bool {
        self.root().is_some_and(|root| Path::new(&self.0[root]).is_relative())
    }

    /// The directory of the outputs, and their name without an extension. A build script that tests the compiler has none.
    pub(crate) fn output(&self) -> Option<(PathBuf, String)> {
        let suffix = self.texts().find_map(|word| word.strip_prefix("extra-filename="))?;
        Some((self.values("--out-dir").next()?.into(), variable("CARGO_CRATE_NAME") + suffix))
    }

    pub(crate) fn command(&self) -> Command {
        let own_wrapper = env::var_os("PEERSCOPE_RUSTC_WRAPPER").filter(|it| !it.is_empty());
        let mut words = own_wrapper.iter().chain(&self.0);
        let mut command = Command::new(words.next().cloned().unwrap_or_default());
        command.args(words);
        command
    }
}

pub(crate) fn variable(name: &str) -> String {
    env::var(name).unwrap_or_default()
}

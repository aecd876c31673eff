//! Links test binaries once for many runs. Go does not cache them, but `go test -o DIR/` reuses those in `DIR`.

use std::ffi::OsString;
use std::process::{Command, Stdio};

use super::direct::{self, Direct};
use super::packages::Packages;
use super::{Overlay, flags, program_name};
use crate::runner::captured::OUTPUT;
use crate::runner::{cache, private};

/// A directory of test binaries, which is removed on drop.
pub(crate) struct Prebuilt {
    directory: cache::Temporary,
    flags_at: usize,
}

impl Prebuilt {
    /// Returns the command that builds the tests of `command` without running them, if it is a plain `go test`.
    /// With `is_direct`, it also prepares [`Prebuilt::direct`].
    pub(crate) fn plan(overlay: &Overlay, command: &[OsString], is_direct: bool) -> Option<(Prebuilt, Command)> {
        let (_, arguments) = command.split_first().filter(|_| program_name(command) == "go")?;
        let flags_at = flags::start_of_test_flags(arguments)?;
        if flags::parse(arguments).iter().any(|(name, _)| matches!(*name, "c" | "o" | "exec")) {
            return None;
        }
        let prebuilt = Prebuilt { directory: cache::Temporary::new("binaries").ok()?, flags_at };
        let mut arguments = arguments.to_vec();
        // Unlike `-c`, this accepts flags that the tests define.
        arguments.insert(flags_at, if is_direct { direct::SAVE_CALL } else { "-exec=true" }.into());
        prebuilt.apply(&mut arguments);
        let mut build = Command::new(overlay.program(command));
        build.args(arguments).envs(&overlay.variables).env(direct::CALLS, prebuilt.directory.path());
        build.stdout(private::create(&prebuilt.directory.path().join(OUTPUT)).map_or(Stdio::null(), Stdio::from));
        Some((prebuilt, build))
    }

    /// How to run the tests without Go, once they are built; empty if that is not possible.
    pub(crate) fn direct(&self, packages: &Packages) -> Vec<Direct> {
        Direct::read(self.directory.path(), packages).unwrap_or_default()
    }

    /// Makes `go` with these arguments use the binaries.
    pub(crate) fn apply(&self, arguments: &mut Vec<OsString>) {
        arguments.splice(self.flags_at..self.flags_at, ["-o".into(), self.directory.path().join("").into()]);
    }
}

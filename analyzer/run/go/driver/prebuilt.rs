//! Links test binaries once for many runs. Go does not cache them, but `go test -o DIR/` reuses those in `DIR`.

use std::ffi::OsString;
use std::process::Command;

use peerscope_import::go::test_output::Line as GoLine;

use super::direct::{self, Direct};
use super::packages::Packages;
use super::{Overlay, flags, program_name};
use crate::captured::{self, OUTPUT};
use crate::transcript::compiler;
use crate::{cache, private};

/// A directory of test binaries, which is removed on drop.
pub(crate) struct Prebuilt {
    directory: cache::Temporary,
    flags_at: usize,
    is_direct: bool,
}

impl Prebuilt {
    /// Returns the command that builds the tests of `command` without running them, if it is a plain `go test`.
    /// With `is_direct`, it also prepares [`Prebuilt::direct`].
    pub(crate) fn plan(
        overlay: Option<&Overlay>,
        command: &[OsString],
        is_direct: bool,
    ) -> Option<(Prebuilt, Command)> {
        let (_, arguments) = command.split_first().filter(|_| program_name(command) == "go")?;
        let flags_at = flags::start_of_test_flags(arguments)?;
        if flags::parse(arguments).iter().any(|(name, _)| matches!(*name, "c" | "o" | "exec")) {
            return None;
        }
        let prebuilt = Prebuilt { directory: cache::Temporary::new("binaries").ok()?, flags_at, is_direct };
        let mut arguments = arguments.to_vec();
        // Unlike `-c`, this accepts flags that the tests define.
        arguments.insert(flags_at, if is_direct { direct::SAVE_CALL } else { "-exec=true" }.into());
        prebuilt.apply(&mut arguments);
        let mut build = Command::new(overlay.map_or(&*command[0], |overlay| overlay.program(command)));
        build
            .args(arguments)
            .envs(overlay.iter().flat_map(|overlay| &overlay.variables))
            .env(direct::CALLS, prebuilt.directory.path());
        let output = private::create(&prebuilt.directory.path().join(OUTPUT)).ok()?;
        build.stdout(output.try_clone().ok()?).stderr(output);
        Some((prebuilt, build))
    }

    /// Returns how many packages Go has dealt with so far.
    pub(crate) fn progress(&self) -> usize {
        let is_result = |text: &str| matches!(GoLine::parse(text), GoLine::Package(_) | GoLine::NoTestFiles);
        captured::lines(self.directory.path()).filter(|line| is_result(&line.text)).count()
    }

    /// Returns the packages that did not compile, each with the first error of the compiler about it.
    pub(crate) fn broken(&self) -> Vec<(String, String)> {
        let lines = Vec::from_iter(captured::lines(self.directory.path()).map(|line| line.text));
        let packages = lines.iter().filter_map(|line| match GoLine::parse(line) {
            GoLine::Package(result) if result.has_failed => result.path(),
            _ => None,
        });
        let describe = |package: &str| {
            // If it has no heading, one of its imports is broken.
            let heading = lines.iter().position(|line| line.split(' ').take(2).eq(["#", package])).unwrap_or(0);
            let error = lines[heading..].iter().find(|line| compiler::is_go_error(line));
            (package.to_owned(), error.map_or("", |line| compiler::without_overlay(line)).to_owned())
        };
        packages.map(describe).collect()
    }

    /// How to run the tests without Go, once they are built; empty if that is not possible.
    pub(crate) fn direct(&self, packages: &Packages) -> Vec<Direct> {
        Direct::read(self.directory.path(), packages).unwrap_or_default()
    }

    /// Makes `go` with these arguments use the binaries.
    pub(crate) fn apply(&self, arguments: &mut Vec<OsString>) {
        if !self.is_direct {
            arguments.splice(self.flags_at..self.flags_at, ["-o".into(), self.directory.path().join("").into()]);
        }
    }
}

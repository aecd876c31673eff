//! One call of `go` or `cargo` by a wrapper, and how to take its place.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::{env, fs};

use peerscope_report::project_files::is_build;

use crate::os::listing;
use crate::rust::cargo;
use crate::{Error, cache, go, os, place};

type Variables = BTreeMap<OsString, OsString>;

#[derive(PartialEq)]
pub struct Call {
    pub command: Vec<OsString>,
    /// Where to run it, if not in our working directory.
    pub(super) directory: Option<PathBuf>,
    variables: Variables,
    /// The file of `-coverprofile`, which the wrapper may read next.
    profile: Option<PathBuf>,
}

impl Call {
    /// Reads what a stand-in has written. `here` is our working directory.
    pub(super) fn parse(bytes: &[u8], here: &Path) -> Option<Call> {
        // Where a stand-in cannot print a null byte, it prints these two.
        let text = String::from_utf8_lossy(bytes).replace("\x1e\x1f", "\0");
        let mut words = text.split_terminator('\0');
        // The `pwd -P` of a shell follows links, but may keep the case that a script has used.
        let mut directory = os::directory::real(words.next()?.into());
        let count = words.next()?.parse().ok()?;
        let mut command = Vec::from_iter(words.by_ref().take(count).map(OsString::from));
        let entries = words.filter_map(|entry| entry.split_once('=')).filter(|(name, _)| !name.is_empty());
        let mut variables = Variables::from_iter(entries.map(|(name, value)| (name.into(), value.into())));
        // We do not have the file descriptors of make's job server.
        variables.retain(|name, _| name != "MAKEFLAGS" && name != "MFLAGS");
        // It would make the second round of a loop look like a new call.
        variables.remove(&OsString::from("OLDPWD"));
        let flags = BTreeMap::from_iter(go::flags::parse(command.get(1..)?));
        let profile = flags.get("coverprofile").map(|file| directory.join(file));
        // With `-C`, the lines of a report stay relative to the user's directory.
        if command[0] == "go"
            && !flags.contains_key("C")
            && directory != here
            && let Ok(inner) = directory.strip_prefix(here)
        {
            command.splice(1..1, ["-C".into(), inner.into()]);
            directory = here.to_owned();
        }
        variables.insert("PWD".into(), directory.clone().into());
        Some(Call { command, directory: (directory != here).then_some(directory), variables, profile })
    }

    pub(super) fn runs_tests(&self) -> bool {
        let command = &self.command;
        if go::is_test(command) {
            let flags = go::flags::parse(&command[1..]);
            return !flags.iter().any(|(name, _)| matches!(*name, "c" | "list" | "n" | "h" | "bench" | "fuzz"));
        }
        let has_any = |flags: &[&str]| flags.iter().any(|flag| cargo::command::has_flag(command, flag));
        cargo::command::is_test(command)
            && !has_any(&["--no-run", "--doc", "--help"])
            && (!cargo::command::is_nextest(command) || has_any(&["run", "r"]))
    }

    /// Returns a key that changes with the project's code, manifests and `testdata`. Other files may be the wrapper's logs.
    pub fn sources(&self) -> String {
        let directory = self.directory.clone().or_else(|| env::current_dir().ok()).unwrap_or_default();
        let is_project = |folder: &&Path| ["go.mod", "Cargo.toml"].iter().any(|name| folder.join(name).exists());
        let root = directory.ancestors().filter(is_project).last().unwrap_or(&directory);
        // With a key that equals no other, the call is searched again, and that search reports the error.
        key_of_sources(root).unwrap_or_else(|_| place::mark())
    }

    /// Does `work` in the directory and the environment of the call. No other thread may be running.
    pub fn enter<R>(&self, work: impl FnOnce() -> R) -> Result<R, Error> {
        let here = env::current_dir().map_err(Error::at(Path::new(".")))?;
        let directory = self.directory.as_ref().unwrap_or(&here);
        let own = replace_environment(&self.variables);
        let result = os::directory::enter(directory).map(|()| work());
        replace_environment(&own);
        let result = result.map_err(Error::at(directory))?;
        self.write_profile();
        os::directory::enter(&here).map_err(Error::at(&here))?;
        Ok(result)
    }

    /// Writes an empty coverage profile, if the call asks for one that does not exist.
    pub fn write_profile(&self) {
        if let Some(Ok(mut file)) = self.profile.as_ref().map(fs::File::create_new) {
            let _ = file.write_all(b"mode: set\n");
        }
    }
}

fn key_of_sources(root: &Path) -> io::Result<String> {
    let mut files = listing::sources(root, |entry| !listing::is_hidden(entry.path()) && !is_build(entry.path()))?;
    files.retain(|file| {
        let is_source = matches!(file.extension().and_then(|it| it.to_str()), Some("go" | "mod" | "rs" | "toml"));
        is_source || file.strip_prefix(root).is_ok_and(|below| below.iter().any(|name| name == "testdata"))
    });
    Ok(cache::key(Vec::from_iter(files.iter().map(|file| (file, cache::key(fs::read(file).ok()))))))
}

/// Returns the previous environment.
fn replace_environment(new: &Variables) -> Variables {
    let old = Variables::from_iter(env::vars_os());
    // SAFETY: the threads of a command are scoped to its phases, so none is running now.
    unsafe {
        old.keys().filter(|name| !new.contains_key(*name)).for_each(|name| env::remove_var(name));
        new.iter().for_each(|(name, value)| env::set_var(name, value));
    }
    old
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    fn parse(text: &str) -> Option<Call> {
        Call::parse(text.replace(' ', "\0").as_bytes(), Path::new("/lab"))
    }

    #[test]
    fn a_go_call_stays_in_our_directory() {
        let call = parse("/lab/raft 3 go test -v A=b=c").unwrap();
        assert_eq!(call.command, ["go", "-C", "raft", "test", "-v"]);
        assert!(call.runs_tests() && call.directory.is_none() && call.variables[&OsString::from("A")] == "b=c");
        for other in
            ["/lab 3 go test -c", "/lab 3 go build test", "/lab 3 cargo test --no-run", "/lab 3 cargo nextest list"]
        {
            assert!(!parse(other).unwrap().runs_tests(), "{other}");
        }
    }

    proptest::proptest! {
        #![proptest_config(peerscope_test_support::seeded())]
        #[test]
        fn a_damaged_call_has_a_program_or_is_refused(text in "(/lab|/a|0|2|9|go|test|-C|=| ){0,12}") {
            assert!(parse(&text).is_none_or(|call| call.runs_tests() || !call.command.is_empty()));
        }
    }
}

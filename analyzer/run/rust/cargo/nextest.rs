//! Keeps nextest away from the user's JUnit file. In a simulation, nextest only names the tests, so it would report that all
//! have passed.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};

use serde::Deserialize;
use toml::Spanned;

use super::command;
use crate::{Error, cache};

const OPTION: &str = "--config-file";

/// The parts of `nextest.toml` that name such files.
#[derive(Deserialize)]
struct Configuration {
    profile: BTreeMap<String, Profile>,
}

#[derive(Deserialize)]
struct Profile {
    junit: Option<Junit>,
}

#[derive(Deserialize)]
struct Junit {
    path: Option<Spanned<String>>,
}

/// A nextest command with a copy of its configuration, which puts the JUnit file into our cache.
pub(super) struct Redirected {
    pub(super) command: Vec<OsString>,
    _directory: cache::Temporary,
}

/// Returns `None` if `command` writes no JUnit file. `root` is that of the workspace.
pub(super) fn redirect_junit(command: &[OsString], root: &Path) -> Result<Option<Redirected>, Error> {
    if !command::is_nextest(command) {
        return Ok(None);
    }
    let (mut command, mut files) = command::without_option(command, OPTION);
    let original = files.pop().map_or(root.join(".config/nextest.toml"), PathBuf::from);
    // Nextest reports a configuration that it cannot read.
    let Ok(text) = fs::read_to_string(original) else { return Ok(None) };
    let directory = cache::Temporary::new("nextest")?;
    let Some(text) = with_junit_path(text, &directory.path().join("junit.xml")) else { return Ok(None) };
    let copy = directory.path().join("nextest.toml");
    fs::write(&copy, text).map_err(Error::at(&copy))?;
    let end_of_options = command.iter().position(|word| word == "--").unwrap_or(command.len());
    command.splice(end_of_options..end_of_options, [OPTION.into(), copy.into()]);
    Ok(Some(Redirected { command, _directory: directory }))
}

/// Replaces the path in each profile that has one. Returns `None` if none does.
fn with_junit_path(mut configuration: String, path: &Path) -> Option<String> {
    let profiles = toml::from_str::<Configuration>(&configuration).ok()?.profile;
    let mut places = Vec::from_iter(profiles.into_values().filter_map(|profile| Some(profile.junit?.path?.span())));
    if places.is_empty() {
        return None;
    }
    // A string of JSON is one of TOML too.
    let quoted = serde_json::Value::from(path.to_string_lossy()).to_string();
    places.sort_by_key(|place| Reverse(place.start));
    for place in places {
        configuration.replace_range(place, &quoted);
    }
    Some(configuration)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_profile_gets_the_new_path() {
        let edited = |text: &str| with_junit_path(text.into(), Path::new("/new.xml"));
        let two = "[profile.z.junit]\npath = 'a.xml'\n[profile.ci]\nretries = 2\njunit = { path = \"../b.xml\" }";
        let expected =
            "[profile.z.junit]\npath = \"/new.xml\"\n[profile.ci]\nretries = 2\njunit = { path = \"/new.xml\" }";
        assert_eq!(edited(two).as_deref(), Some(expected));
        assert_eq!(edited("profile.ci.retries = 2"), None);
    }
}

//! Finds the JUnit file of a nextest command. In a simulation, nextest only names the tests, so it would report that all
//! have passed.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::{env, fs};

use serde::Deserialize;

use super::command;

/// The parts of `nextest.toml` that decide the path.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Configuration {
    store: Store,
    profile: BTreeMap<String, Profile>,
}

#[derive(Default, Deserialize)]
struct Store {
    dir: Option<PathBuf>,
}

#[derive(Deserialize)]
struct Profile {
    inherits: Option<String>,
    junit: Option<Junit>,
}

#[derive(Deserialize)]
struct Junit {
    path: Option<PathBuf>,
}

/// Where nextest writes that file, if it does.
pub(super) fn junit_file(command: &[OsString], root: &Path) -> Option<PathBuf> {
    let option = |name| command::without_option(command, name).1.pop();
    let file = option("--config-file").map_or(root.join(".config/nextest.toml"), PathBuf::from);
    let profile = option("--profile").or(option("-P")).or(env::var_os("NEXTEST_PROFILE"));
    let profile = profile.as_ref().map_or(Some("default"), |name| name.to_str())?;
    Some(root.join(junit_path(&fs::read_to_string(file).ok()?, profile)?))
}

fn junit_path(configuration: &str, profile: &str) -> Option<PathBuf> {
    const MAX_ANCESTORS: usize = 16;
    let Configuration { store, profile: profiles } = toml::from_str(configuration).ok()?;
    let ancestors = std::iter::successors(Some(profile), |name| profiles.get(*name)?.inherits.as_deref());
    let mut names = ancestors.take(MAX_ANCESTORS).chain(["default"]);
    let path = names.find_map(|name| profiles.get(name)?.junit.as_ref()?.path.as_ref())?;
    Some(store.dir.unwrap_or("target/nextest".into()).join(profile).join(path))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_profile_inherits_the_path() {
        let configuration = "store.dir = 'out'\n[profile.ci.junit]\npath = 'a.xml'\n[profile.slow]\ninherits = 'ci'";
        assert_eq!(junit_path(configuration, "slow"), Some("out/slow/a.xml".into()));
        assert_eq!(junit_path(configuration, "default"), None);
        assert_eq!(junit_path("profile.default.junit.path = 'a.xml'", "ci"), Some("target/nextest/ci/a.xml".into()));
    }
}

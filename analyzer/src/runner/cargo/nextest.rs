//! Finds the JUnit file of a nextest command. In a simulation, nextest only names the tests, so it would report that all
//! have passed.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::{env, fs};

use toml::de::{DeTable, DeValue};

use super::command;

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
    let table = DeValue::Table(DeTable::parse(configuration).ok()?.into_inner());
    let text = |keys: &[&str]| keys.iter().try_fold(&table, |value, key| Some(value.get(*key)?.get_ref()))?.as_str();
    let ancestors = std::iter::successors(Some(profile), |name| text(&["profile", name, "inherits"]));
    let path =
        ancestors.take(MAX_ANCESTORS).chain(["default"]).find_map(|name| text(&["profile", name, "junit", "path"]))?;
    Some(Path::new(text(&["store", "dir"]).unwrap_or("target/nextest")).join(profile).join(path))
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

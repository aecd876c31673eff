//! The directory of simulated builds, beside the user's own. It is emptied when something changes that Cargo ignores.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{fs, io};

use super::toolchain::TARGET;

/// The flags of our wrapper with which a directory was built, and the manifest of each package in it. Several projects
/// can share the directory.
type Stamp = (String, BTreeMap<String, String>);

/// Returns the directory in `target` for a workspace with these `members`, each with its manifest.
pub(super) fn prepare<'m>(
    target: &Path,
    flags: String,
    members: impl Iterator<Item = (&'m str, &'m Path)>,
) -> io::Result<PathBuf> {
    let directory = std::path::absolute(target.join("peerscope-simulate"))?;
    let path = directory.join("flags");
    let old_text = fs::read(&path).unwrap_or_default();
    let (old_flags, mut manifests): Stamp = serde_json::from_slice(&old_text).unwrap_or_default();
    let own = BTreeMap::from_iter(members.map(|(name, manifest)| (name.into(), manifest.display().to_string())));
    // The debug information of a moved project names files outside it, so a run would have no lines to inject at.
    let has_moved = own.iter().any(|(name, manifest)| manifests.get(name).is_some_and(|old| old != manifest));
    if old_flags != flags || has_moved {
        let _ = fs::remove_dir_all(directory.join(TARGET));
        manifests.clear();
    }
    manifests.extend(own);
    let text = serde_json::to_vec(&(flags, manifests))?;
    if text != old_text {
        fs::create_dir_all(&directory)?;
        // Another command must not read half of it, and empty the directory during our build.
        let temporary = path.with_extension(std::process::id().to_string());
        fs::write(&temporary, text)?;
        fs::rename(temporary, path)?;
    }
    Ok(directory)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn builds_are_kept_until_the_flags_change_or_a_package_moves() {
        let target = tempfile::tempdir().unwrap();
        let is_kept = |(flags, name, manifest): (&str, &str, &str)| {
            let directory = prepare(target.path(), flags.into(), [(name, Path::new(manifest))].into_iter()).unwrap();
            fs::create_dir(directory.join(TARGET)).is_err()
        };
        let builds = [("1", "a", "/a"), ("1", "b", "/b"), ("1", "a", "/a"), ("1", "a", "/new"), ("2", "a", "/new")];
        assert_eq!(builds.map(is_kept), [false, true, true, false, false]);
    }
}

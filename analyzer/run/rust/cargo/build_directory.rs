//! The directory of simulated builds, beside the user's own. A build is discarded if something changes that Cargo ignores.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{fs, io};

use super::toolchain::TARGET;
use crate::cache;

/// The flags of our wrapper with which a directory was built, and the manifest of each package in it. Several projects
/// can share the directory.
type Stamp = (String, BTreeMap<String, String>);

/// The directory of the builds for `peerscope print` and `peerscope lines`, in that of a profile.
pub(super) const PROBES: &str = "asks";

pub(super) fn inside(target: &Path) -> io::Result<PathBuf> {
    std::path::absolute(target.join("peerscope-simulate"))
}

/// Returns the directory in `target` for a workspace with these `members`, each with its manifest. Builds that differ in
/// ways that Cargo does not see each have a directory of their own: that of a lab, and those with `host_flags`.
pub(super) fn prepare<'m>(
    target: &Path,
    is_lab: bool,
    host_flags: &str,
    flags: String,
    members: impl Iterator<Item = (&'m str, &'m Path)>,
) -> io::Result<PathBuf> {
    let mut directory = inside(target)?;
    if is_lab {
        directory.push("lab-build");
    }
    if !host_flags.is_empty() {
        directory.push(format!("rustflags-{}", cache::key(host_flags)));
    }
    let path = directory.join("flags");
    let old_text = fs::read(&path).unwrap_or_default();
    let (old_flags, mut manifests): Stamp = serde_json::from_slice(&old_text).unwrap_or_default();
    let own = BTreeMap::from_iter(members.map(|(name, manifest)| (name.to_owned(), manifest.display().to_string())));
    // The debug information of a moved project names files outside it, so a run would have no lines to inject at.
    let has_moved = |name: &str| own.get(name).zip(manifests.get(name)).is_some_and(|(new, old)| new != old);
    let is_any_moved = own.keys().any(|name| has_moved(name));
    if old_flags != flags || is_any_moved && forget_packages(&directory.join(TARGET), has_moved).is_err() {
        let _ = fs::remove_dir_all(directory.join(TARGET));
        manifests.clear();
    } else if is_any_moved {
        // Their build scripts and procedural macros are outside the directory of the target.
        let _ = forget_packages(&directory, has_moved);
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

/// Gives the `target` directory of a new copy of a project the builds in the `original` one. [`prepare`] then keeps only
/// those of dependencies, because the project's own packages have moved.
pub(super) fn start_from(original: &Path, target: &Path) -> io::Result<()> {
    let (from, to) = (inside(original)?, inside(target)?);
    if to.exists() || !from.exists() {
        return Ok(());
    }
    let partial = to.with_extension("partial");
    let _ = fs::remove_dir_all(&partial);
    // Another build may be changing the original. The copy then compiles everything itself.
    duplicate(&from, &partial).and_then(|()| fs::rename(&partial, to)).or_else(|_| fs::remove_dir_all(partial))
}

/// Cargo compares the times of files, so they are kept.
fn duplicate(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let (source, copy, metadata) = (entry.path(), to.join(entry.file_name()), entry.metadata()?);
        let is_test = from.ends_with("deps") && source.extension().is_none();
        // The compiler replaces these files, and never writes into them.
        let is_library = source.extension().is_some_and(|it| it == "rlib" || it == "rmeta" || it == "so");
        if is_test || ["incremental", "copies", PROBES].iter().any(|name| source.ends_with(name)) {
            continue;
        } else if metadata.is_dir() {
            duplicate(&source, &copy)?;
        } else if !is_library || fs::hard_link(&source, &copy).is_err() {
            fs::copy(&source, &copy)?;
            fs::File::open(copy)?.set_modified(metadata.modified()?)?;
        }
    }
    Ok(())
}

/// Makes Cargo build some packages again, in every profile. Another project may be using the other builds right now.
fn forget_packages(builds: &Path, is_wanted: impl Fn(&str) -> bool) -> io::Result<()> {
    let mut has_known_layout = false;
    for units in fs::read_dir(builds)?.flatten().flat_map(|profile| fs::read_dir(profile.path().join(".fingerprint"))) {
        has_known_layout = true;
        for unit in units {
            let unit = unit?;
            if unit.file_name().to_string_lossy().rsplit_once('-').is_some_and(|(package, _)| is_wanted(package)) {
                fs::remove_dir_all(unit.path())?;
            }
        }
    }
    if has_known_layout { Ok(()) } else { Err(io::ErrorKind::NotFound.into()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[cfg(unix)]
    #[test]
    fn a_copy_starts_with_the_builds_of_dependencies_only() {
        let [original, copy] = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let files = |target: &Path, manifest: &str| {
            let directory = prepare(target, false, "", "1".into(), [("own", Path::new(manifest))].into_iter()).unwrap();
            ["own", "other"]
                .map(|package| directory.join(TARGET).join(format!("debug/.fingerprint/{package}-12ab/lib")))
        };
        for file in files(original.path(), "/a") {
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::File::create(file).unwrap().set_modified(std::time::UNIX_EPOCH).unwrap();
        }
        start_from(original.path(), copy.path()).unwrap();
        let times = files(copy.path(), "/copy/a").map(|file| file.metadata().and_then(|it| it.modified()).ok());
        assert_eq!(times, [None, Some(std::time::UNIX_EPOCH)]);
        assert!(files(original.path(), "/a")[0].exists());
    }

    #[test]
    fn a_build_is_kept_until_the_flags_change_or_its_package_moves() {
        let target = tempfile::tempdir().unwrap();
        let kept = |(flags, name, manifest): (&str, &str, &str)| {
            let directory =
                prepare(target.path(), false, "", flags.into(), [(name, Path::new(manifest))].into_iter()).unwrap();
            ["a", "a-b"].map(|package| {
                let unit = directory.join(TARGET).join(format!("debug/.fingerprint/{package}-12ab"));
                let is_kept = unit.exists();
                fs::create_dir_all(unit).unwrap();
                is_kept
            })
        };
        let builds = [("1", "a", "/a"), ("1", "a-b", "/b"), ("1", "a", "/a"), ("1", "a", "/new"), ("2", "a", "/new")];
        assert_eq!(builds.map(kept), [[false; 2], [true; 2], [true; 2], [false, true], [false; 2]]);
        prepare(target.path(), true, "", "3".into(), std::iter::empty()).unwrap();
        assert_eq!(kept(("2", "a", "/new")), [true; 2], "a lab leaves the builds of other projects alone");
    }
}

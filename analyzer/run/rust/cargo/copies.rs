//! Writes edited copies of a workspace's packages, which the wrapper of `rustc` compiles in place of the originals.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use peerscope_report::settings::Settings;
use walkdir::DirEntry;

use super::gaps::Gap;
use super::toolchain::{OLDEST_FOR_LABS, Toolchain};
use super::workspace::{Package, Workspace};
use crate::os::listing;
use crate::rust::lab::rewrite::{self, Course, Rewritten, Sources};
use crate::{Error, Observer, cache, os};

/// A larger file is data, and not a part of the source.
const MAX_FILE_BYTES: u64 = 1 << 20;

#[derive(Default)]
pub(super) struct Copies {
    directory: PathBuf,
    /// That of the workspace.
    root: PathBuf,
    /// `scheduler/tools/copy.rs` describes them.
    pub(super) variables: Vec<(String, OsString)>,
    /// What is not recorded, by the directory of each edited package. The build may add more.
    pub(super) gaps: BTreeMap<PathBuf, Vec<Gap>>,
    pub(super) course: Option<Course>,
}

fn depends_on(package: &Package, name: &str) -> bool {
    package.dependencies.iter().any(|dependency| dependency.name == name)
}

/// Finds the solution of a lab, unless that uses one of the adapters.
fn find_solution(workspace: &Workspace) -> Result<Option<(&Package, Sources, Course)>, Error> {
    let has_network = network(workspace).is_some_and(|network| !depends_on(network, "peerscope"));
    for package in &workspace.packages {
        let course = match depends_on(package, "madsim") {
            true => Course::MadRaft,
            false if has_network && depends_on(package, "labrpc") => Course::TalentPlan,
            false => continue,
        };
        let sources = read(workspace, package)?;
        if rewrite::is_plain_solution(&sources) {
            return Ok(Some((package, sources, course)));
        }
    }
    Ok(None)
}

fn network(workspace: &Workspace) -> Option<&Package> {
    workspace.packages.iter().find(|package| package.name == "labrpc")
}

/// The lines of `--print-mapping`.
pub fn mapping(command: &[OsString], settings: &Settings) -> Result<Vec<String>, Error> {
    let workspace = Workspace::of(command).map_err(Error::at(command[0].as_ref()))?.map_err(Error::Other)?;
    let Some((_, sources, course)) = find_solution(&workspace)? else {
        let why = "found no solution of talent-plan or MadRaft that is without an adapter";
        return Err(Error::Other(format!("{why}; declare the state of any other Raft with `peerscope::raft_state!`")));
    };
    let rewritten = rewrite::solution(&sources, course, settings.rust_mapping(), Path::new(""));
    let gaps = rewritten.scenario_gap.iter().chain(&rewritten.gaps).map(|gap| format!("# {gap}"));
    Ok(rewritten.mapping.into_iter().chain(gaps).collect())
}

impl Copies {
    /// `builds` is the directory of simulated builds.
    pub(super) fn prepare(
        workspace: &Workspace,
        (toolchain, builds): (&Toolchain, &Path),
        settings: &Settings,
        observer: &dyn Observer,
    ) -> Result<Copies, Error> {
        let directory = builds.join("copies").join(cache::key(&workspace.root));
        let mut copies = Copies { directory, root: workspace.root.clone(), ..Copies::default() };
        let Some((package, sources, course)) = find_solution(workspace)? else {
            for package in workspace.packages.iter().filter(|package| depends_on(package, "peerscope")) {
                let sources = read(workspace, package)?;
                if sources.iter().any(|(path, text)| path.ends_with(".rs") && text.contains("raft_state!")) {
                    copies.add(package, "declared", rewrite::with_declaration(&sources), sources)?;
                }
            }
            return Ok(copies);
        };
        let Some(runtime) = toolchain.lab_runtime(observer)? else {
            let why = format!("they need Rust 1.{OLDEST_FOR_LABS}; use `cargo +stable test`");
            copies.gaps.insert(directory_of(package), vec![Gap::of_unedited_lab(course, &why)]);
            return Ok(copies);
        };
        let glue = runtime.with_file_name("glue");
        copies.course = Some(course);
        copies.variables.push(("PEERSCOPE_LAB".into(), runtime.into()));
        copies.add(
            package,
            "solution",
            rewrite::solution(&sources, course, settings.rust_mapping(), &glue),
            sources,
        )?;
        if let Some(network) = network(workspace) {
            let sources = read(workspace, network)?;
            copies.add(network, "network", rewrite::network(&sources, &glue), sources)?;
        }
        Ok(copies)
    }

    fn add(&mut self, package: &Package, kind: &str, rewritten: Rewritten, mut sources: Sources) -> Result<(), Error> {
        sources.extend(rewritten.sources);
        let crate_roots = package.targets.iter().filter_map(|target| target.src_path.strip_prefix(&self.root).ok());
        for path in crate_roots {
            if let Some(text) = sources.get_mut(&path.display().to_string()) {
                rewrite::raise_recursion_limit(text);
            }
        }
        let directory = self.directory.join(&package.name);
        let (stamp, value) = (
            directory.join("key"),
            format!("{kind} {} {}", cache::key((&sources, &self.variables)), directory.display()),
        );
        fs::create_dir_all(&directory).map_err(Error::at(&directory))?;
        let _lock = cache::lock(&directory)?;
        let copy = directory.join("source");
        if fs::read_to_string(&stamp).ok().as_ref() != Some(&value) {
            write(&sources, &copy).and_then(|()| fs::write(&stamp, &value)).map_err(Error::at(&directory))?;
        }
        link_the_rest(&self.root, &copy).map_err(Error::at(&directory))?;
        self.variables.push((format!("PEERSCOPE_COPY_{}", package.name.replace('-', "_")), value.into()));
        let scenario_gap = rewritten.scenario_gap.map(Gap::of_scenarios);
        let gaps = scenario_gap.into_iter().chain(rewritten.gaps.into_iter().map(Gap::lesser));
        self.gaps.insert(directory_of(package), gaps.collect());
        Ok(())
    }
}

fn directory_of(package: &Package) -> PathBuf {
    package.manifest_path.with_file_name("")
}

pub(super) fn write(sources: &Sources, copy: &Path) -> io::Result<()> {
    // A module that the user has deleted must be missing here too, and no old link may lead a write to the user's files.
    if copy.exists() {
        fs::remove_dir_all(copy)?;
    }
    for (path, text) in sources {
        let path = copy.join(path);
        fs::create_dir_all(path.parent().unwrap_or(copy))?;
        fs::File::create_new(path)?.write_all(text.as_bytes())?;
    }
    Ok(())
}

/// Links all that `copy` lacks to the `original`. The code can name any file, with `include_bytes!` or `#[path]`.
pub(super) fn link_the_rest(original: &Path, copy: &Path) -> io::Result<()> {
    for entry in fs::read_dir(original)? {
        let entry = entry?;
        let counterpart = copy.join(entry.file_name());
        match counterpart.symlink_metadata() {
            Ok(found) if found.is_dir() => link_the_rest(&entry.path(), &counterpart)?,
            Ok(_) => {}
            // A link to the build directory would form a cycle.
            Err(_) if copy.starts_with(entry.path()) => {}
            Err(_) => os::link(&entry.path(), &counterpart)?,
        }
    }
    Ok(())
}

/// Reads the text files that a package's code may consist of or include.
fn read(workspace: &Workspace, package: &Package) -> Result<Sources, Error> {
    let root = directory_of(package);
    // The root may also have logs, which change with each run.
    let is_wanted = |entry: &DirEntry| {
        let has_target = package.targets.iter().any(|target| target.src_path.starts_with(entry.path()));
        entry.depth() > 1 || has_target || entry.path().extension().is_some_and(|it| it == "md" || it == "rs")
    };
    let mut sources = Sources::new();
    for path in listing::sources(&root, is_wanted).map_err(Error::at(&root))? {
        if path.metadata().is_ok_and(|it| it.len() <= MAX_FILE_BYTES)
            && let (Ok(name), Ok(text)) = (path.strip_prefix(&workspace.root), fs::read_to_string(&path))
        {
            sources.insert(name.display().to_string(), text);
        }
    }
    Ok(sources)
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;
    use crate::Silent;

    #[test]
    fn a_file_that_was_linked_is_later_copied_without_a_write_to_the_original() {
        let root = tempfile::tempdir().unwrap();
        let copy = root.path().join("target/copy");
        fs::create_dir(root.path().join("src")).unwrap();
        for name in ["src/lib.rs", "src/data.rs"] {
            fs::write(root.path().join(name), "original").unwrap();
        }
        let prepare = |names: &[&str]| {
            let sources = names.iter().map(|name| (name.to_string(), "edited".to_owned())).collect();
            write(&sources, &copy).and_then(|()| link_the_rest(root.path(), &copy)).unwrap();
            [&copy, root.path()].map(|folder| fs::read_to_string(folder.join("src/data.rs")).unwrap())
        };
        assert_eq!(prepare(&["src/lib.rs"]), ["original", "original"]);
        assert_eq!(prepare(&["src/lib.rs", "src/data.rs"]), ["edited", "original"]);
        assert!(!copy.join("target").exists());
    }

    #[test]
    fn a_lab_on_an_old_rust_runs_unedited_with_a_gap() {
        let manifest = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../samples/rust-lab/Cargo.toml");
        let command = ["cargo".into(), "test".into(), "--manifest-path".into(), manifest.into()];
        let workspace = Workspace::of(&command).unwrap().unwrap();
        let builds = tempfile::tempdir().unwrap();
        let toolchain = Toolchain::of_version("rustc 1.87.0 (17067e9ac 2025-05-09)");
        let copies = Copies::prepare(&workspace, (&toolchain, builds.path()), &Settings::default(), &Silent).unwrap();
        let why = "Raft's state, messages and scenarios, because they need Rust 1.88; use `cargo +stable test`";
        assert_eq!(Vec::from_iter(copies.gaps.values().flatten()), [&Gap::of_scenarios(why.into())]);
        assert!(copies.variables.is_empty());
    }
}

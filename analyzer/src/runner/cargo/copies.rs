//! Writes edited copies of a workspace's packages, which the wrapper of `rustc` compiles in place of the originals.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::{fs, io};

use super::toolchain::{OLDEST_FOR_LABS, Toolchain};
use super::workspace::{Package, Workspace};
use crate::runner::{Error, Observer, cache};
use crate::rust_lab::{self, Course, Rewritten, Sources};
use crate::settings::Settings;

/// A larger file is data, and not a part of the source.
const MAX_FILE_BYTES: u64 = 1 << 20;

#[derive(Default)]
pub(super) struct Copies {
    directory: PathBuf,
    /// `scheduler/tools/copy.rs` describes them.
    pub(super) variables: Vec<(String, OsString)>,
    /// What is not recorded, by the directory and the name of each edited package.
    gaps: BTreeMap<(PathBuf, String), Vec<String>>,
    pub(super) course: Option<Course>,
}

fn depends_on(package: &Package, name: &str) -> bool {
    package.dependencies.iter().any(|dependency| dependency.name == name)
}

/// Finds the solution of a lab, unless that uses one of the adapters.
fn find_solution(workspace: &Workspace) -> Option<(&Package, Sources, Course)> {
    let has_network = network(workspace).is_some_and(|network| !depends_on(network, "peerscope"));
    workspace.packages.iter().find_map(|package| {
        let course = match depends_on(package, "madsim") {
            true => Course::MadRaft,
            false if has_network && depends_on(package, "labrpc") => Course::TalentPlan,
            false => return None,
        };
        let sources = read(workspace, package);
        rust_lab::is_plain_solution(&sources).then_some((package, sources, course))
    })
}

fn network(workspace: &Workspace) -> Option<&Package> {
    workspace.packages.iter().find(|package| package.name == "labrpc")
}

/// The lines of `--print-mapping`.
pub(crate) fn mapping(command: &[OsString], settings: &Settings) -> Result<Vec<String>, Error> {
    let workspace = Workspace::of(command).map_err(Error::at(command[0].as_ref()))?.map_err(Error::Other)?;
    let Some((_, sources, course)) = find_solution(&workspace) else {
        let why = "found no solution of talent-plan or MadRaft that is without an adapter";
        return Err(Error::Other(format!("{why}; declare the state of any other Raft with `peerscope::raft_state!`")));
    };
    let Rewritten { mapping, gaps, .. } = rust_lab::solution(&sources, course, settings.rust_mapping(), Path::new(""));
    Ok(mapping.into_iter().chain(gaps.iter().map(|gap| format!("# {gap}"))).collect())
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
        let mut copies = Copies { directory, ..Copies::default() };
        let Some((package, sources, course)) = find_solution(workspace) else {
            for package in workspace.packages.iter().filter(|package| depends_on(package, "peerscope")) {
                let sources = read(workspace, package);
                if sources.iter().any(|(path, text)| path.ends_with(".rs") && text.contains("raft_state!")) {
                    copies.add(package, "declared", rust_lab::with_declaration(&sources), sources)?;
                }
            }
            return Ok(copies);
        };
        let Some(runtime) = toolchain.lab_runtime(observer)? else {
            let gap =
                format!("Raft's state and scenarios, which need Rust 1.{OLDEST_FOR_LABS}; use `cargo +stable test`");
            copies.gaps.insert(key_of(package), vec![gap]);
            return Ok(copies);
        };
        let glue = runtime.with_file_name("glue");
        copies.course = Some(course);
        copies.variables.push(("PEERSCOPE_LAB".into(), runtime.into()));
        copies.add(
            package,
            "solution",
            rust_lab::solution(&sources, course, settings.rust_mapping(), &glue),
            sources,
        )?;
        if let Some(network) = network(workspace) {
            let sources = read(workspace, network);
            copies.add(network, "network", rust_lab::network(&sources, &glue), sources)?;
        }
        Ok(copies)
    }

    fn add(&mut self, package: &Package, kind: &str, rewritten: Rewritten, mut sources: Sources) -> Result<(), Error> {
        sources.extend(rewritten.sources);
        let directory = self.directory.join(&package.name);
        let (stamp, value) = (
            directory.join("key"),
            format!("{kind} {} {}", cache::key((&sources, &self.variables)), directory.display()),
        );
        let write = || -> io::Result<()> {
            // A module that the user has deleted must be missing here too.
            let _ = fs::remove_dir_all(directory.join("source"));
            for (path, text) in &sources {
                let path = directory.join("source").join(path);
                fs::create_dir_all(path.parent().unwrap_or(&directory)).and_then(|()| fs::write(path, text))?;
            }
            fs::write(&stamp, &value)
        };
        if fs::read_to_string(&stamp).ok().as_ref() != Some(&value) {
            write().map_err(Error::at(&directory))?;
        }
        self.variables.push((format!("PEERSCOPE_COPY_{}", package.name.replace('-', "_")), value.into()));
        self.gaps.insert(key_of(package), rewritten.gaps);
        Ok(())
    }

    /// What is not recorded, by the directory of a package. Call it after the build, in which a copy may have failed.
    pub(super) fn gaps(&self, observer: &dyn Observer) -> BTreeMap<PathBuf, Vec<String>> {
        let of_package = |((directory, name), gaps): (&(PathBuf, String), &Vec<String>)| {
            let failures = fs::read_to_string(self.directory.join(name).join("failures")).unwrap_or_default();
            let all = Vec::from_iter(failures.lines().map(String::from).chain(gaps.iter().cloned()));
            all.iter().for_each(|gap| observer.note(&format!("not checked: {gap}")));
            (directory.clone(), all)
        };
        self.gaps.iter().map(of_package).collect()
    }
}

fn key_of(package: &Package) -> (PathBuf, String) {
    (package.manifest_path.with_file_name(""), package.name.clone())
}

/// Reads the text files that a package's code may consist of or include.
fn read(workspace: &Workspace, package: &Package) -> Sources {
    let (mut sources, root) = (Sources::new(), package.manifest_path.with_file_name(""));
    let mut folders = vec![root.clone()];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(&folder).into_iter().flatten().flatten() {
            let path = entry.path();
            let has_target = package.targets.iter().any(|target| target.src_path.starts_with(&path));
            // The root may also have logs, which change with each run.
            if folder == root && !has_target && path.extension().is_none_or(|it| it != "md" && it != "rs") {
                continue;
            }
            if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                folders.push(path);
            } else if path.metadata().is_ok_and(|it| it.is_file() && it.len() <= MAX_FILE_BYTES)
                && let (Ok(name), Ok(text)) = (path.strip_prefix(&workspace.root), fs::read_to_string(&path))
            {
                sources.insert(name.display().to_string(), text);
            }
        }
    }
    sources
}

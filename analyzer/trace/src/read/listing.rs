//! Lists the recorded runs in a folder.
//!
//! Each process writes its own trace file, so this module decides which files belong to the same run. It uses the
//! folder structure, the run id in the file headers, and the peers that the files contain.

use std::collections::{BTreeSet, HashMap};
use std::path::{Path, PathBuf};
use std::{fs, io};

use peerscope_format::earlier;
use peerscope_format::header::{RUN, TraceHeader};

use super::runs::meant::{run_of_file, runs_among};
use super::{clocks, content, files};

/// How many levels of subfolders are searched.
const MAX_DEPTH: usize = 3;

/// The traces of one run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RunFiles {
    /// The run's file or subfolder, relative to the listed folder; the last component of the listed path if that is the run.
    pub name: String,
    /// The paths to pass to [`open`](super::open). If some of a run's files are unreadable, this is its folder, so that they are
    /// reported as problems.
    pub files: Vec<PathBuf>,
}

/// Lists the runs at `path`, sorted by name with numbers in numeric order.
///
/// A file is one run, together with the files of other processes that were given the same path. In a folder and in each of its subfolders (as `soak` writes them), the files that one `peerscope run`, `test`
/// or `soak` execution recorded are one run. Any other file is a run of its own, unless the files hold different peers of one cluster.
/// A soak's `interrupted` folder is skipped, and so are the earlier runs of a trace. The logs of a folder without any trace
/// are one run.
///
/// # Errors
/// If `path` cannot be read or contains no trace file. The message names the path.
pub fn list_runs(path: &Path) -> io::Result<Vec<RunFiles>> {
    let mut found = match !content::is_stdin(path) && fs::metadata(path).map_err(|error| at(path, &error))?.is_dir() {
        true => search(path, MAX_DEPTH, &mut BTreeSet::new())?,
        false => vec![(path.to_owned(), run_of_file(path))],
    };
    if found.is_empty() {
        found.extend(super::runs::logs::logs_in(path, &[], &mut Vec::new()).map(|logs| (path.to_owned(), logs)));
    }
    if found.is_empty() {
        let message = format!("{}: {}", path.display(), files::NO_RUN);
        return Err(io::Error::new(io::ErrorKind::InvalidInput, message));
    }
    let named = |(location, files): Found| {
        let relative = location.strip_prefix(path).ok().map(Path::as_os_str).filter(|name| !name.is_empty());
        RunFiles { name: relative.or(path.file_name()).unwrap_or(path.as_os_str()).display().to_string(), files }
    };
    let mut runs: Vec<_> = found.into_iter().map(named).collect();
    runs.sort_by_cached_key(|run| natural_key(&run.name));
    Ok(runs)
}

/// The path that names a run, and its files.
type Found = (PathBuf, Vec<PathBuf>);

fn at(path: &Path, error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("{}: {error}", path.display()))
}

fn natural_key(name: &str) -> Vec<(usize, Vec<u8>)> {
    let parts = name.as_bytes().chunk_by(|one, next| one.is_ascii_digit() == next.is_ascii_digit());
    parts.map(|part| (if part[0].is_ascii_digit() { part.len() } else { usize::MAX }, part.to_vec())).collect()
}

fn search(folder: &Path, depth: usize, visited: &mut BTreeSet<PathBuf>) -> io::Result<Vec<Found>> {
    let mut runs = Vec::new();
    if !visited.insert(folder.canonicalize().map_err(|error| at(folder, &error))?) {
        return Ok(runs);
    }
    let entries: io::Result<BTreeSet<_>> = fs::read_dir(folder).and_then(|all| all.map(|it| Ok(it?.path())).collect());
    for path in entries.map_err(|error| at(folder, &error))? {
        let is_hidden = path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"."));
        let is_unfinished = path.ends_with("interrupted") && folder.join(files::JOURNAL).is_file();
        let is_earlier = path.extension().is_some_and(|extension| extension == earlier::EXTENSION);
        if depth > 0 && !is_hidden && !is_unfinished && !is_earlier && path.is_dir() {
            runs.extend(search(&path, depth - 1, visited)?);
        }
    }
    let (mut readable, mut unreadable) = (Vec::new(), Vec::new());
    for file in files::in_folder(folder, files::EXTENSIONS).unwrap_or_default() {
        match clocks::header(&file) {
            Some(header) => readable.push((file, header)),
            // Next to folders of runs, other JSON Lines files are journals or exported tables.
            None if !runs.is_empty() && file.extension().is_some_and(|extension| extension != "pscope") => {}
            None => unreadable.push(vec![file]),
        }
    }
    let mut groups = by_mark(readable);
    if !groups.is_empty() {
        // A server may keep its own JSON Lines files in a folder beside the traces.
        let is_data = |file: &PathBuf| file.extension().is_some_and(|it| it == "jsonl") && super::image(file).is_err();
        runs.retain(|(_, files)| !files.iter().all(|file| clocks::header(file).is_none() && is_data(file)));
    }
    if groups.len() > 1 && hold_different_peers(&groups) {
        let files = groups.concat();
        groups = runs_among(&files).unwrap_or_else(|| vec![files]);
    }
    if runs.is_empty() && groups.len() == 1 {
        runs.push((folder.to_owned(), if unreadable.is_empty() { groups.concat() } else { vec![folder.to_owned()] }));
    } else {
        runs.extend(groups.into_iter().chain(unreadable).map(|files| (files[0].clone(), files)));
    }
    Ok(runs)
}

/// Groups files by the run mark in their headers. A copy of a file is another run.
fn by_mark(mut files: Vec<(PathBuf, TraceHeader)>) -> Vec<Vec<PathBuf>> {
    let is_race_report =
        |file: &Path| file.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"race."));
    files.sort_by_key(|(file, _)| is_race_report(file));
    let mut groups: Vec<Vec<PathBuf>> = Vec::new();
    let (mut copies, mut marked, mut started) = (HashMap::new(), HashMap::new(), HashMap::new());
    for (file, header) in files {
        let index = match header.meta(RUN) {
            // A Go race report has the start time of the process that it is about.
            _ if is_race_report(&file)
                && header.start.is_some()
                && let Some(index) = started.get(&header.start) =>
            {
                *index
            }
            Some(mark) => {
                let process = header.pid.map(|pid| (pid, header.host.clone(), header.start.clone(), mark.to_bytes()));
                let copy =
                    process.map_or(0, |process| *copies.entry(process).and_modify(|count| *count += 1).or_insert(0));
                *marked.entry((mark.to_bytes(), copy)).or_insert(groups.len())
            }
            None => groups.len(),
        };
        started.insert(header.start, index);
        groups.resize_with(groups.len().max(index + 1), Vec::new);
        groups[index].push(file);
    }
    groups
}

/// Whether ungrouped files look like the processes of one cluster. Only the smallest few are read.
fn hold_different_peers(groups: &[Vec<PathBuf>]) -> bool {
    const SAMPLE: usize = 4;
    if groups.iter().any(|files| files.len() > 1) {
        return false;
    }
    let mut by_size: Vec<_> = groups.iter().collect();
    by_size.sort_by_cached_key(|files| files[0].metadata().map_or(0, |file| file.len()));
    // Self-contained runs can have different peers too, for example if ids contain a random port.
    let mut names_outside_peer = false;
    let peers = by_size.into_iter().take(SAMPLE).filter_map(|files| {
        let (trace, _) = super::read(files).ok()?;
        let ids: BTreeSet<_> =
            trace.base_scopes().iter().filter_map(|scope| Some(trace.peers().id(scope.peer?))).collect();
        names_outside_peer |= trace.peers().ids().any(|peer| !ids.contains(&trace.peers().id(peer)));
        Some(ids.iter().map(ToString::to_string).collect::<BTreeSet<_>>()).filter(|ids| !ids.is_empty())
    });
    let mut earlier: Vec<BTreeSet<String>> = Vec::new();
    for ids in peers {
        // A single peer in two files may have restarted; a whole cluster in two files ran twice.
        if earlier.iter().any(|other| !other.is_disjoint(&ids) && other.len().max(ids.len()) > 1) {
            return false;
        }
        earlier.push(ids);
    }
    names_outside_peer && earlier.iter().any(|ids| *ids != earlier[0])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn trace(header: &str, peers: &[u8]) -> String {
        let events = peers
            .iter()
            .map(|peer| format!("{{\"ts\":1,\"peer\":{peer},\"kind\":\"peer.start\",\"members\":[0,1]}}\n"));
        format!("{{\"peerscope\":1,\"unit\":\"ns\"{header}}}\n{}", events.collect::<String>())
    }

    fn marked(run: &str, pid: u8) -> String {
        trace(&format!(r#","pid":{pid},"start":"2026-01-01T00:00:0{pid}Z","meta":{{"{RUN}":"{run}"}}"#), &[0, 1])
    }

    /// Each run's name and number of files.
    fn listed(files: &[(&str, &str)]) -> Vec<String> {
        let root = tempfile::tempdir().unwrap();
        let folder = root.path().join("top");
        for (name, content) in files {
            let path = folder.join(format!("{name}.jsonl"));
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, content).unwrap();
        }
        list_runs(&folder).unwrap().iter().map(|run| format!("{} {}", run.name, run.files.len())).collect()
    }

    #[test]
    fn subfolders_are_runs_in_numeric_order() {
        let (a1, a2, b) = (marked("a", 1), marked("a", 2), marked("b", 1));
        assert_eq!(listed(&[("10/x", &a1), ("10/y", &a2), ("9/x", &b), ("journal", "{}\n")]), ["9 1", "10 2"]);
    }

    #[test]
    fn marks_join_processes_and_race_reports_but_not_copies() {
        let (a1, a2, b) = (marked("a", 1), marked("a", 2), marked("b", 3));
        let race = trace(r#","start":"2026-01-01T00:00:01Z""#, &[]);
        assert_eq!(listed(&[("x", &a1), ("y", &a2), ("race.1", &race)]), ["top 3"]);
        assert_eq!(listed(&[("x", &a1), ("y", &a2), ("z", &b)]), ["x.jsonl 2", "z.jsonl 1"]);
        assert_eq!(listed(&[("x", &a1), ("y", &a1)]), ["x.jsonl 1", "y.jsonl 1"]);
    }

    #[test]
    fn unmarked_files_are_one_run_only_if_their_peers_differ() {
        let (zero, one, both) = (trace("", &[0]), trace("", &[1]), trace("", &[0, 1]));
        assert_eq!(listed(&[("client", &trace("", &[])), ("x", &zero), ("x2", &zero), ("y", &one)]), ["top 4"]);
        let [x, y] = [zero, one].map(|text| text.replace("[0,1]", "[]"));
        assert_eq!(listed(&[("x", &x), ("y", &y)]), ["x.jsonl 1", "y.jsonl 1"]);
        assert_eq!(listed(&[("x", &both), ("y", &both), ("z", "damaged")]), ["x.jsonl 1", "y.jsonl 1", "z.jsonl 1"]);
    }

    #[test]
    fn interrupted_runs_of_a_soak_are_listed_only_on_request() {
        let root = tempfile::tempdir().unwrap();
        for run in ["1", "interrupted/2"] {
            fs::create_dir_all(root.path().join(run)).unwrap();
            fs::write(root.path().join(run).join("x.jsonl"), marked(run, 1)).unwrap();
        }
        let names = |path: &Path| Vec::from_iter(list_runs(path).unwrap().into_iter().map(|run| run.name));
        assert_eq!(names(root.path()).len(), 2);
        fs::write(root.path().join(files::JOURNAL), "").unwrap();
        assert_eq!(names(root.path()), ["1"]);
        assert_eq!(names(&root.path().join("interrupted")), ["2"]);
    }

    #[test]
    fn errors_name_the_path() {
        let root = tempfile::tempdir().unwrap();
        for path in [root.path().to_owned(), root.path().join("missing")] {
            assert!(list_runs(&path).unwrap_err().to_string().starts_with(&path.display().to_string()));
        }
    }
}

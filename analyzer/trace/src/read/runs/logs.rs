//! Finds the logs in a folder that has no trace, and in the folders of its nodes.

use std::fs;
use std::path::{Path, PathBuf};

use peerscope_import::{Origin, Rule};

use super::enumerate;
use crate::read::content::Opened;
use crate::read::files::EXTENSIONS;
use crate::read::import::log_format;
use crate::text::count;

/// The extensions of logs. A later group counts only if the folder has no file of an earlier one, because a `.txt`
/// beside a `.log` is more likely a note than a log.
const LOGS: [&[&str]; 3] = [&["log"], &["out", "err", "stdout", "stderr"], DOUBTFUL];
/// Such a file is a log only if its content says so.
const DOUBTFUL: &[&str] = &["txt", "json"];

/// Replaces each folder of logs in `paths` by its logs. Adds a note about the files in it that are skipped.
pub fn with_logs(paths: &[PathBuf], rules: &[Rule], notes: &mut Vec<String>) -> Vec<PathBuf> {
    paths.iter().flat_map(|path| logs_in(path, rules, notes).unwrap_or_else(|| vec![path.clone()])).collect()
}

/// Returns `None` unless `folder` has logs and no trace. The reader then reports what is wrong with it, if anything.
pub(in crate::read) fn logs_in(folder: &Path, rules: &[Rule], notes: &mut Vec<String>) -> Option<Vec<PathBuf>> {
    let (subfolders, mut files) = entries(folder)?;
    let (of_nodes, mut unread): (Vec<_>, Vec<_>) =
        subfolders.into_iter().partition(|it| Origin::new(it, &[]).is_node());
    files.extend(of_nodes.iter().flat_map(|node| files_of_node(node)));
    if has_any(&files, EXTENSIONS) {
        return None;
    }
    let mut logs = logs_among(&files, rules);
    // A node's folder can have any name, such as that of its host. But beside logs, such a folder may be an archive.
    if logs.is_empty() {
        files.extend(unread.drain(..).flat_map(|node| files_of_node(&node)));
        logs = logs_among(&files, rules);
        // As in `run1/node1.log` and `run2/node1.log`. Merged runs would show bugs that neither has.
        let are_several_runs = || logs.iter().any(|log| Origin::new(log, &logs).shares_node());
        if logs.is_empty() || has_any(&files, EXTENSIONS) || are_several_runs() {
            return None;
        }
    }

    let skipped = files.iter().filter(|file| !logs.contains(file)).chain(&unread);
    let mut skipped =
        Vec::from_iter(skipped.filter_map(|path| Some(path.strip_prefix(folder).ok()?.display().to_string())));
    skipped.sort();
    if !skipped.is_empty() {
        notes.push(format!(
            "{}: read {}, and skipped {}",
            folder.display(),
            count(logs.len(), "log"),
            enumerate(&skipped)
        ));
    }
    Some(logs)
}

/// The logs among `files`, sorted by name.
fn logs_among(files: &[PathBuf], rules: &[Rule]) -> Vec<PathBuf> {
    let Some(extensions) = LOGS.into_iter().find(|extensions| has_any(files, extensions)) else { return Vec::new() };
    let is_wanted =
        |file: &&PathBuf| has_extension(file, extensions) && (extensions != DOUBTFUL || is_log(file, rules));
    let mut logs = Vec::from_iter(files.iter().filter(is_wanted).cloned());
    logs.sort();
    logs
}

/// The files in the folder of a node, and in its subfolder for logs.
fn files_of_node(node: &Path) -> Vec<PathBuf> {
    let folders = [node.to_owned(), node.join("log"), node.join("logs")];
    folders.iter().filter_map(|folder| entries(folder)).flat_map(|(_, files)| files).collect()
}

/// The subfolders and the files of `folder`, apart from hidden ones and those that cannot be an input.
fn entries(folder: &Path) -> Option<(Vec<PathBuf>, Vec<PathBuf>)> {
    let mut subfolders = Vec::new();
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).ok()?.flatten() {
        let path = entry.path();
        let name = entry.file_name().to_string_lossy().into_owned();
        // `gzip --keep` leaves two copies of one log.
        let is_copy = name.ends_with(".gz") && path.with_extension("").exists();
        let is_of_viewer = name.ends_with("marks.toml");
        if name.starts_with('.') || is_copy || is_of_viewer {
            continue;
        }
        // A pipe is neither, and might never end.
        if path.is_dir() {
            subfolders.push(path);
        } else if path.is_file() {
            files.push(path);
        }
    }
    Some((subfolders, files))
}

fn has_any(files: &[PathBuf], extensions: &[&str]) -> bool {
    files.iter().any(|file| has_extension(file, extensions))
}

fn is_log(file: &Path, rules: &[Rule]) -> bool {
    let Ok(Opened { head, .. }) = Opened::new(file) else { return false };
    log_format(&head, rules).or_else(|| peerscope_import::detect_bare_log(&head, &Origin::new(file, &[]))).is_some()
}

/// Whether `file` has one of `extensions`, apart from the endings of rotation and compression, as in `a.log.1.gz`.
fn has_extension(file: &Path, extensions: &[&str]) -> bool {
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    let is_ending = |part: &str| part == "gz" || part.bytes().all(|byte| byte.is_ascii_digit() || byte == b'-');
    let Some((_, parts)) = name.split_once('.') else { return false };
    parts.rsplit('.').find(|part| !is_ending(part)).is_some_and(|extension| extensions.contains(&extension))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The names that are read of a folder with these files, and the notes. The folder itself is the empty name.
    fn read(files: &[&str]) -> (String, String) {
        let folder = tempfile::tempdir().expect("a folder");
        let text_of = |file: &str| if file.starts_with("notes") { "words" } else { "10:00:00 up" };
        let parents = files.iter().filter_map(|file| Path::new(file).parent());
        parents.for_each(|parent| fs::create_dir_all(folder.path().join(parent)).expect("a folder"));
        files.iter().for_each(|file| fs::write(folder.path().join(file), text_of(file)).expect("a file"));
        let mut notes = Vec::new();
        let paths = with_logs(&[folder.path().to_owned()], &[], &mut notes);
        let names = paths.iter().map(|path| path.strip_prefix(folder.path()).expect("inside").display().to_string());
        (Vec::from_iter(names).join(" ").replace('\\', "/"), notes.concat())
    }

    #[test]
    fn logs_are_read_in_order_and_other_files_are_named() {
        let (logs, note) = read(&["b.log", "b.log.gz", "a.log.1.gz", "notes.txt", "log", ".hidden.log"]);
        assert_eq!(logs, "a.log.1.gz b.log");
        assert!(note.ends_with(": read 2 logs, and skipped log and notes.txt"), "{note}");
        assert_eq!(read(&["1.txt", "0.txt"]), ("0.txt 1.txt".to_owned(), String::new()));
        assert_eq!(read(&["1.txt", "notes.txt"]).0, "1.txt");
    }

    #[test]
    fn the_folder_of_a_node_can_have_any_name() {
        for logs in ["zoo1/zoo.out zoo2/zoo.out", "10.0.0.1/a.log east/a.log", "db1/logs/a.log db2/log/a.log"] {
            let files = Vec::from_iter(logs.split(' ').chain(["notes.txt"]));
            assert_eq!(read(&files).0, logs);
        }
    }

    #[test]
    fn beside_logs_only_folders_that_are_named_after_nodes_are_read() {
        let (logs, note) = read(&["n1/raft.log", "n2/logs/raft.log", "n2/raft.conf", "old/raft.log"]);
        assert_eq!(logs, "n1/raft.log n2/logs/raft.log");
        assert!(note.ends_with("raft.conf and old"), "{note}");
    }

    #[test]
    fn folders_of_runs_are_not_merged() {
        for files in [&["a/node1.log", "a/node2.log", "b/node1.log"][..], &["1/run.pscope", "1/output.log"]] {
            assert_eq!(read(files), (String::new(), String::new()), "{files:?}");
        }
    }

    #[test]
    fn a_folder_with_a_trace_or_without_logs_is_left_to_the_reader() {
        for files in [&["run.pscope", "output.log"][..], &["run.jsonl.gz", "a.log"], &["main.go"], &["notes.txt"], &[]]
        {
            assert_eq!(read(files), (String::new(), String::new()), "{files:?}");
        }
    }
}

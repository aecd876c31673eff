//! Finds the logs in a folder that has no trace, and in its folders that are named after nodes.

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
    let mut files = entries(folder)?;
    let of_nodes = files.iter().filter(|path| Origin::new(path, &[]).is_node()).filter_map(|node| entries(node));
    files.extend(Vec::from_iter(of_nodes.flatten()));
    // This leaves out pipes, which might never end.
    files.retain(|path| path.is_file());
    files.sort();
    let has_any = |extensions: &[&str]| files.iter().any(|file| has_extension(file, extensions));
    if has_any(EXTENSIONS) {
        return None;
    }
    let extensions = LOGS.into_iter().find(|extensions| has_any(extensions))?;
    let mut logs = Vec::new();
    let mut skipped = Vec::new();
    for file in files {
        let name = file.file_name()?.to_string_lossy();
        // `gzip --keep` leaves two copies of one log.
        let is_copy = name.ends_with(".gz") && file.with_extension("").exists();
        let is_of_viewer = name.ends_with("marks.toml");
        if is_copy || is_of_viewer {
            continue;
        }
        if has_extension(&file, extensions) && (extensions != DOUBTFUL || is_log(&file, rules)) {
            logs.push(file);
        } else {
            skipped.push(name.into_owned());
        }
    }
    if logs.is_empty() {
        return None;
    }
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

/// What a folder has, apart from hidden files.
fn entries(folder: &Path) -> Option<Vec<PathBuf>> {
    let entries = fs::read_dir(folder).ok()?.flatten();
    let visible = entries.filter(|entry| !entry.file_name().as_encoded_bytes().starts_with(b"."));
    Some(visible.map(|entry| entry.path()).collect())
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
        (Vec::from_iter(names).join(" "), notes.concat())
    }

    #[test]
    fn logs_are_read_in_order_and_other_files_are_named() {
        let (logs, note) = read(&["b.log", "b.log.gz", "a.log.1.gz", "notes.txt", "log", ".hidden.log"]);
        assert_eq!(logs, "a.log.1.gz b.log");
        assert!(note.ends_with(": read 2 logs, and skipped log and notes.txt"), "{note}");
        assert_eq!(read(&["1.txt", "0.txt"]), ("0.txt 1.txt".to_owned(), String::new()));
        assert_eq!(read(&["1.txt", "notes.txt"]).0, "1.txt");
        assert_eq!(
            read(&["n1/raft.log", "n2/raft.log", "old/raft.log"]).0.replace('\\', "/"),
            "n1/raft.log n2/raft.log"
        );
    }

    #[test]
    fn a_folder_with_a_trace_or_without_logs_is_left_to_the_reader() {
        for files in [&["run.pscope", "output.log"][..], &["run.jsonl.gz", "a.log"], &["main.go"], &["notes.txt"], &[]]
        {
            assert_eq!(read(files), (String::new(), String::new()), "{files:?}");
        }
    }
}

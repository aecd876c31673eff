//! Finds the files of processes that were given the same trace path.
//!
//! The first process takes `run.pscope`. Each further one adds its id, and a number if that name is taken too:
//! `run.4711.pscope`, `run.4711.2.pscope`.

use std::path::{Path, PathBuf};

/// Returns the files beside `path` that are named like those of further processes, sorted by name.
#[doc(hidden)]
pub fn siblings(path: &Path) -> Vec<PathBuf> {
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
    let mut files: Vec<PathBuf> = entries.map(|entry| path.with_file_name(entry.file_name())).collect();
    files.retain(|file| is_sibling(path, file) && file.is_file());
    files.sort();
    files
}

fn is_sibling(path: &Path, other: &Path) -> bool {
    let (Some(stem), Some(name)) = (path.file_stem(), other.file_name()) else { return false };
    let ending = path.extension().map_or(String::new(), |extension| format!(".{}", extension.display()));
    let beginning = format!("{}.", stem.display());
    let name = name.to_string_lossy();
    let Some(numbers) = name.strip_prefix(&beginning).and_then(|rest| rest.strip_suffix(&ending)) else { return false };
    numbers.split('.').all(|number| !number.is_empty() && number.bytes().all(|byte| byte.is_ascii_digit()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn siblings_add_only_numbers() {
        for name in ["run.7.pscope", "run.7.2.pscope", "run.7.8.2.pscope"] {
            assert!(is_sibling(Path::new("out/run.pscope"), Path::new(name)), "{name}");
        }
        for name in ["run.pscope", "run7.pscope", "run..pscope", "run.a.pscope", "run.7.jsonl", "rerun.7.pscope"] {
            assert!(!is_sibling(Path::new("out/run.pscope"), Path::new(name)), "{name}");
        }
        assert!(is_sibling(Path::new("trace"), Path::new("trace.7")));
    }
}

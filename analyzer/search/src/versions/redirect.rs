//! Makes the absolute paths in a text lead into the copy of a project.

use std::fs;
use std::path::{Path, PathBuf};

fn is_delimiter(character: char) -> bool {
    character.is_whitespace() || "=:,;\"'".contains(character)
}

/// Returns `text` with each path into the canonical directory `original` replaced by the same one in `copy`.
pub(super) fn paths(text: &str, original: &Path, copy: &Path) -> String {
    let mut result = String::new();
    let mut rest = text;
    while !rest.is_empty() {
        // The copy itself may be inside the project. A path that already leads into it must not be redirected again.
        let is_in_copy = rest.starts_with(&*copy.to_string_lossy());
        if !is_in_copy && let Some((inner, length)) = entrance(rest, original) {
            result += copy.join(inner).to_string_lossy().trim_end_matches('/');
            rest = &rest[length..];
        }
        // The next path can begin only after a delimiter.
        let word = rest.split_inclusive(is_delimiter).next().unwrap_or_default();
        result += word;
        rest = &rest[word.len()..];
    }
    result
}

/// Finds the shortest start of `text` that is a path into `root`, possibly through links. Returns that path relative to
/// `root`, and its length in `text`.
fn entrance(text: &str, root: &Path) -> Option<(PathBuf, usize)> {
    if !text.starts_with('/') || text.starts_with("//") {
        return None;
    }
    let line = text.lines().next()?;
    // A path can end at each slash or delimiter, and at the end of the line.
    let ends = line.match_indices(|character| character == '/' || is_delimiter(character)).map(|(end, _)| end);
    ends.chain([line.len()]).find_map(|end| {
        let real = fs::canonicalize(&line[..end]).ok()?;
        Some((real.strip_prefix(root).ok()?.to_owned(), end))
    })
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn only_paths_into_the_project_are_redirected() {
        let directory = tempfile::tempdir().unwrap();
        let top = directory.path().canonicalize().unwrap();
        fs::create_dir(top.join("my app")).unwrap();
        std::os::unix::fs::symlink("my app", top.join("link")).unwrap();
        for (text, expected) in [
            ("@/my app", "/copy"),
            ("-C=@/link/a/... path = '@/my app/b'", "-C=/copy/a/... path = '/copy/b'"),
            ("@/my apple é@/link // @", "@/my apple é@/link // @"),
        ] {
            let [text, expected] = [text, expected].map(|it| it.replace('@', top.to_str().unwrap()));
            assert_eq!(paths(&text, &top.join("my app"), Path::new("/copy")), expected);
        }
    }
}

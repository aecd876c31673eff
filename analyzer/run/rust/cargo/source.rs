//! Reads what debug information does not say about a place in the user's source.

use std::collections::HashMap;
use std::fs;
use std::path::Path;

use peerscope_explore::TestCode;
use peerscope_trace::read::pinned;

struct File {
    lines: Vec<String>,
    tests: TestCode,
}

/// The files that have been read, by their paths in the workspace.
#[derive(Default)]
pub(super) struct Source(HashMap<String, File>);

impl Source {
    /// The file of "file:line", and the number of the line.
    fn find(&mut self, root: &Path, src: &str) -> Option<(&File, usize)> {
        let (name, line) = src.rsplit_once(':')?;
        let file = self.0.entry(name.into()).or_insert_with(|| {
            let path = root.join(name);
            let text = pinned::text(&path).unwrap_or_else(|| fs::read_to_string(&path)).ok();
            let lines = text.iter().flat_map(|text| text.lines()).map(String::from).collect();
            File { lines, tests: TestCode::of(name, &|_| text.clone()) }
        });
        Some((file, line.parse().ok()?))
    }

    pub(super) fn is_test(&mut self, root: &Path, src: &str) -> bool {
        self.find(root, src).is_some_and(|(file, line)| file.tests.contains(line))
    }

    /// The code before this place, from the start of the line before it. That has the end of a method's receiver.
    pub(super) fn before(&mut self, root: &Path, src: &str, column: usize) -> Option<String> {
        let (file, line) = self.find(root, src)?;
        let (own, earlier) = file.lines.get(..line)?.split_last()?;
        let previous = earlier.last().and_then(|previous| previous.split("//").next()).unwrap_or_default();
        Some(format!("{previous}\n{}", String::from_iter(own.chars().take(column.saturating_sub(1)))))
    }

    /// Whether a call at this place polls a future until it is ready.
    pub(super) fn is_await(&mut self, root: &Path, src: &str, column: usize) -> bool {
        let line = self.find(root, src).and_then(|(file, line)| file.lines.get(line.checked_sub(1)?));
        line.is_some_and(|line| awaits(&String::from_iter(line.chars().skip(column.saturating_sub(1)))))
    }
}

/// Code from a macro has the place of that macro. An attribute such as `#[instrument]` awaits the function's body.
fn awaits(code: &str) -> bool {
    let name = code.split(|it: char| !it.is_alphanumeric() && !"_:!.".contains(it)).next().unwrap_or_default();
    let is_macro = matches!(name.rsplit("::").next(), Some("select!" | "join!" | "try_join!"));
    is_macro || code.starts_with("#[") || name.trim_start_matches('.').split('.').next() == Some("await")
}

#[cfg(test)]
mod tests {
    #[test]
    fn polling_by_hand_is_no_await() {
        for code in ["await;", ".await.unwrap()", "await?", "tokio::select! {", "join!(a, b)", "#[instrument]"] {
            assert!(super::awaits(code), "{code}");
        }
        for code in ["poll!(a)", "now_or_never()", "awaiting.poll(cx)", "a.poll(cx)", "block_on(a.await)", ""] {
            assert!(!super::awaits(code), "{code}");
        }
    }
}

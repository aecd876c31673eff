//! Reads and caches the source files that a trace refers to, for the source pane. As with the code excerpts in reports,
//! only small files under one root folder are read.

mod syntax;

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::Read as _;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use peerscope_report::lexer::Language;
use peerscope_report::report::escape::{clip, escape};
use peerscope_report::report::source_place;
use peerscope_trace::model::Trace;

use crate::data::syntax::Syntax;
use crate::data::words::names;

/// The maximum number of bytes read from a file, even if it grows after it was found.
const MAX_BYTES: u64 = 4 << 20;
/// Longer lines are clipped to this many characters.
const MAX_LINE: usize = 240;
const TAB: &str = "    ";
/// The number of files that stay in memory.
const MAX_CACHED: usize = 32;

/// Splits `file:line`. Lines count from 1.
pub(crate) fn split(src: &str) -> Option<(&str, usize)> {
    let (file, line) = src.rsplit_once(':')?;
    Some((file, line.parse().ok().filter(|line| *line > 0)?))
}

/// The source files of one run. Each is read once, so editing it does not change what is shown until the run is
/// reloaded.
pub(crate) struct Sources {
    root: PathBuf,
    /// A file of the trace, whose age dates the run. The start time in its header may be simulated.
    trace_file: Option<PathBuf>,
    files: Mutex<BTreeMap<String, Option<Arc<SourceFile>>>>,
}

impl Sources {
    /// The sources of `trace` that are under `root`.
    pub(crate) fn new(root: PathBuf, trace: &Trace) -> Sources {
        let trace_file = trace.sources().first().map(|source| PathBuf::from(&source.name));
        Sources { root, trace_file, files: Mutex::default() }
    }

    /// The file that the trace calls `name`; `None` if it is missing, unreadable, too large or outside the root.
    pub(crate) fn file(&self, name: &str) -> Option<Arc<SourceFile>> {
        let mut files = self.files.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(known) = files.get(name) {
            return known.clone();
        }
        if files.len() == MAX_CACHED {
            files.clear();
        }
        let file = self.read(name).map(Arc::new);
        files.insert(name.to_owned(), file.clone());
        file
    }

    /// Returns the line at `src`, unless its file was edited after the run.
    pub(crate) fn quote(&self, src: &str) -> Option<String> {
        let (name, number) = split(src)?;
        let line = self.file(name).filter(|file| !file.is_changed)?.line(number);
        Some(line.trim().to_owned()).filter(|line| !line.is_empty())
    }

    fn read(&self, name: &str) -> Option<SourceFile> {
        let (path, _) = source_place(&self.root, &format!("{name}:1"))?;
        let mut bytes = Vec::new();
        File::open(&path).ok()?.take(MAX_BYTES).read_to_end(&mut bytes).ok()?;
        let is_changed = self.trace_file.as_deref().and_then(|trace| is_modified_after(&path, trace));
        Some(SourceFile::new(name, String::from_utf8_lossy(&bytes).into_owned(), is_changed == Some(true)))
    }
}

/// Whether `source` was modified after the recording of `trace` began; `None` if the file system cannot tell.
fn is_modified_after(source: &Path, trace: &Path) -> Option<bool> {
    let trace = fs::metadata(trace).ok()?;
    let modified = trace.modified().ok()?;
    // A copy that preserves times is created after its last modification.
    let recorded = trace.created().map_or(modified, |created| created.min(modified));
    Some(fs::metadata(source).ok()?.modified().ok()? > recorded)
}

/// The text of a source file.
pub(crate) struct SourceFile {
    text: String,
    /// The byte offset at which each line starts.
    starts: Vec<u32>,
    language: Option<Language>,
    /// The syntax of each byte, computed when the file is first shown.
    syntax: OnceLock<Vec<Syntax>>,
    /// Whether it was modified after the run.
    pub(crate) is_changed: bool,
}

impl SourceFile {
    fn new(name: &str, text: String, is_changed: bool) -> SourceFile {
        let breaks = text.match_indices('\n').map(|(at, _)| at + 1);
        let starts = [0].into_iter().chain(breaks).filter(|at| *at < text.len()).map(|at| at as u32).collect();
        SourceFile { text, starts, language: syntax::language_of(name), syntax: OnceLock::new(), is_changed }
    }

    /// The number of lines.
    pub(crate) fn len(&self) -> usize {
        self.starts.len()
    }

    /// Returns a line, counted from 1, for display: clipped, with tabs expanded and control characters escaped.
    pub(crate) fn line(&self, number: usize) -> String {
        names::safe(&clip(self.raw(number), MAX_LINE).replace('\t', TAB), MAX_LINE)
    }

    /// Returns the text of [`SourceFile::line`] in parts, each with its syntax.
    pub(crate) fn colored_line(&self, number: usize) -> Vec<(String, Syntax)> {
        let shown = self.line(number);
        let Some(language) = self.language else { return vec![(shown, Syntax::Plain)] };
        let syntax = self.syntax.get_or_init(|| syntax::classify(language, &self.text));
        let Range { mut start, end } = self.bytes_of(number);
        // The rest of a long line is clipped.
        let end = self.text.floor_char_boundary(end.min(start + MAX_LINE * char::MAX.len_utf8()));
        let mut rest = shown.as_str();
        let mut parts = Vec::new();
        for run in syntax[start..end].chunk_by(PartialEq::eq) {
            let length = escape(&self.text[start..start + run.len()].replace('\t', TAB)).len();
            let (part, after) = rest.split_at(rest.ceil_char_boundary(length));
            parts.push((part.to_owned(), run[0]));
            start += run.len();
            rest = after;
        }
        parts.push((rest.to_owned(), Syntax::Plain));
        parts.retain(|(part, _)| !part.is_empty());
        parts
    }

    /// Whether a line has this text, apart from its indentation.
    pub(crate) fn has_text(&self, number: usize, text: &str) -> bool {
        self.raw(number).trim() == text.trim()
    }

    /// The lines from the top-level Go function that contains line `number` up to the next one.
    pub(crate) fn function_around(&self, number: usize) -> Range<usize> {
        let starts_function = |line: &usize| self.raw(*line).starts_with("func ");
        let first = (1..=number.min(self.len())).rfind(starts_function).unwrap_or(1);
        first..(number.saturating_add(1)..=self.len()).find(starts_function).unwrap_or(usize::MAX)
    }

    fn raw(&self, number: usize) -> &str {
        &self.text[self.bytes_of(number)]
    }

    /// Where a line is in the text, without its line break.
    fn bytes_of(&self, number: usize) -> Range<usize> {
        let Some(start) = number.checked_sub(1).and_then(|index| self.starts.get(index)) else { return 0..0 };
        let start = *start as usize;
        let end = self.starts.get(number).map_or(self.text.len(), |end| *end as usize);
        let line = &self.text[start..end];
        let line = line.strip_suffix('\n').unwrap_or(line);
        start..start + line.strip_suffix('\r').unwrap_or(line).len()
    }
}

#[cfg(test)]
mod tests {
    use peerscope_trace::testing::trace_from_jsonl;

    use super::*;

    #[test]
    fn lines_are_plain_text_of_bounded_length() {
        let file = SourceFile::new("a.go", format!("\tone\r\n\n\x1b[2J\u{202e}\n{}", "é".repeat(10_000)), false);
        assert_eq!(file.len(), 4);
        assert_eq!([0, 1, 2, 3, 5].map(|line| file.line(line)), ["", "    one", "", "\\u{1b}[2J\\u{202e}", ""]);
        assert_eq!(file.line(4).chars().count(), MAX_LINE);
        assert_eq!(SourceFile::new("a.go", String::new(), false).len(), 0);
    }

    #[test]
    fn colors_continue_across_lines_and_change_no_text() {
        let text = format!("\t/* \x1b\n\t*/ go\r\n\n{}\n{}", "1 é ".repeat(1_000), "\u{1F600}".repeat(1_000));
        let file = SourceFile::new("a.go", text.clone(), false);
        let parts = [("    */", Syntax::Comment), (" ", Syntax::Plain), ("go", Syntax::Keyword)];
        assert_eq!(file.colored_line(2), parts.map(|(text, syntax)| (text.to_owned(), syntax)));
        for line in 0..7 {
            assert_eq!(String::from_iter(file.colored_line(line).into_iter().map(|(text, _)| text)), file.line(line));
        }
        let other = SourceFile::new("a.txt", text, false);
        assert_eq!(other.colored_line(2), [("    */ go".to_owned(), Syntax::Plain)]);
    }

    #[test]
    fn a_function_extends_to_the_next_one() {
        let file = SourceFile::new("a.go", "package p\nfunc a() {\n\tgo func() {}()\n}\nfunc b() {\n}\n".into(), false);
        assert_eq!([1, 3, 5].map(|line| file.function_around(line)), [1..2, 2..5, 5..usize::MAX]);
    }

    #[test]
    fn only_small_files_under_the_root_are_read() {
        let folder = tempfile::tempdir().expect("a folder");
        let root = folder.path().join("root");
        fs::create_dir_all(root.join("folder")).expect("a folder");
        fs::write(folder.path().join("outside.go"), "outside").expect("a file");
        fs::write(root.join("latin1.go"), b"caf\xe9").expect("a file");
        File::create(root.join("huge.go")).and_then(|file| file.set_len(MAX_BYTES + 1)).expect("a file");
        let sources = Sources::new(root, &trace_from_jsonl(r#"{"ts":1,"kind":"log","msg":"","src":"gone.go:1"}"#));
        let outside = folder.path().join("outside.go").display().to_string();
        for name in ["gone.go", "../outside.go", &outside, "folder", "huge.go", ""] {
            assert!(sources.file(name).is_none(), "{name}");
        }
        assert_eq!(sources.file("latin1.go").expect("it is there").line(1), "caf\u{fffd}");
    }
}

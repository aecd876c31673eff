//! Counts the lines that each third-party example needs only for tracing, and checks the counts in the benchmarks page.
//! `use` lines are not counted, just as for the workspace's own Raft.
//!
//! A statement, field or function counts, up to its closing bracket, if its first line names a Peerscope item, `peer`,
//! `layer`, `Tracked`, or a name that starts with `trace`.

use std::fs;
use std::path::{Path, PathBuf};

/// The drop-in modules. Using them changes only `use` lines, so they do not count as instrumentation.
const STAND_INS: [&str; 3] = ["sync", "thread", "tokio"];

/// Returns the lines of `source` without its `use` lines, and the names that those import from Peerscope.
fn without_imports(source: &str) -> (Vec<&str>, Vec<&str>) {
    let (mut lines, mut names) = (Vec::new(), Vec::new());
    let mut rest = source;
    while let Some(line) = rest.lines().next() {
        let imports = line.starts_with("use ");
        let end = if imports { rest.find(';').map_or(line.len(), |last| last + 1) } else { line.len() };
        let ours = rest[..end].strip_prefix("use peerscope::");
        if let Some(ours) = ours.filter(|ours| !STAND_INS.iter().any(|name| ours.starts_with(name))) {
            names.extend(ours.split(|letter: char| !letter.is_alphanumeric() && letter != '_'));
        } else if !imports {
            lines.push(line.trim());
        }
        rest = rest[end..].trim_start_matches('\n');
    }
    names.retain(|name| !name.is_empty() && !STAND_INS.contains(name));
    (lines, names)
}

/// Returns the lines of `source` that exist only for tracing.
fn instrumentation(source: &str) -> Vec<&str> {
    let (lines, names) = without_imports(source);
    let is_marked = |line: &str| {
        line.split_inclusive(|letter: char| !letter.is_alphanumeric() && letter != '_').any(|word| {
            let name = word.trim_end_matches(|letter: char| !letter.is_alphanumeric() && letter != '_');
            // A macro or module may share its name with an unrelated function, so require `!` or `::`.
            let is_named =
                names.contains(&name) && (name.starts_with(char::is_uppercase) || word.ends_with(['!', ':']));
            is_named || ["Tracked", "layer", "peer", "peerscope"].contains(&name) || name.starts_with("trace")
        })
    };
    let mut found = Vec::new();
    let mut open = 0;
    for line in lines.into_iter().filter(|line| !line.is_empty() && !line.starts_with("//")) {
        if open > 0 || is_marked(line) {
            found.push(line);
            open += line.matches(['(', '[', '{']).count();
            open = open.saturating_sub(line.matches([')', ']', '}']).count());
        }
    }
    found
}

/// The sources of a program: a file, or all in a folder.
fn sources(program: &Path) -> Vec<PathBuf> {
    if program.is_file() {
        return vec![program.to_owned()];
    }
    fs::read_dir(program).expect("a folder").map(|entry| entry.expect("an entry").path()).collect()
}

#[test]
fn the_benchmarks_page_has_the_current_line_counts() {
    let package = Path::new(env!("CARGO_MANIFEST_DIR"));
    let page = fs::read_to_string(package.join("../../docs/benchmarks.md")).expect("the page");
    let mut wrong = Vec::new();
    for program in fs::read_dir(package.join("src/bin")).expect("the programs") {
        let program = program.expect("an entry").path();
        let name = program.file_stem().expect("a name").to_string_lossy().into_owned();
        let mut count = 0;
        for path in sources(&program) {
            let source = fs::read_to_string(&path).expect("a source");
            let lines = instrumentation(&source);
            println!("{}: {} lines\n  {}", path.display(), lines.len(), lines.join("\n  "));
            count += lines.len();
        }
        let row = page.lines().find(|line| line.starts_with(&format!("| `{name}`")));
        let said = row.and_then(|row| row.split('|').nth(2)).map_or("", str::trim);
        wrong.extend((said != count.to_string()).then(|| format!("{name}: {count}, not {said:?}")));
    }
    assert!(wrong.is_empty(), "docs/benchmarks.md has other figures: {wrong:#?}");
}

//! Finds lines of Go and Rust source again after the source has been edited.
//!
//! A line is identified by its text and by the function around it. That needs neither a parser nor the old file, so it
//! also works for a schedule that was saved many commits ago.

mod essential;
pub(crate) mod tokens;

use serde::Serialize;

/// Returns the text of a source file, given its name in a trace.
pub type Sources<'s> = &'s dyn Fn(&str) -> Option<String>;

/// Identifies a line in a way that survives edits elsewhere.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Anchor {
    pub(super) function: String,
    pub(super) text: String,
    /// The function has `occurrences` lines with this text. This says which of them is meant, from 1.
    #[serde(skip_serializing_if = "is_one")]
    pub(super) occurrence: u64,
    #[serde(skip_serializing_if = "is_one")]
    pub(super) occurrences: u64,
}

fn is_one(count: &u64) -> bool {
    *count == 1
}

impl Anchor {
    /// The anchor of "file:line", if that line can be read.
    pub(super) fn of(at: &str, sources: Sources<'_>) -> Option<Anchor> {
        let (file, number) = split(at)?;
        let source = sources(file)?;
        let Line { function, text, .. } = lines(&source).nth(number - 1)?;
        let anchor = Anchor { function, text: text.to_owned(), occurrence: 1, occurrences: 1 };
        let mut same = anchor.matching(&source);
        if same.len() > 1 {
            // Lines of prints, and those after the function, come and go with edits that change no behavior.
            let essential = anchor.essentially_matching(&source);
            if essential.contains(&number) && essential.len() < same.len() {
                same = essential;
            }
        }
        let occurrence = same.iter().position(|other| *other == number)? as u64 + 1;
        Some(Anchor { occurrence, occurrences: same.len() as u64, ..anchor })
    }

    /// The lines with the same text in the same function.
    pub(super) fn matching(&self, source: &str) -> Vec<usize> {
        numbers(source, |line| line.function == self.function && line.text == self.text)
    }

    /// The same if prints and comments are ignored, and only up to the end of the function.
    fn essentially_matching(&self, source: &str) -> Vec<usize> {
        let language = essential::language_of(source);
        let wanted = essential::line(&self.text, language);
        let code = essential::lines(source, language);
        numbers(source, |line| line.function == self.function && code.get(&line.number) == Some(&wanted))
    }

    /// The line, unless it is gone or has become ambiguous.
    pub(super) fn exact(&self, source: &str) -> Option<usize> {
        let select = |same: Vec<usize>| {
            let is_complete = same.len() as u64 == self.occurrences;
            is_complete.then(|| same[self.occurrence as usize - 1])
        };
        select(self.matching(source)).or_else(|| select(self.essentially_matching(source)))
    }

    /// The lines that are most likely to do what this one did. The result is empty if there are none.
    pub(super) fn nearest(&self, source: &str) -> Vec<usize> {
        let guesses = [
            Vec::from_iter(self.exact(source)),
            self.matching(source),
            numbers(source, |line| line.function == self.function && !line.text.is_empty()),
            // The function may have been renamed.
            numbers(source, |line| line.text == self.text),
        ];
        guesses.into_iter().find(|lines| !lines.is_empty()).unwrap_or_default()
    }
}

pub(super) struct Line<'s> {
    /// From 1.
    pub(super) number: usize,
    /// The last function that was declared at or above this line. It is empty above the first one.
    pub(super) function: String,
    /// Without indentation and comment.
    pub(super) text: &'s str,
}

pub(super) fn lines(source: &str) -> impl Iterator<Item = Line<'_>> {
    let mut function = String::new();
    source.lines().zip(1..).map(move |(line, number)| {
        let text = line.split_once("//").map_or(line, |(code, _)| code).trim();
        if let Some(name) = declared_function(line) {
            function = name;
        }
        Line { number, function: function.clone(), text }
    })
}

pub(super) fn numbers(source: &str, is_wanted: impl Fn(&Line<'_>) -> bool) -> Vec<usize> {
    lines(source).filter(is_wanted).map(|line| line.number).collect()
}

/// Returns the function around "file:line", and the text of that line.
pub fn code_at(at: &str, sources: Sources<'_>) -> Option<(String, String)> {
    Anchor::of(at, sources).map(|anchor| (anchor.function, anchor.text))
}

/// Splits "file:line".
pub(super) fn split(at: &str) -> Option<(&str, usize)> {
    let (file, line) = at.rsplit_once(':')?;
    Some((file, line.parse().ok().filter(|line| *line > 0)?))
}

/// The function that begins on `line`, as `Name`, or `Type.Name` for a Go method.
fn declared_function(line: &str) -> Option<String> {
    let name = |text: &str| text.trim().split(['(', '[']).next().unwrap_or_default().to_owned();
    let is_qualifier = |word: &str| word.starts_with("pub") || ["async", "const", "unsafe"].contains(&word);
    if let Some((_, rest)) = line.split_once("fn ").filter(|(before, _)| before.split_whitespace().all(is_qualifier)) {
        return rest.split(['(', '<']).next().map(str::to_owned);
    }
    let rest = line.strip_prefix("func ")?;
    Some(match rest.strip_prefix('(').and_then(|rest| rest.split_once(')')) {
        Some((receiver, rest)) => format!("{}.{}", name(name(receiver).rsplit([' ', '*']).next()?), name(rest)),
        None => name(rest),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Where the line with this number of `before` is in `after`.
    fn moved(before: &str, number: usize, after: &str) -> Option<usize> {
        Anchor::of(&format!("a:{number}"), &|_| Some(before.into())).unwrap().exact(after)
    }

    #[test]
    fn a_line_is_found_beside_prints_and_comments() {
        let go = "package a\nfunc a() {\n\tmu.Lock()\n}\n";
        for print in ["DPrintf(\")\", f(x)); ", "/* Why. */ ", "if x > 1 { log.Println(x) }; "] {
            assert_eq!(moved(go, 3, &go.replace("\tmu", &format!("\n\t{print}mu"))), Some(4), "{print}");
        }
        assert_eq!(moved(go, 3, &go.replace("\tmu", "\tx++; mu")), None);
    }

    #[test]
    fn a_closing_brace_is_found_after_prints_in_blocks_and_after_a_move() {
        let (a, b) = ("fn a() {\n{\nlet g = m.lock();\n}\n}\n", "fn b() {}\n");
        let before = format!("impl S {{\n{b}{a}}}\n");
        assert_eq!(moved(&before, 6, &before), Some(6));
        assert_eq!(moved(&before, 6, &format!("impl S {{\n{a}{b}}}\n")), Some(5));
        let printing = before.replace("fn a() {", "fn a() {\nfor x in y {\nif x {\nlog::info!(\n\"a\"\n);\n}\n}");
        assert_eq!(moved(&before, 6, &printing), Some(13));
        assert_eq!(moved(&before, 6, &printing.replace("log::info!", "stop")), None);
    }

    #[test]
    fn an_edited_line_is_replaced_by_its_function() {
        let source = "func a() {\n\tmu.Lock()\n}\nfunc b() {\n\tmu.Lock()\n}\n";
        let anchor = Anchor::of("a.go:5", &|_| Some(source.into())).unwrap();
        assert_eq!(anchor.nearest(&format!("// A comment.\n{source}")), [6]);
        assert_eq!(anchor.nearest("func b() {\n\tmu.Lock()\n\tmu.Lock()\n}\n"), [2, 3]);
        assert_eq!(anchor.nearest("func b() {\n\n\tmu.RLock()\n}\n"), [1, 3, 4]);
        assert_eq!(anchor.nearest("func c() {\n\tmu.Lock()\n}\n"), [2]);
        assert_eq!(anchor.nearest("func c() {}\n"), [0; 0]);
    }
}

//! Finds lines of Go and Rust source again after the source has been edited.
//!
//! A line is identified by its text and by the function around it. That needs neither a parser nor the old file, so it
//! also works for a schedule that was saved many commits ago.

/// Returns the text of a source file, given its name in a trace.
pub type Sources<'s> = &'s dyn Fn(&str) -> Option<String>;

/// Identifies a line in a way that survives edits elsewhere.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Anchor {
    pub(super) function: String,
    pub(super) text: String,
    /// The function has `occurrences` lines with this text. This says which of them is meant, from 1.
    pub(super) occurrence: u64,
    pub(super) occurrences: u64,
}

impl Anchor {
    /// The anchor of "file:line", if that line can be read.
    pub(super) fn of(at: &str, sources: Sources<'_>) -> Option<Anchor> {
        let (file, number) = split(at)?;
        let source = sources(file)?;
        let Line { function, text, .. } = lines(&source).nth(number - 1)?;
        let anchor = Anchor { function, text: text.to_owned(), occurrence: 1, occurrences: 1 };
        let same = anchor.matching(&source);
        let occurrence = same.iter().position(|other| *other == number)? as u64 + 1;
        Some(Anchor { occurrence, occurrences: same.len() as u64, ..anchor })
    }

    /// The lines with the same text in the same function.
    pub(super) fn matching(&self, source: &str) -> Vec<usize> {
        numbers(source, |line| line.function == self.function && line.text == self.text)
    }

    /// The line, unless it is gone or has become ambiguous.
    pub(super) fn exact(&self, source: &str) -> Option<usize> {
        let same = self.matching(source);
        same.get(self.occurrence as usize - 1).copied().filter(|_| same.len() as u64 == self.occurrences)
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
#[cfg(feature = "cli")]
pub(crate) fn code_at(at: &str, sources: Sources<'_>) -> Option<(String, String)> {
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

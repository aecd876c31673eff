//! Reads the errors that `rustc` has written as JSON.

use serde::Deserialize;

#[derive(Deserialize)]
pub(super) struct Diagnostic {
    message: String,
    level: String,
    code: Option<Code>,
    spans: Vec<Span>,
    children: Vec<Diagnostic>,
}

#[derive(Deserialize)]
struct Code {
    code: String,
}

#[derive(Deserialize)]
pub(super) struct Span {
    pub(super) file_name: String,
    pub(super) byte_start: usize,
    is_primary: bool,
    label: Option<String>,
    suggested_replacement: Option<String>,
    expansion: Option<Box<Expansion>>,
}

#[derive(Deserialize)]
struct Expansion {
    /// The call of the macro.
    span: Span,
}

pub(super) fn errors(output: &[u8]) -> Vec<Diagnostic> {
    let all = output.split(|byte| *byte == b'\n').filter_map(|line| serde_json::from_slice::<Diagnostic>(line).ok());
    all.filter(|it| it.level == "error" && !it.message.starts_with("aborting due to")).collect()
}

impl Diagnostic {
    /// The places that it mentions, from the most important.
    pub(super) fn places(&self) -> Vec<&Span> {
        let mut spans = Vec::from_iter(&self.spans);
        spans.sort_by_key(|span| !span.is_primary);
        spans.extend(self.children.iter().flat_map(|child| &child.spans));
        let with_calls = |span| std::iter::successors(Some(span), |span: &&Span| Some(&span.expansion.as_ref()?.span));
        spans.into_iter().flat_map(with_calls).collect()
    }

    pub(super) fn is_lack_of_debug(&self) -> bool {
        self.code.as_ref().is_some_and(|it| it.code == "E0277") && self.message.contains("Debug")
    }

    pub(super) fn headline(&self) -> String {
        let code = self.code.as_ref().map(|it| format!("[{}]", it.code)).unwrap_or_default();
        format!("error{code}: {}", self.message)
    }

    /// All of its text. The compiler's own rendering would quote the edited line.
    pub(super) fn text(&self) -> String {
        let mut lines = vec![self.headline()];
        lines.extend(self.spans.iter().filter_map(|span| span.label.clone()));
        for child in &self.children {
            let suggestion = child.spans.iter().find_map(|span| span.suggested_replacement.as_ref());
            let suggestion = suggestion.map(|code| format!(": `{}`", code.trim())).unwrap_or_default();
            lines.push(format!("{}: {}{suggestion}", child.level, child.message));
        }
        lines.join("; ").replace('\n', " ")
    }
}

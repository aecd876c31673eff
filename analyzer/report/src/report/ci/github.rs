//! Writes annotations as GitHub Actions workflow commands, up to GitHub's limit.

use std::io::{self, Write};

use peerscope_detect::finding::Severity;

use super::line;

/// GitHub shows this many annotations of each severity per step, and silently drops the rest.
const MAX_ANNOTATIONS: usize = 10;
/// How many of the rest the last annotation lists.
const MAX_LISTED: usize = 40;

pub(super) struct Annotation<'r> {
    pub(super) severity: Severity,
    pub(super) location: Option<(String, usize)>,
    pub(super) title: &'r str,
    pub(super) message: String,
}

/// `advice` says how to see those that GitHub would drop.
pub(super) fn write(out: &mut dyn Write, all: &[Annotation<'_>], advice: &str) -> io::Result<()> {
    for severity in [Severity::Error, Severity::Warning, Severity::Info] {
        let mut shown: Vec<_> = all.iter().filter(|annotation| annotation.severity == severity).collect();
        let rest = if shown.len() > MAX_ANNOTATIONS { shown.split_off(MAX_ANNOTATIONS - 1) } else { Vec::new() };
        shown.iter().try_for_each(|annotation| annotate(out, annotation))?;
        if !rest.is_empty() {
            let listed: Vec<_> = rest.iter().take(MAX_LISTED).map(|annotation| summary(annotation)).collect();
            let message = format!("{} more; {advice}:\n{}", rest.len(), listed.join("\n"));
            annotate(out, &Annotation { severity, location: None, title: "more annotations", message })?;
        }
    }
    Ok(())
}

fn summary(annotation: &Annotation<'_>) -> String {
    line(&annotation.message.lines().take(2).map(str::trim).collect::<Vec<_>>().join(" "))
}

fn annotate(out: &mut dyn Write, annotation: &Annotation<'_>) -> io::Result<()> {
    let Annotation { severity, location, title, message } = annotation;
    let command = if *severity == Severity::Info { "notice" } else { severity.name() };
    let location = location.as_ref().map(|(file, line)| format!("file={},line={line},", property(file)));
    writeln!(out, "::{command} {}title={}::{}", location.unwrap_or_default(), property(title), data(message))
}

fn data(text: &str) -> String {
    text.replace('%', "%25").replace('\r', "%0D").replace('\n', "%0A")
}

fn property(text: &str) -> String {
    data(&line(text)).replace(':', "%3A").replace(',', "%2C")
}

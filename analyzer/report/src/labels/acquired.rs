//! Finds the name by which a line of Rust source refers to the lock that it acquires.

use super::tokens::{Tokens, is_word};

/// How a line refers to a lock.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Reference {
    /// A field or a static.
    Item(String),
    /// A local variable or a parameter, which may stand for another lock each time.
    Variable(String),
    /// An expression without a name, such as `locks[index]`.
    Unnamed,
}

/// Returns how `line` refers to the lock that it acquires, or `None` if the line does not show which call that is.
pub(super) fn reference(tokens: &Tokens, line: usize) -> Option<Reference> {
    let calls = Vec::from_iter(tokens.of_line(line).filter(|index| acquires(tokens, *index)));
    let [method] = calls[..] else { return None };
    let name = tokens.before(method, 2);
    if !is_word(name) || matches!(name, "self" | "await") {
        return Some(Reference::Unnamed);
    }
    let is_static = !name.contains(char::is_lowercase);
    match tokens.before(method, 3) {
        "$" => Some(Reference::Unnamed),
        before if before == "." || is_static => Some(Reference::Item(name.to_owned())),
        _ => Some(Reference::Variable(name.to_owned())),
    }
}

/// Whether `line` may acquire a lock that it does not name. The locks of a macro have the line of its call, and a wait on a
/// condition variable acquires a lock too.
pub(super) fn may_hide_acquisition(tokens: &Tokens, line: usize) -> bool {
    tokens.of_line(line).any(|index| match (tokens.at(index), tokens.at(index + 1)) {
        ("!", "(" | "[" | "{") => true,
        (method, "(") => method.starts_with("wait"),
        _ => false,
    })
}

/// Whether the token is a method that acquires a lock, such as `lock`, `try_read` or `write_owned`.
fn acquires(tokens: &Tokens, index: usize) -> bool {
    if tokens.before(index, 1) != "." || tokens.at(index + 1) != "(" {
        return false;
    }
    let mut words = Vec::from_iter(tokens.at(index).split('_'));
    let has_timeout = matches!(words.last(), Some(&("for" | "until")));
    words.retain(|word| !matches!(*word, "try" | "blocking" | "upgradable" | "recursive" | "owned" | "for" | "until"));
    // The `read` and `write` of I/O take a buffer.
    matches!(words[..], ["lock" | "read" | "write"]) && (has_timeout || tokens.at(index + 2) == ")")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_refers_to_the_receiver_of_its_only_acquisition() {
        let item = |name: &str| Some(Reference::Item(name.into()));
        for (text, expected) in [
            ("let mut state = self.inner.state.lock().unwrap();", item("state")),
            ("totals::STATS.try_write_for(limit)", item("STATS")),
            ("self.table\n    .read()", item("table")),
            ("self.file.lock().write(&bytes)", item("file")),
            ("*from.lock().await -= 1;", Some(Reference::Variable("from".into()))),
            ("forks[left].lock()", Some(Reference::Unnamed)),
            ("self.0.lock()", Some(Reference::Unnamed)),
            ("self.lock()", Some(Reference::Unnamed)),
            ("*a.lock() + *b.lock()", None),
            ("helper(&self.state)", None),
        ] {
            assert_eq!(reference(&Tokens::new(text.into()), text.lines().count()), expected, "{text}");
        }
    }
}

//! Checks that an expression of `print` only reads values.
//!
//! The expression is compiled into a test and run. If it could call any function, an argument of a tool would be a
//! command. So this accepts a small part of Go and Rust, and rejects everything else, valid or not.

const MAX_BYTES: usize = 300;
/// The only functions that can be called. Go has them built in.
const FUNCTIONS: [&str; 2] = ["len", "cap"];
/// The only methods that can be called, without arguments. Rust's collections and `Option` have them.
const METHODS: [&str; 6] = ["len", "is_empty", "first", "last", "is_some", "is_none"];
/// These can take the place of a name, and change what the program does.
const KEYWORDS: [&str; 6] = ["await", "become", "break", "continue", "return", "yield"];
/// Receiving from a channel and comments, which would otherwise pass as two operators.
const FORBIDDEN: [&str; 3] = ["<-", "//", "/*"];
const PREFIXES: [&str; 4] = ["-", "!", "*", "&"];
/// An operator precedes those that it starts with.
const OPERATORS: [&str; 13] = ["==", "!=", "<=", ">=", "&&", "||", "<", ">", "+", "-", "*", "/", "%"];

/// `text`, if it only reads values.
pub(crate) fn read_only(text: &str) -> Result<&str, String> {
    if text.len() > MAX_BYTES {
        return Err(format!("invalid `expressions`: expected at most {MAX_BYTES} bytes in each"));
    }
    let mut parser = Parser { rest: text };
    if parser.expression().is_some() && parser.rest.trim_start_matches(' ').is_empty() {
        return Ok(text);
    }
    let read = &text[..text.len() - parser.rest.len()];
    Err(format!(
        "invalid expression `{text}`, after `{read}`: expected only variables, fields, indexes, numbers, plain strings, \
         arithmetic and comparisons. The only calls are {}(x), and x.{}(). Print the whole variable instead",
        FUNCTIONS.join("(x), "),
        METHODS.join("(), x."),
    ))
}

/// Each method consumes one part of the grammar, or returns `None`. [`MAX_BYTES`] bounds the recursion.
struct Parser<'t> {
    rest: &'t str,
}

impl<'t> Parser<'t> {
    fn expression(&mut self) -> Option<()> {
        self.operand()?;
        while self.take_any(&OPERATORS) {
            self.operand()?;
        }
        Some(())
    }

    fn operand(&mut self) -> Option<()> {
        while self.take_any(&PREFIXES) {}
        if self.take("(") {
            self.parenthesized()?;
        } else if self.take("\"") {
            self.string()?;
        } else if FUNCTIONS.contains(&self.word()?) && self.take("(") {
            self.parenthesized()?;
        }
        self.selectors()
    }

    /// Fields, parts of a path, and indexes.
    fn selectors(&mut self) -> Option<()> {
        loop {
            if self.take("[") {
                self.index()?;
            } else if self.take("::") {
                self.word()?;
            } else if self.take(".(") {
                // A type assertion of Go.
                self.parenthesized()?;
            } else if !self.is_at("..") && self.take(".") {
                if METHODS.contains(&self.word()?) {
                    self.take("()");
                }
            } else {
                return Some(());
            }
        }
    }

    /// What follows `[`: an index, or a range in which either end may be missing.
    fn index(&mut self) -> Option<()> {
        if !self.is_at(":") && !self.is_at("..") {
            self.expression()?;
        }
        if self.take_any(&[":", ".."]) && !self.is_at("]") {
            self.expression()?;
        }
        self.take("]").then_some(())
    }

    /// What follows `(`.
    fn parenthesized(&mut self) -> Option<()> {
        self.expression()?;
        self.take(")").then_some(())
    }

    /// What follows `"`. Without escapes and braces, it ends at the same place in both languages and in a template.
    fn string(&mut self) -> Option<()> {
        self.rest = self.rest.trim_start_matches(|c: char| c.is_ascii_alphanumeric() || " _-.,:/".contains(c));
        self.take("\"").then_some(())
    }

    /// A name or a number.
    fn word(&mut self) -> Option<&'t str> {
        let start = self.rest.trim_start_matches(' ');
        let rest = start.trim_start_matches(|c: char| c.is_alphanumeric() || c == '_');
        let word = &start[..start.len() - rest.len()];
        if word.is_empty() || KEYWORDS.contains(&word) {
            return None;
        }
        self.rest = rest;
        Some(word)
    }

    fn is_at(&self, token: &str) -> bool {
        self.rest.trim_start_matches(' ').starts_with(token)
    }

    fn take(&mut self, token: &str) -> bool {
        let is_there = self.is_at(token) && !FORBIDDEN.iter().any(|forbidden| self.is_at(forbidden));
        if is_there {
            self.rest = &self.rest.trim_start_matches(' ')[token.len()..];
        }
        is_there
    }

    fn take_any(&mut self, tokens: &[&str]) -> bool {
        tokens.iter().any(|token| self.take(token))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_can_be_read_in_both_languages() {
        let go = ["key", "len(kv.shards[key])", "*args", "rf.log[len(rf.log)-1].Term", "rf.log[1:]", "m[\"a b\"]"];
        let more_go = ["msg.Command.(Op).Key", "a < -1 || !(b >= c%2)", " größe "];
        let rust = ["self.log.len()", "&self.log[..n + 1]", "pair.0", "self.role == Role::Leader", "self.last"];
        for text in go.into_iter().chain(more_go).chain(rust) {
            assert_eq!(read_only(text), Ok(text));
        }
    }

    #[test]
    fn nothing_else_can_be_run() {
        let calls = ["f()", "f (x)", "(f)(x)", "fs[0](x)", "f::<T>(x)", "rf.persist()", "x.len(y)", "x.len()()"];
        let hidden_calls = ["len(f())", "a[f()]", "a[1:f()]", "pkg.len(x)", "pkg::len(x)", "x.(T)(y)", "len(x)(y)"];
        let macros = ["m!(x)", "m![x]", "m! {x}"];
        let effects = ["x = 1", "x += 1", "x++", "<-ch", "ch<-1", "x.await", "return -1", "x?", "&mut x"];
        let blocks = ["func() int { return 1 }()", "{ x }", "|| x", "T{a: 1}"];
        let escapes = ["x); f(", "x, y", "x //y", "x /*y", "x\ny", "\"\\\"\"", "\"{x}\"", "r\"a\"", "'a'", "`a`"];
        let others = ["", "(x", "a.go:1", "a[]"];
        for text in [&calls[..], &hidden_calls, &macros, &effects, &blocks, &escapes, &others].concat() {
            assert!(read_only(text).is_err(), "{text}");
        }
        assert!(read_only(&"(".repeat(100_000)).is_err());
        assert!(read_only("a + rf.persist()").unwrap_err().contains("after `a + rf.persist`"));
    }
}

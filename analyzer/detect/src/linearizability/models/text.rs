//! A persistent append-only string, used as the state of the key-value model in the linearizability checker.
//!
//! The search keeps many states that differ by one append. Each shares its prefix with the previous state, so it costs
//! only the memory of the last piece.

use std::cell::RefCell;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::rc::Rc;

use rustc_hash::FxHasher;

/// A string stored as a list of appended pieces. Two texts are equal if their pieces are equal.
#[derive(Clone, Default)]
pub struct Text(Option<Rc<Piece>>);

struct Piece {
    before: Text,
    text: Rc<str>,
    /// How long the text is up to here, in bytes.
    len: usize,
    hash: u64,
    /// A string that this text is known to be a prefix of. After an append, only the new piece has to be compared with
    /// it.
    begins: RefCell<Option<Rc<str>>>,
}

impl Text {
    /// Creates a text from one piece.
    pub fn new(text: &Rc<str>) -> Self {
        Text::default().append(text)
    }

    /// Returns this text with one more piece.
    pub fn append(&self, text: &Rc<str>) -> Text {
        if text.is_empty() {
            return self.clone();
        }
        let mut hasher = FxHasher::default();
        (self.0.as_ref().map_or(0, |last| last.hash), text).hash(&mut hasher);
        let piece = Piece {
            before: self.clone(),
            text: Rc::clone(text),
            len: self.len() + text.len(),
            hash: hasher.finish(),
            begins: RefCell::default(),
        };
        Text(Some(Rc::new(piece)))
    }

    /// Returns the length in bytes.
    pub fn len(&self) -> usize {
        self.0.as_ref().map_or(0, |last| last.len)
    }

    /// Returns whether the text is empty.
    pub fn is_empty(&self) -> bool {
        self.0.is_none()
    }

    /// Returns whether this text is a prefix of `whole`.
    pub fn begins(&self, whole: &Rc<str>) -> bool {
        let bytes = whole.as_bytes();
        for piece in self.pieces() {
            if piece.begins.borrow().as_ref().is_some_and(|known| Rc::ptr_eq(known, whole)) {
                break;
            }
            if bytes.get(piece.len - piece.text.len()..piece.len) != Some(piece.text.as_bytes()) {
                return false;
            }
        }
        if let Some(last) = &self.0 {
            *last.begins.borrow_mut() = Some(Rc::clone(whole));
        }
        true
    }

    /// Its pieces, the last first.
    fn pieces(&self) -> impl Iterator<Item = &Rc<Piece>> {
        std::iter::successors(self.0.as_ref(), |piece| piece.before.0.as_ref())
    }
}

impl PartialEq for Text {
    fn eq(&self, other: &Text) -> bool {
        let (mut ours, mut theirs) = (self.pieces(), other.pieces());
        loop {
            match (ours.next(), theirs.next()) {
                (None, None) => return true,
                (Some(one), Some(other)) if Rc::ptr_eq(one, other) => return true,
                (Some(one), Some(other)) if one.hash == other.hash && one.text == other.text => {}
                _ => return false,
            }
        }
    }
}

impl Eq for Text {}

impl Hash for Text {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        hasher.write_u64(self.0.as_ref().map_or(0, |last| last.hash));
    }
}

impl Drop for Text {
    /// Drops the pieces in a loop, because recursion could overflow the stack.
    fn drop(&mut self) {
        let mut next = self.0.take();
        while let Some(mut piece) = next.and_then(Rc::into_inner) {
            next = piece.before.0.take();
        }
    }
}

impl fmt::Display for Text {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let pieces: Vec<_> = self.pieces().collect();
        pieces.iter().rev().try_for_each(|piece| out.write_str(&piece.text))
    }
}

impl fmt::Debug for Text {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{:?}", self.to_string())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(pieces: &[&str]) -> Text {
        pieces.iter().fold(Text::default(), |text, piece| text.append(&Rc::from(*piece)))
    }

    #[test]
    fn a_text_knows_what_begins_with_it() {
        let whole: Rc<str> = "abcde".into();
        let ab = text(&["a", "", "b"]);
        assert!(Text::default().begins(&whole) && ab.begins(&whole) && ab.begins(&whole));
        let abc = ab.append(&Rc::from("c"));
        assert!(abc.begins(&whole) && !ab.append(&Rc::from("d")).begins(&whole));
        assert!(!abc.begins(&Rc::from("ab")) && !abc.append(&Rc::from("dex")).begins(&whole));
        assert_eq!((abc.to_string(), abc.len()), ("abc".to_owned(), 3));
        assert_eq!(abc, text(&["a", "b", "c"]));
        assert_ne!(abc, text(&["a", "b"]));
    }

    #[test]
    fn a_million_pieces_are_given_back() {
        let piece: Rc<str> = "x".into();
        let long = (0..1_000_000).fold(Text::default(), |text, _| text.append(&piece));
        assert_eq!(long.len(), 1_000_000);
    }
}

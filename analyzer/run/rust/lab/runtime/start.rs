//! Notes the calls of Raft's `start`, and what they return.

use std::any::type_name;
use std::fmt::Debug;

use crate::message::fields;
use crate::notes::note;
use crate::protocol::Kind;
use crate::{reader, sites};

pub fn begins() {
    note(Kind::Submit, &[], &[]);
}

/// Wraps the pair in an `Ok((index, term))`, which may become the result of `start`.
pub fn result<T>(line: &str, pair: T) -> T {
    if type_name::<T>() == type_name::<(u64, u64)>() {
        // SAFETY: that is its type.
        note_result(line, unsafe { &*std::ptr::from_ref(&pair).cast::<(u64, u64)>() }.0);
    }
    pair
}

fn note_result(line: &str, index: u64) {
    note(Kind::MakeIndex, &[index as i64], &[line]);
}

/// Ends a call that has accepted its command. `data` is the encoding of that.
pub fn accepts(line: &str, index: u64, command: &dyn Debug, data: &[u8]) {
    // The tester's calls have no site.
    let caller = sites::blamed();
    let content = if caller.is_empty() { String::new() } else { fields(command) };
    note(Kind::Accept, &[index as i64, reader::digest(data)], &[line, &caller, &content]);
}

//! A map from keys to stacks of row numbers, used to track what is still open during a scan of a trace.
//!
//! For example, the key can be a task and a lock, and the stack that task's unreleased holds of the lock. Rows that
//! have since been closed are removed lazily, when they reach the top.

use std::hash::Hash;

use rustc_hash::FxHashMap;

/// Stacks whose rows expire. An empty stack is removed and a stack of one row does not allocate, so short tasks are cheap.
#[derive(Debug)]
pub struct Stacks<K> {
    /// The top row and the rows below it.
    stacks: FxHashMap<K, (u32, Vec<u32>)>,
}

impl<K> Default for Stacks<K> {
    fn default() -> Self {
        Stacks { stacks: FxHashMap::default() }
    }
}

impl<K: Eq + Hash> Stacks<K> {
    /// Puts `row` on top of the stack of `key`.
    pub fn push(&mut self, key: K, row: u32) {
        let stack = self.stacks.entry(key);
        stack.and_modify(|(top, below)| below.push(std::mem::replace(top, row))).or_insert((row, Vec::new()));
    }

    /// Pops expired rows and returns the first live one, which stays on the stack.
    pub fn top(&mut self, key: K, is_live: impl Fn(usize) -> bool) -> Option<u32> {
        let (top, below) = self.stacks.get_mut(&key)?;
        while !is_live(*top as usize) {
            let Some(next) = below.pop() else {
                self.stacks.remove(&key);
                return None;
            };
            *top = next;
        }
        Some(*top)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn expired_rows_and_empty_stacks_are_removed() {
        let mut stacks = Stacks::default();
        (0..4).for_each(|row| stacks.push('a', row));
        assert_eq!(stacks.top('a', |row| row < 2), Some(1));
        assert_eq!(stacks.top('a', |_| true), Some(1));
        assert_eq!(stacks.top('b', |_| true), None);
        assert_eq!(stacks.top('a', |_| false), None);
        assert!(stacks.stacks.is_empty());
    }
}

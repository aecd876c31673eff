//! Finds what has changed in the maps from text to text that a key/value server has.

use std::collections::BTreeMap;

/// A difference between two readings.
pub(crate) enum Change {
    /// The first reading of a map.
    Found(&'static str),
    /// A key that was removed has no value.
    Key { table: &'static str, key: String, value: Option<String> },
}

/// The content of each map at its latest reading. A `HashMap` here would change the order of the program's own.
#[derive(Default)]
pub(crate) struct Tables {
    known: BTreeMap<&'static str, BTreeMap<String, String>>,
    pub(crate) changes: Vec<Change>,
}

impl Tables {
    pub(crate) fn compare(&mut self, table: &'static str, pairs: &[(&String, &String)]) {
        let Some(known) = self.known.get_mut(table) else {
            self.known.insert(table, pairs.iter().map(|(key, value)| ((*key).clone(), (*value).clone())).collect());
            return self.changes.push(Change::Found(table));
        };
        for &(key, value) in pairs {
            if known.get(key) != Some(value) {
                known.insert(key.clone(), value.clone());
                self.changes.push(Change::Key { table, key: key.clone(), value: Some(value.clone()) });
            }
        }
        if known.len() > pairs.len() {
            known.retain(|key, _| {
                let is_kept = pairs.iter().any(|(other, _)| *other == key);
                self.changes.extend((!is_kept).then(|| Change::Key { table, key: key.clone(), value: None }));
                is_kept
            });
        }
    }
}

/// A long value becomes `LENGTH:…END`, as in a Go lab.
pub(crate) fn summary(value: &str) -> String {
    const MAX_END: usize = 64;
    let start = (value.len().saturating_sub(MAX_END)..).find(|start| value.is_char_boundary(*start)).unwrap_or(0);
    if start == 0 { value.into() } else { format!("{}:…{}", value.len(), &value[start..]) }
}

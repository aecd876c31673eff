//! Reads `values.texts`, which has the long strings of a recording, and the structs that are keys of maps.
//!
//! `go/rt/values_texts.go` writes it. A missing or damaged file only leaves texts unknown.

use std::borrow::Cow;
use std::path::Path;

use rustc_hash::FxHashMap;

use crate::values::files;
use crate::values::log::Record;

const MAX_BYTES: u64 = 64 << 20;
/// Stands in place of a key's type.
const STRING: u32 = 0;

/// The texts by their type and the summary in their records.
#[derive(Default)]
pub(super) struct Texts(FxHashMap<(u32, u64), String>);

impl Texts {
    pub(super) fn read(directory: &Path) -> Texts {
        Texts::parse(&files::read(&directory.join(files::TEXTS), MAX_BYTES).unwrap_or_default())
    }

    pub(super) fn parse(bytes: &[u8]) -> Texts {
        let mut texts = FxHashMap::default();
        let mut rest = bytes.get(8..).unwrap_or_default();
        while let Some((summary, tail)) = rest.split_first_chunk()
            && let Some((of, tail)) = tail.split_first_chunk()
            && let Some((length, tail)) = tail.split_first_chunk()
            && let Some((text, tail)) = tail.split_at_checked(u32::from_le_bytes(*length) as usize)
            && !text.is_empty()
        {
            let key = (u32::from_le_bytes(*of), u64::from_le_bytes(*summary));
            texts.insert(key, String::from_utf8_lossy(text).into_owned());
            rest = tail;
        }
        Texts(texts)
    }

    /// The whole string of a record. The error has its two ends, if nothing more was recorded.
    pub(super) fn string(&self, record: Record) -> Result<Cow<'_, str>, String> {
        let bytes = record.text();
        let length = (record.summary() >> 32) as usize;
        if let Some(whole) = bytes.get(..length) {
            return Ok(String::from_utf8_lossy(whole).into_owned().into());
        }
        match self.0.get(&(STRING, record.summary())) {
            Some(text) => Ok(text.into()),
            None => {
                let (first, last) = bytes.split_at(bytes.len() / 2);
                Err(format!("{}…{}", String::from_utf8_lossy(first), String::from_utf8_lossy(last)))
            }
        }
    }

    /// The fields of the struct that a record has as a key.
    pub(super) fn key(&self, record: Record) -> Option<&str> {
        self.0.get(&(record.shown_type().into(), record.summary())).map(String::as_str)
    }
}

//! Reads and writes JSON Lines traces (`.jsonl`), which any language can emit.
//!
//! # Reading
//! - An optional header has the keys `peerscope` (the version, 1) and `unit`; unknown keys become metadata.
//! - Each line, or each element of a JSON array, is one event of at most [`MAX_LINE`] bytes. Log prefixes, other output,
//!   `\r\n` and a UTF-8 byte order mark are skipped.
//! - Other spellings of names, values and times are normalized, and implicit runs, tests and restarts are made explicit;
//!   see `docs/reference/trace-format.md`. What is ambiguous is listed in [`crate::header::TraceHeader::ambiguities`].
//! - `ts peer test cluster inc term task` form the event's envelope, in any order; `null` means unknown. An envelope
//!   field of the wrong type is kept as an ordinary field.
//! - Unknown kinds and fields are kept, nested up to [`crate::value::MAX_DEPTH`] deep. The last of duplicate keys wins.
//! - Ids, counts, terms and indexes may be strings or numbers: `4` equals `"4"`. Integers from `i64::MIN` to `u64::MAX`
//!   are exact; other numbers are 64-bit floats.
//! - An invalid line is reported, and a `lost` event takes its place. A missing `ts` is replaced by that of the previous
//!   event.
//!
//! # Canonical output
//! [`LineWriter`] writes ids as strings and keys in this order: `ts sim test cluster peer inc term task kind`, the
//! kind's fields, `src level topic restored`, then unknown fields. Normalized events round-trip byte for byte. Non-finite
//! floats become `"NaN"`, `"inf"` or `"-inf"`, and values nested too deeply become `"..."`. A field named like an
//! envelope field is written only if the envelope lacks it.

mod arrange;
mod assemble;
mod blocks;
mod builder;
mod extract;
mod header;
mod lines;
mod nested;
mod normalize;
mod plain;
mod plan;
mod read;
mod scan;
mod spelling;
mod time;
mod trouble;
mod write;

#[doc(hidden)]
pub use builder::Builder;
pub use read::{MAX_LINE, Reader, is_trace, read};
pub use write::LineWriter;

//! The native `.pscope` format, readable up to the last committed record however the process ended. This module is
//! intended for Peerscope's own crates; other emitters should write JSON Lines.
//!
//! # Grammar
//!
//! Fixed-width integers are little-endian; `varint` is [`crate::varint`]'s, `any` and `text` are
//! [`crate::value`]'s.
//!
//! ```text
//! file       := head chunk*                        head: 4096 bytes; every chunk: `chunk_size` bytes
//! head       := magic:byte{8} version:u32 chunk_size:u32 body_len:u32 crc:u32
//!               lost_events:u64 lost_bytes:u64 chunks:u32 newest:u32 overwritten:u64{3} stop zero{40} body:any zero*
//!               crc = CRC-32 of version, chunk_size, body_len and body; the counters after it may change while the
//!               program runs; chunks = 0 while the file is open, then the number of its chunks + 1; newest = the number
//!               of the newest chunk of role 2 or 3, + 1; overwritten = events, bytes, and the ticks of the latest of them;
//!               body = a map of `tick` ("ns" or "counter"), `start host boot pid clock one_writer`.
//!               In version 1, body stands in the place of newest and what follows it is zero
//! stop       := zero{16} | at_ns:u64 why:u32 crc:u32   written by a supervisor that ended the process; crc = CRC-32 of both;
//!               read as the free values `stopped_at` and `stopped_why` ([`crate::header::Stopped`])
//! census     := crc:u32 words:u32 at_ns:u64 untracked:u64 running:u64 parked:u64*   at byte 3072 of the head, or zero; rewritten
//!               while the program runs; crc = CRC-32 of all after `words`; see [`Census`]
//! chunk      := magic:u32 role:u32 number:u32 crc:u32 generation:u64 base_ticks:u64 base_ns:u64 previous:u32 zero{4}
//!               committed:u32 sealed:u32 payload_crc:u32 zero{4} payload
//!               crc = CRC-32 of all before `committed` but itself; number = place in the file, from 0;
//!               generation = the order in which chunks were taken; a chunk whose magic is zero is unused;
//!               previous = of role 2 or 3: the number of the chunk of role 2 or 3 before it, + 1
//! payload    := record* (role 1) | definition* (role 2) | slot* (role 3); its first `committed` bytes count.
//!               sealed = 1: nobody writes here any more, and payload_crc = CRC-32 of those bytes
//! record     := shape:varint delta:varint value*   shape >= 4; the time is `delta` ticks after the one before it in
//!                                                  the chunk (the first: after base_ticks); values by the shape
//!             | 1 context:varint term              from here on, records belong to this context and term
//!             | 3 task:varint                      from here on, until the next context, records belong to this task of it.
//!                                                  Before version 3, contexts named all tasks, and 3 could be a shape
//!             | 2 term                             from here on, records carry this term
//!             | 0 simulated                        from here on, records carry this simulated time
//! term       := varint                             0 = unknown, otherwise the term + 1
//! simulated  := varint                             1 = unknown, otherwise ns + 2; never 0, so that zeros are no records
//! definition := length:u32 crc:u32 body            crc = CRC-32 of body, which has `length` bytes
//! slot       := more:u32 zero{4} task:u64 zero{48} pin{13}    1,216 bytes; more = holds beyond the pins that there are; task =
//!                                                  whose slot it is, 0 before version 3. Pins: the task's first record, four
//!                                                  for waits (128 bytes each), eight for holds (64 bytes)
//! pin        := state:u64 ticks:u64 term:u64 context:u32 shape:u32 values
//!               the highest bit of shape: a task:varint stands before the values. state = 0: empty; else the low half of ticks (high half), 0xa5, length of the values ([`slot::pin_state`])
//! body       := 1 id:varint text                   a string
//!             | 2 id:varint kind:text field*       a shape (fields up to the end of the body)
//!             | 3 id:varint any{5}                 a context: test, cluster, peer, incarnation, task; null = unknown
//!             | 4 key:text any                     a free key/value of the run
//!             | 5 ticks:varint ns:varint           the clock was read: both at the same moment
//!             | 6 ticks:varint 1 context term [3 task] shape 0 value*   a record that stays, whatever a ring overwrites
//! field      := name:text tag:byte [any | count:varint field{count}]    any after tag 0, fields after tag 8
//! ```
//!
//! # Crash safety
//!
//! The file is mapped shared, so every store is in the kernel's page cache the moment it retires; only a loss of power
//! takes it away. A chunk has one writer at a time. The writer stores a record's bytes and then, with *release*, the
//! new `committed`; a reader that loads `committed` with *acquire* (or by a `read` of the file, later than that store)
//! therefore sees whole records only. A definition is committed before the first record that uses it, so a reader that
//! reads definitions *after* records finds them all. The length of a chunk whose writer died is its `committed`.
//!
//! # Ring mode
//!
//! A ring reuses the oldest sealed event chunk. It first counts the chunk's records as overwritten, records their
//! latest timestamp and clears the chunk's magic; the new owner has a higher generation. Definitions and slots are
//! never overwritten, so a reader still knows object names and what each live task holds and waits for. Task ids are
//! stored per chunk and object names in reusable slots, so the file does not grow with the number of tasks and objects
//! ever created.
//!
//! # Corruption
//!
//! A sealed chunk with a wrong checksum is skipped. An unsealed chunk (in use when the process ended) has no checksum.
//! It is read up to a run of zeros, and skipped if it has any other invalid record. Each definition has its own
//! checksum. [`Image::read`] reports what it skipped, with offsets, and puts `lost` events in its place.

mod builder;
mod census;
mod chunk;
pub(crate) mod damage;
mod definition;
mod file;
mod image;
mod put_back;
mod reader;
mod record;
mod restate;
mod siblings;
pub mod slot;
mod stop;

pub use crate::corrupt::Corrupt;
pub use crate::table::{Sparse, Strings};
pub use builder::{EventHead, ImageBuilder};
pub use census::Census;
pub use chunk::{CHUNK_HEAD, ChunkHead, ChunkRole, offset as chunk_offset};
pub use definition::{Context, Definition, Tables};
pub use file::{
    CHUNKS_OFFSET, FILE_HEAD, FileHead, HEAD_CRC_OFFSET, LOST_EVENTS_OFFSET, NEWEST_OFFSET, OVERWRITTEN_OFFSET,
    Overwritten, Tick,
};
pub use image::{Clock, EventChunk, Image, Problem, ProblemKind, ReadError};
pub use record::{
    CONTEXT, FIRST_SHAPE, RawRecord, Records, SIMULATED, TASK, TERM, put_context, put_head, put_simulated, put_task,
    put_term,
};
#[doc(hidden)]
pub use siblings::siblings;

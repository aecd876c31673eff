//! The interface through which generated code reports the fields of a solution.

use std::any::Any;
use std::hash::{DefaultHasher, Hasher};
use std::sync::{Arc, LockResult, PoisonError, Weak};

use crate::protocol::{KEYS, Key};
use crate::tables::Tables;

/// A larger key in a map of followers is not the position of a peer.
const MAX_PEERS: usize = 64;

unsafe extern "C" {
    fn memcmp(one: *const u8, other: *const u8, length: usize) -> i32;
    fn memcpy(to: *mut u8, from: *const u8, length: usize) -> *mut u8;
}

/// A type that holds Raft's state or a server's store, or an `ApplyMsg`. The command generates the implementations.
pub trait Probe {
    fn read(&self, reader: &mut Reader);
}

/// Gives access to `get_mut` of a lock or an atomic value, with which its content is read without a step of the schedule.
///
/// # Safety
/// No other thread may run, and nothing may be written through the result. The caller and the code that holds the lock must
/// be compiled without optimization, because this reference is not the only one.
#[allow(clippy::mut_from_ref, invalid_reference_casting)]
pub unsafe fn peek<T>(cell: &T) -> &mut T {
    // SAFETY: the caller's promise.
    unsafe { &mut *std::ptr::from_ref(cell).cast_mut() }
}

/// What `get_mut` returns.
pub trait Content<'a> {
    type Target;
    fn into_shared(self) -> &'a Self::Target;
}

impl<'a, T> Content<'a> for &'a mut T {
    type Target = T;
    fn into_shared(self) -> &'a T {
        self
    }
}

impl<'a, T> Content<'a> for LockResult<&'a mut T> {
    type Target = T;
    fn into_shared(self) -> &'a T {
        self.unwrap_or_else(PoisonError::into_inner)
    }
}

pub fn content<'a, C: Content<'a>>(content: C) -> &'a C::Target {
    content.into_shared()
}

/// State behind an `Arc`, which can be read from anywhere for as long as it lives.
pub(crate) struct Anchor {
    pub(crate) address: usize,
    function: usize,
    life: Weak<dyn Any>,
    read: Box<dyn Fn(&mut Reader)>,
}

/// What one reading has found, and what it needs to know of the earlier ones.
#[derive(Default)]
pub struct Reader {
    pub(crate) values: [Vec<i64>; KEYS],
    pub(crate) is_read: [bool; KEYS],
    pub(crate) data: Vec<u8>,
    pub(crate) anchors: Vec<Anchor>,
    /// If this is set, the reading only collects the addresses of anchors.
    pub(crate) addresses: Option<Vec<usize>>,
    /// The memory of the log's entries. Comparing that is much faster than reading each of them.
    log_image: Option<Vec<u8>>,
    /// The numbers of each [`Kind::Log`](crate::protocol::Kind::Log) that is due.
    pub(crate) log_changes: Vec<Vec<i64>>,
    pub(crate) tables: Tables,
}

/// Stands for the bytes of a command.
pub(crate) fn digest(bytes: &[u8]) -> i64 {
    let mut hasher = DefaultHasher::new();
    hasher.write(bytes);
    if bytes.is_empty() { 0 } else { (hasher.finish() >> 32) as i64 }
}

impl Reader {
    /// Reports that there is no value, as in a `None`.
    pub fn absent(&mut self, key: Key) {
        self.is_read[key as usize] = true;
        self.values[key as usize].clear();
    }

    /// Reports a value. `position` is that of a follower, or else 0.
    pub fn put(&mut self, key: Key, position: usize, value: i64) {
        self.is_read[key as usize] = true;
        let values = &mut self.values[key as usize];
        if position < MAX_PEERS {
            values.resize(values.len().max(position + 1), -1);
            values[position] = value;
        }
    }

    pub fn bytes(&mut self, key: Key, bytes: &[u8]) {
        self.put(key, 0, digest(bytes));
        if !bytes.is_empty() {
            bytes.clone_into(&mut self.data);
        }
    }

    /// Reports a map of a key/value server.
    pub fn table(&mut self, name: &'static str, pairs: &mut dyn Iterator<Item = (&String, &String)>) {
        self.tables.compare(name, &Vec::from_iter(pairs));
    }

    pub(crate) fn get(&self, key: Key) -> Option<i64> {
        self.values[key as usize].first().copied()
    }

    pub fn shared<T: 'static>(&mut self, shared: &Arc<T>, read: fn(&T, &mut Reader)) {
        let pointer = Arc::as_ptr(shared);
        let (address, function) = (pointer as usize, read as usize);
        if let Some(addresses) = &mut self.addresses {
            return addresses.push(address);
        }
        if !self.has_anchor(address, function) {
            // SAFETY: `read_anchors` calls this only while the value is alive.
            let read = Box::new(move |reader: &mut Reader| read(unsafe { &*pointer }, reader));
            let life: Weak<T> = Arc::downgrade(shared);
            self.add_anchor(Anchor { address, function, life, read });
        }
        read(shared, self);
    }

    fn has_anchor(&self, address: usize, function: usize) -> bool {
        self.anchors.iter().any(|anchor| (anchor.address, anchor.function) == (address, function))
    }

    /// It replaces the anchor that the same field had before.
    fn add_anchor(&mut self, anchor: Anchor) {
        self.anchors.retain(|old| old.function != anchor.function);
        self.anchors.push(anchor);
    }

    pub(crate) fn read_anchors(&mut self) {
        let mut position = 0;
        while let Some(anchor) = self.anchors.get(position) {
            if anchor.life.strong_count() > 0 {
                let read: *const dyn Fn(&mut Reader) = &*anchor.read;
                // SAFETY: the function is boxed, and replaces only the anchors of the fields inside its own.
                unsafe { (*read)(self) };
            }
            position += 1;
        }
    }

    /// Reports the log, which a `VecDeque` has in two parts.
    pub fn log<E>(&mut self, (front, back): (&[E], &[E]), read: fn(&E, &mut Reader)) {
        let parts = [(front.as_ptr().cast(), front.len()), (back.as_ptr().cast(), back.len())];
        // SAFETY: `compare_log` passes the address of an entry.
        self.compare_log(parts, size_of::<E>(), &|entry, reader| read(unsafe { &*entry.cast() }, reader));
    }

    fn compare_log(&mut self, parts: [(*const u8, usize); 2], size: usize, read: &dyn Fn(*const u8, &mut Reader)) {
        if self.addresses.is_some() {
            return;
        }
        let is_first = self.log_image.is_none();
        let mut image = self.log_image.take().unwrap_or_default();
        let [(front, split), (back, rest)] = parts;
        let (length, old_length) = (split + rest, image.len() / size);
        let entry = |position: usize| match position.checked_sub(split) {
            None => front.wrapping_add(position * size),
            Some(position) => back.wrapping_add(position * size),
        };
        // SAFETY: each range is inside one part and inside the image. The C library may read padding.
        let is_same = |from: usize, to: usize| unsafe {
            memcmp(entry(from), image[from * size..].as_ptr(), (to - from) * size) == 0
        };
        let mut kept = length.min(old_length);
        if [(0, split.min(kept)), (split, kept)].iter().any(|(from, to)| from < to && !is_same(*from, *to)) {
            kept = (0..kept).take_while(|position| is_same(*position, position + 1)).count();
        }
        if is_first || kept < length.max(old_length) {
            image.resize(length * size, 0);
            let mut numbers = vec![kept as i64];
            for position in kept..length {
                // SAFETY: as above.
                unsafe { memcpy(image[position * size..].as_mut_ptr(), entry(position), size) };
                read(entry(position), self);
                numbers.extend(
                    [Key::EntryTerm, Key::EntryIndex, Key::EntryCommand].map(|key| self.get(key).unwrap_or(-1)),
                );
            }
            self.log_changes.push(numbers);
        }
        self.log_image = Some(image);
    }
}

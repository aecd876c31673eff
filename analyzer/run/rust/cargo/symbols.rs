//! Reads a binary's debug information: which return addresses are in the user's code, and what that code calls.

use std::collections::BTreeMap;
use std::ffi::CStr;
use std::path::{Path, PathBuf};
use std::slice;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use addr2line::Loader;
use addr2line::gimli::ReaderOffset;
use peerscope_trace::parallel::lock;
use rustc_hash::FxHashMap;

use super::functions;
use super::lock_class::{self, LockClass};
use super::protocol::{self, Origin, Place};
use super::source::Source;
use super::value::intern;
use crate::rust::probes::Columns;

/// What is at one return address.
#[derive(Default)]
struct Frame {
    place: Place,
    /// "file:line", if it is the user's.
    src: Option<&'static str>,
    /// Otherwise the innermost "file:line" in a dependency, if there is one.
    library_src: Option<Arc<str>>,
    library_hash: u64,
    /// The innermost "file:line" in test code. The function at `src` can be inlined there.
    test_src: Option<Arc<str>>,
    /// The path of the outermost function, or of the outermost one that is inlined into the user's.
    function: Option<Arc<str>>,
    /// The offset of that function's entry in its unit of the debug information.
    entry: Option<usize>,
    /// The path of the user's function at `src`.
    own_function: String,
}

impl Frame {
    fn with_test(self, test_src: Option<Arc<str>>) -> Frame {
        let library_hash = self.library_src.as_deref().map_or(0, protocol::hash);
        Frame { place: Place { is_in_test: test_src.is_some(), ..self.place }, test_src, library_hash, ..self }
    }
}

#[derive(Default)]
struct Cache {
    /// Is opened on demand, because a suite can have hundreds of binaries.
    loader: Option<Loader>,
    frames: FxHashMap<u32, Frame>,
    /// Their addresses, in the order in which they were read.
    addresses: Vec<u32>,
    has_been_asked: bool,
    /// By the addresses of a call's [`Origin`].
    lock_classes: FxHashMap<[u32; 2], Option<LockClass>>,
}

impl Cache {
    /// The answer for these known addresses.
    fn encode(&self, addresses: &[u32]) -> Vec<u8> {
        let words = addresses.iter().flat_map(|address| {
            let frame = &self.frames[address];
            let [line, rest] = frame.place.encode();
            [u64::from(*address), line, rest, frame.library_hash]
        });
        [addresses.len() as u64].into_iter().chain(words).flat_map(u64::to_ne_bytes).collect()
    }
}

pub(crate) struct Symbols {
    binary: PathBuf,
    /// The user's code is in the workspace, and not in its build directory.
    root: PathBuf,
    target: PathBuf,
    /// The root without symbolic links, as debug information has it.
    real_root: PathBuf,
    cache: Mutex<Cache>,
    source: Mutex<Source>,
    environment_lock: OnceLock<u64>,
    /// By file, how edits have moved the code in its lines.
    columns: BTreeMap<String, Columns>,
}

impl Symbols {
    pub(super) fn new(binary: &Path, root: &Path, target: &Path) -> Symbols {
        Symbols {
            binary: binary.into(),
            root: root.into(),
            target: target.into(),
            real_root: root.canonicalize().unwrap_or(root.into()),
            cache: Mutex::default(),
            source: Mutex::default(),
            environment_lock: OnceLock::new(),
            columns: BTreeMap::new(),
        }
    }

    /// Those of a `binary` that was built from edited copies. They give the same answers for the same code.
    pub(super) fn of_copy(&self, binary: &Path, columns: BTreeMap<String, Columns>) -> Symbols {
        Symbols { columns, ..Symbols::new(binary, &self.root, &self.target) }
    }

    fn original_column(&self, src: &str, column: u32) -> Option<usize> {
        let (file, line) = src.rsplit_once(':')?;
        Some(self.columns.get(file)?.original(line.parse().ok()?, column as usize))
    }

    fn cache(&self) -> MutexGuard<'_, Cache> {
        self.cache.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the address of the lock with which `std` guards the environment, or 0.
    pub(super) fn environment_lock(&self) -> u64 {
        // In both manglings, each part of a path follows its length.
        let is_lock = |name: &str| name.contains("8ENV_LOCK") && name.contains("3std3sys");
        *self.environment_lock.get_or_init(|| find_symbol(&self.binary, is_lock).unwrap_or(0))
    }

    /// Frees the debug information. The answers so far are kept.
    pub(super) fn close(&self) {
        self.cache().loader = None;
    }

    /// The answer to one of the scheduler's questions.
    pub(super) fn answer(&self, address: u32) -> Vec<u8> {
        let cache = &mut *self.cache();
        cache.has_been_asked = true;
        if address != 0 && !cache.frames.contains_key(&address) {
            cache.loader = cache.loader.take().or_else(|| Loader::new(&self.binary).ok());
            let frame = cache
                .loader
                .as_ref()
                .map(|loader| self.read(loader, address).with_test(self.find_test_line(loader, address)));
            cache.frames.insert(address, frame.unwrap_or_default());
            cache.addresses.push(address);
        }
        cache.encode(if address == 0 { &cache.addresses } else { slice::from_ref(&address) })
    }

    /// Whether a process of the binary has started the scheduler.
    pub(super) fn has_been_asked(&self) -> bool {
        self.cache().has_been_asked
    }

    /// An answer with all known addresses but the first `count`, and the number of all.
    pub(super) fn known_after(&self, count: usize) -> (Vec<u8>, usize) {
        let cache = self.cache();
        (cache.encode(&cache.addresses[count..]), cache.addresses.len())
    }

    fn read(&self, loader: &Loader, address: u32) -> Frame {
        // The call is just before the address to which it returns.
        let (address, mut result) = (u64::from(address) - 1, Frame::default());
        let mut frames = loader.find_frames(address).ok();
        while let Some(frame) = frames.as_mut().and_then(|frames| frames.next().ok()?) {
            let name = frame.function.as_ref().and_then(|function| function.demangle().ok());
            let path = functions::path(&name.unwrap_or_default());
            let mut place = functions::classify(&path);
            let in_library = frame.location.as_ref().and_then(|it| library_line(it.file?, it.line?));
            let location = frame.location.filter(|_| !place.is_tracked && !path.starts_with("peerscope_format::"));
            if let Some((src, column)) = location.and_then(|it| Some((self.own_line(it.file?, it.line?)?, it.column))) {
                let column = column.unwrap_or(0);
                let column = self.original_column(&src, column).unwrap_or(column as usize) as u16;
                let is_await = lock(&self.source).is_await(&self.root, &src, column.into());
                place = Place { line: protocol::hash(&src), column, is_await, ..Place::default() };
                return Frame {
                    place: result.place.called_from(place),
                    src: Some(intern(&src)),
                    library_src: None,
                    own_function: path,
                    ..result
                };
            }
            let library_src = result.library_src.or(in_library);
            result = Frame {
                place: result.place.called_from(place),
                library_src,
                function: Some(path.into()),
                entry: frame.dw_die_offset.map(|offset| ReaderOffset::into_u64(offset.0) as usize),
                ..Frame::default()
            };
        }
        result
    }

    fn find_test_line(&self, loader: &Loader, address: u32) -> Option<Arc<str>> {
        let mut frames = loader.find_frames(u64::from(address) - 1).ok()?;
        std::iter::from_fn(|| frames.next().ok()?).find_map(|frame| {
            let (file, line) = frame.location.and_then(|it| it.file.zip(it.line))?;
            let src = self.own_line(file, line)?;
            lock(&self.source).is_test(&self.root, &src).then(|| src.into())
        })
    }

    /// "file:line" as in the message of a panic, if the file is the user's.
    fn own_line(&self, file: &str, line: u32) -> Option<String> {
        // A path is relative if the build has remapped it.
        let file = self.root.join(Path::new(file).strip_prefix(&self.real_root).unwrap_or(file.as_ref()));
        let relative =
            file.strip_prefix(&self.root).ok().filter(|_| !file.starts_with(&self.target) && file.is_file())?;
        // `cargo vendor` leaves this file in each crate, and a registry this one.
        let is_dependency =
            |directory: &Path| [".cargo-checksum.json", ".cargo-ok"].iter().any(|it| directory.join(it).exists());
        let mut directories = file.ancestors().skip(1).take_while(|directory| *directory != self.root);
        (!directories.any(is_dependency)).then(|| format!("{}:{line}", relative.display()))
    }

    /// The user's line at `origin`.
    pub(super) fn src(&self, origin: Origin) -> Option<&'static str> {
        self.cache().frames.get(&origin.caller)?.src
    }

    /// The test's line at a return address.
    pub(super) fn test_src(&self, address: u32) -> Option<Arc<str>> {
        self.cache().frames.get(&address)?.test_src.clone()
    }

    /// The line at `origin`, if that is in a dependency. Only the origin of a choice can be.
    pub(super) fn library_src(&self, origin: Origin) -> Option<Arc<str>> {
        self.cache().frames.get(&origin.caller)?.library_src.clone()
    }

    /// The path of the function that the user's code has called at `origin`.
    pub(super) fn callee(&self, origin: Origin) -> Option<Arc<str>> {
        let cache = self.cache();
        let function = |address| cache.frames.get(&address)?.function.clone();
        function(origin.caller).or_else(|| function(origin.callee)).filter(|_| origin.caller != 0)
    }

    /// What the call at `origin` says about the class of its lock. It says nothing unless it is a lock's own method.
    pub(super) fn lock_class(&self, origin: Origin) -> Option<LockClass> {
        let Cache { frames, lock_classes, .. } = &mut *self.cache();
        *lock_classes.entry([origin.caller, origin.callee]).or_insert_with(|| self.read_lock_class(frames, origin))
    }

    fn read_lock_class(&self, frames: &FxHashMap<u32, Frame>, origin: Origin) -> Option<LockClass> {
        let caller = frames.get(&origin.caller)?;
        let is_inlined = caller.function.is_some();
        let address = if is_inlined { origin.caller } else { origin.callee };
        let method = frames.get(&address)?;
        let (kind, _) = functions::short(method.function.as_deref()?).split_once("::")?;
        if !matches!(kind, "Mutex" | "RwLock") {
            return None;
        }
        let arguments = lock_class::generic_arguments(&self.binary, u64::from(address) - 1, method.entry?)?;
        let code = lock(&self.source).before(&self.root, caller.src?, caller.place.column.into())?;
        Some(LockClass::new(&format!("{kind}{arguments}"), &code, functions::short(&caller.own_function)))
    }
}

/// "file:line", unless the file belongs to the standard library.
fn library_line(file: &str, line: u32) -> Option<Arc<str>> {
    let is_std = ["/rustc/", "/rust/deps/", "library/"].iter().any(|start| file.starts_with(start));
    (!is_std && !file.contains("/lib/rustlib/src/")).then(|| format!("{file}:{line}").into())
}

/// Returns the address of the first symbol of a binary whose mangled name `is_wanted` selects.
pub(super) fn find_symbol(binary: &Path, is_wanted: impl Fn(&str) -> bool) -> Option<u64> {
    use object::{Object, ObjectSection};
    let file = object::ReadCache::new(std::fs::File::open(binary).ok()?);
    let elf = object::read::elf::ElfFile64::<object::Endianness, _>::parse(&file).ok()?;
    // Reading the names one by one would take a system call for each.
    let names = elf.section_by_name(".strtab")?.data().ok()?;
    let name = |start: u32| CStr::from_bytes_until_nul(names.get(start as usize..)?).ok()?.to_str().ok();
    let mut symbols = elf.elf_symbol_table().iter();
    Some(symbols.find(|it| name(it.st_name.get(elf.endian())).is_some_and(&is_wanted))?.st_value.get(elf.endian()))
}

//! Names the class of a lock, by which a search matches the locks of different tests.
//!
//! The simulator does not see where a lock is created. The class is therefore the lock's type, from the debug information
//! of the method that acquires it, together with the name of the field or static at that call.

use std::fs::File;
use std::path::Path;

use addr2line::gimli::{self, AttributeValue, EndianSlice, NativeEndian, UnitOffset};
use object::{Object, ObjectSection, ReadRef};

use super::value::intern;

/// The crates whose types say nothing about the purpose of a lock.
const GENERAL: [&str; 5] = ["std", "core", "alloc", "parking_lot", "hashbrown"];

/// What one call that acquires a lock says about its class.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct LockClass {
    /// Such as "state: Mutex<app::State>". It is empty if the call says too little.
    pub(super) name: &'static str,
    of_type: &'static str,
    /// Whether the call names a field or a static. A variable can stand for any lock of its type.
    is_declared: bool,
}

impl LockClass {
    /// The class at a call in the `function` with this short name, which follows the `code` before the method's name.
    pub(super) fn new(of_type: &str, code: &str, function: &str) -> LockClass {
        let (owner, method) = function.split_once("::").unwrap_or(("Self", function));
        let (receiver, is_declared) = receiver(code, owner);
        // The field of a type that wraps a lock stands for as many locks as a variable does.
        let is_wrapper = matches!(method, "read" | "write") || method.split('_').any(|word| word == "lock");
        let is_declared = is_declared && !is_wrapper;
        let is_known = !receiver.is_empty() && (is_declared || has_own_type(of_type));
        let name = if is_known { intern(&format!("{receiver}: {of_type}")) } else { "" };
        LockClass { name, of_type: intern(of_type), is_declared }
    }

    /// Whether a lock keeps this class after a call with the `next`. Otherwise the call has a better name, or its address
    /// probably belongs to another lock by now.
    pub(super) fn outlasts(self, next: LockClass) -> bool {
        if self.of_type != next.of_type {
            return false;
        }
        // Several structs can share one lock, each under its own name. Only the type tells that from a new lock.
        !next.is_declared || self.is_declared && has_own_type(self.of_type)
    }
}

/// Whether a type mentions one that the program, or a special library, has defined.
fn has_own_type(of_type: &str) -> bool {
    let mut paths = of_type.split(|it: char| !is_in_name(it) && it != ':');
    paths.any(|path| path.split_once("::").is_some_and(|(first, _)| !first.is_empty() && !GENERAL.contains(&first)))
}

fn is_in_name(character: char) -> bool {
    character.is_alphanumeric() || character == '_'
}

/// Returns the last name of the receiver with which `code` ends, and whether it is a field or a static.
///
/// The index of a tuple is no name, so it follows the name before it. `self` is replaced with its type, the `owner`.
fn receiver(code: &str, owner: &str) -> (String, bool) {
    let mut rest = code.trim_end();
    let mut names = Vec::new();
    while let Some(before_dot) = rest.strip_suffix('.').map(str::trim_end) {
        let before_name = before_dot.trim_end_matches(is_in_name);
        let name = &before_dot[before_name.len()..];
        // The result of a call, or an element of a list.
        if name.is_empty() {
            return (String::new(), false);
        }
        names.insert(0, if name == "self" { owner } else { name });
        rest = before_name.trim_end();
        if !name.starts_with(|it: char| it.is_ascii_digit()) {
            let is_static = name.starts_with(char::is_uppercase);
            let is_field = rest.ends_with('.') || name == "self" && names.len() > 1;
            return (names.join("."), is_static || is_field);
        }
    }
    (String::new(), false)
}

/// Returns the generic arguments of a function, such as `<usize>`. Its `entry` is in the unit with the code at `address`.
///
/// A mangled name need not have them, and `addr2line` offers no other. This reads only that unit.
pub(super) fn generic_arguments(binary: &Path, address: u64, entry: usize) -> Option<String> {
    let file = object::ReadCache::new(File::open(binary).ok()?);
    let elf = object::read::elf::ElfFile64::<object::Endianness, _>::parse(&file).ok()?;
    let start_of = |section| Some(elf.section_by_name(section)?.file_range()?.0);
    let data_of = |section| elf.section_by_name(section)?.data().ok();

    // A unit begins with its length.
    let start = start_of(".debug_info")? + unit_at(data_of(".debug_aranges")?, address)?;
    let length = u32::from_ne_bytes((&file).read_bytes_at(start, 4).ok()?.try_into().ok()?);
    let bytes = (&file).read_bytes_at(start, 4 + u64::from(length)).ok()?;
    let unit = gimli::DebugInfo::new(bytes, NativeEndian).units().next().ok()??;
    let abbreviations = unit.abbreviations(&gimli::DebugAbbrev::new(data_of(".debug_abbrev")?, NativeEndian)).ok()?;

    // An inlined call refers to its function, and a method to its declaration.
    let mut offset = UnitOffset(entry);
    for _ in 0..3 {
        let entry = unit.entry(&abbreviations, offset).ok()?;
        if let Some(AttributeValue::DebugStrRef(name)) = entry.attr_value(gimli::DW_AT_name) {
            let name = (&file).read_bytes_at_until(start_of(".debug_str")? + name.0 as u64..(&file).len().ok()?, 0);
            let name = String::from_utf8_lossy(name.ok()?);
            return Some(name[name.find('<')?..].to_owned());
        }
        let origin = entry.attr_value(gimli::DW_AT_abstract_origin).or(entry.attr_value(gimli::DW_AT_specification));
        let Some(AttributeValue::UnitRef(origin)) = origin else { return None };
        offset = origin;
    }
    None
}

/// Returns the offset of the unit with the code at `address`, by the section `.debug_aranges`.
fn unit_at(ranges: &[u8], address: u64) -> Option<u64> {
    let mut headers = gimli::DebugAranges::from(EndianSlice::new(ranges, NativeEndian)).headers();
    while let Some(header) = headers.next().ok()? {
        let mut entries = header.entries();
        while let Ok(Some(entry)) = entries.next() {
            let gimli::Range { begin, end } = entry.range();
            // The linker leaves the functions that it has removed at address 0.
            if begin != 0 && (begin..end).contains(&address) {
                return Some(header.debug_info_offset().0 as u64);
            }
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const OWN: &str = "Mutex<alloc::vec::Vec<app::Row>>";
    const PLAIN: &str = "Mutex<alloc::vec::Vec<usize>>";

    #[test]
    fn a_field_or_a_static_names_a_class_and_a_variable_needs_a_type_of_the_program() {
        for (code, name, needs_own_type) in [
            ("let a = self.shared.rows.", "rows", false),
            ("board\n  .rows\n  .", "rows", false),
            ("self.1 .0.", "Row.1.0", false),
            ("self.pair.0.", "pair.0", false),
            ("a::ROWS.", "ROWS", false),
            ("let a = rows.", "rows", true),
            ("pair.0.", "pair.0", true),
        ] {
            let [own, plain] = [OWN, PLAIN].map(|of_type| LockClass::new(of_type, code, "Row::draw").name);
            assert_eq!(own, format!("{name}: {OWN}"));
            assert_eq!(plain.is_empty(), needs_own_type, "{code}");
        }
        for code in ["self.shard(key).", "self.shards[0].", "rows().0.", "Mutex::", ""] {
            assert_eq!(LockClass::new(OWN, code, "draw").name, "", "{code}");
        }
        assert_eq!(LockClass::new(PLAIN, "self.0.", "Unpoisoned::lock").name, "");
    }

    #[test]
    fn a_lock_keeps_its_class_unless_its_address_may_be_reused() {
        let outlasts = |[old, new]: [(&str, &str); 2]| {
            LockClass::new(old.0, old.1, "draw").outlasts(LockClass::new(new.0, new.1, "draw"))
        };
        assert!(outlasts([(PLAIN, "self.a."), (PLAIN, "a.")]));
        assert!(outlasts([(OWN, "self.a."), (OWN, "self.b.")]));
        assert!(!outlasts([(PLAIN, "self.a."), (PLAIN, "self.b.")]));
        assert!(!outlasts([(OWN, "a."), (OWN, "self.b.")]));
        assert!(!outlasts([(OWN, "self.a."), (PLAIN, "a.")]));
    }

    proptest! {
        #![proptest_config(peerscope_test_support::seeded())]

        #[test]
        fn any_code_has_a_receiver_of_names(code in "[aA0_é.() \n]{0,20}") {
            let (name, is_declared) = receiver(&code, "Row");
            prop_assert!(name.chars().all(|it| is_in_name(it) || it == '.'));
            prop_assert!(!is_declared || !name.is_empty());
        }
    }
}

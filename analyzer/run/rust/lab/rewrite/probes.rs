//! Generates the code that reads the mapped fields. Each type on a path gets a method of its own, because its fields may be
//! private. In that code, `x` is a reference to the value so far, and `r` is the reader.

use std::collections::BTreeSet;

use super::Course;
use super::effects::Names;
use super::mapping::{Mapping, is_follower, rank};
use super::protocol::{Key, role};
use super::source::is_of_server;
use super::types::{Leaf, Path, Step, Types, Variant};

const READER: &str = "r: &mut ::peerscope_lab::Reader";

/// What implements `Probe`.
#[derive(Default)]
pub(super) struct Probed {
    /// The type of the state, and those that hold it.
    pub(super) holders: BTreeSet<String>,
    /// The types that hold the maps of a key/value server.
    pub(super) servers: BTreeSet<String>,
    pub(super) has_apply_message: bool,
}

pub(super) fn generate(types: &Types<'_>, mapping: &Mapping, names: &Names) -> Probed {
    let mut generator = Generator { types, methods: 0 };
    let mut probed = Probed { has_apply_message: generator.apply_message(names).is_some(), ..Probed::default() };
    if probed.has_apply_message && names.course == Course::TalentPlan {
        probed.servers = (0..types.all.len()).filter_map(|index| generator.server(index)).collect();
    }
    let Some((root, _)) = mapping.root else { return probed };
    let entry = String::from_iter(mapping.paths.range(Key::EntryTerm..).map(|(key, path)| generator.value(*key, path)));
    let mut state = String::from_iter(mapping.paths.range(..Key::Log).map(|(key, path)| generator.value(*key, path)));
    if let Some((collection, steps)) = mapping.paths.get(&Key::Log).and_then(|log| log.steps.split_last()) {
        let slices = if *collection == Step::Deque { "x.as_slices()" } else { "(&x[..], &[])" };
        state += &generator.walk(steps, &Ends::with(format!("r.log({slices}, |x, r| {{ {entry} }});")));
    }
    generator.implement(root, &state);
    for (index, holder) in types.all.iter().enumerate().filter(|(_, it)| it.is_of_raft && it.home.is_some()) {
        let paths = types.paths(index);
        let Some(path) = paths.iter().find(|it| it.leaf == Leaf::Type(root) && it.collections() == 0) else { continue };
        probed.holders.insert(holder.name.clone());
        if index != root {
            let ends = Ends { is_shared: true, ..Ends::with("::peerscope_lab::Probe::read(x, r);".into()) };
            let code = generator.walk(&path.steps[..path.steps.len() - 1], &ends);
            generator.implement(index, &code);
        }
    }
    probed
}

/// The code for the end of a path, and for a value that has no such part.
struct Ends {
    found: String,
    absent: String,
    /// Whether the end may have a cell inside.
    is_shared: bool,
}

impl Ends {
    fn with(found: String) -> Ends {
        Ends { found, absent: String::new(), is_shared: false }
    }
}

struct Generator<'a> {
    types: &'a Types<'a>,
    methods: usize,
}

impl Generator<'_> {
    fn add_item(&self, beside: usize, code: &str) {
        let definition = &self.types.all[beside];
        if let Some((file, offset)) = definition.home {
            file.insert(offset, &format!(" {}{code}", definition.condition.attribute()));
        }
    }

    fn implement(&self, index: usize, code: &str) {
        let method = format!("fn read(&self, {READER}) {{ let x = self; {code} }}");
        self.add_item(index, &format!("impl ::peerscope_lab::Probe for {} {{ {method} }}", self.types.all[index].name));
    }

    fn value(&mut self, key: Key, path: &Path) -> String {
        let name = format!("::peerscope_lab::Key::{key:?}");
        let position = if path.collections() > 0 { "i" } else { "0" };
        let put = |value: &str| format!("r.put({name}, {position}, {value});");
        let found = match path.leaf {
            Leaf::Bytes => format!("r.bytes({name}, &x[..]);"),
            Leaf::Table => String::new(),
            Leaf::Flag if key == Key::Role => {
                put(&format!("if *x {{ {} }} else {{ {} }}", role::LEADER, role::NOT_LEADER))
            }
            Leaf::Number if key == Key::Role => put(&format!("*x as u16 as i64 + {}", role::NUMBERS)),
            Leaf::Address => put("::peerscope_lab::network::position(x) as i64"),
            Leaf::Number | Leaf::Flag => put("*x as i64"),
            Leaf::Type(index) => put(&role_of(&self.types.all[index].variants)),
        };
        let absent = if key == Key::Role { put(&role::NOT_LEADER.to_string()) } else { format!("r.absent({name});") };
        self.walk(&path.steps, &Ends { found, absent, is_shared: false })
    }

    fn walk(&mut self, steps: &[Step], ends: &Ends) -> String {
        self.walk_from(steps, 0, ends)
    }

    fn walk_from(&mut self, steps: &[Step], position: usize, ends: &Ends) -> String {
        let Some(step) = steps.get(position) else { return ends.found.clone() };
        let rest = self.walk_from(steps, position + 1, ends);
        let is_in_collection = steps[..position].iter().any(Step::is_collection);
        let (absent, i) = if is_in_collection { ("", "i") } else { (ends.absent.as_str(), "0") };
        let can_change = ends.is_shared || steps[position..].contains(&Step::Cell);
        match step {
            Step::Type(index) if self.types.all[*index].home.is_some() => {
                self.methods += 1;
                let (owner, name) = (&self.types.all[*index].name, format!("peerscope_{}", self.methods));
                let method = format!("pub(crate) fn {name}(&self, {READER}, i: usize) {{ let x = self; {rest} }}");
                self.add_item(*index, &format!("impl {owner} {{ {method} }}"));
                self.types.all[*index].condition.guard(owner, format!("x.{name}(r, {i});"))
            }
            Step::Type(_) => rest,
            Step::Field { variant: None, name, condition } => {
                condition.guard(name, format!("{{ let x = &x.{name}; {rest} }}"))
            }
            Step::Field { variant: Some(variant), name, condition } => {
                let code = format!("if let Self::{variant} {{ {name}: x, .. }} = x {{ {rest} }} else {{ {absent} }}");
                condition.guard(&format!("{variant}.{name}"), code)
            }
            Step::Arc if can_change && !is_in_collection => format!("r.shared(x, |x, r| {{ {rest} }});"),
            Step::Arc | Step::Pointer => format!("{{ let x = &**x; {rest} }}"),
            Step::Cell => {
                format!(
                    "{{ let x = ::peerscope_lab::content(unsafe {{ ::peerscope_lab::peek(x) }}.get_mut()); {rest} }}"
                )
            }
            Step::Option => format!("if let Some(x) = x {{ {rest} }} else {{ {absent} }}"),
            Step::Slice | Step::Deque => {
                format!("{{ {absent} let mut i = 0; while i < x.len() {{ let x = &x[i]; {rest} i += 1; }} }}")
            }
            Step::Map => {
                format!("{absent} for (i, x) in x.iter() {{ let i = ::peerscope_lab::network::position(i); {rest} }}")
            }
        }
    }

    /// Implements `Probe` for a type that holds maps of the key/value server, and returns its name.
    fn server(&mut self, index: usize) -> Option<String> {
        let types = self.types;
        let is_own = |index: usize| types.all[index].home.is_some_and(|(file, _)| is_of_server(file.path));
        let is_named = |step: &Step, name: &str| matches!(step, Step::Type(it) if types.all[*it].name == name);
        // A `Node` inside the server is that of Raft, whichever definition the name suggests.
        let is_foreign = |step: &Step| matches!(step, Step::Type(it) if !is_own(*it)) || is_named(step, "Node");
        let mut code = String::new();
        for path in if is_own(index) { types.paths(index) } else { Vec::new() } {
            if path.leaf != Leaf::Table || path.collections() > 0 || path.steps[1..].iter().any(is_foreign) {
                continue;
            }
            // A value of any other type may be a copy, such as a snapshot.
            let owner = |name| Some((name, path.steps.iter().position(|step| is_named(step, name))?));
            let Some((owner, position)) = owner("KvServer").or(owner("Node")) else { continue };
            let name = format!("{owner}.{}", Path { steps: path.steps[position..].into(), leaf: path.leaf }.name());
            code += &self.walk(&path.steps, &Ends::with(format!("r.table({name:?}, &mut x.iter());")));
        }
        (!code.is_empty()).then(|| {
            self.implement(index, &code);
            types.all[index].name.clone()
        })
    }

    /// Implements `Probe` for `ApplyMsg`, and adds the functions that recognize one among the values that Raft sends, and
    /// that a server inspects.
    fn apply_message(&mut self, names: &Names) -> Option<()> {
        let index = self.types.find("ApplyMsg", None)?;
        let paths = self.types.paths(index);
        let find = |leaf, of_snapshot: bool, word: &str| {
            paths.iter().filter(|path| path.leaf == leaf && path.collections() == 0).find(|path| {
                let name = path.name().to_lowercase();
                name.contains(word) && (name.contains("snap") || name.contains("includ")) == of_snapshot
            })
        };
        let parts = [
            (Key::EntryIndex, Some(find(Leaf::Number, false, "index")?)),
            (Key::EntryCommand, Some(find(Leaf::Bytes, false, "")?)),
            (Key::IsCommand, find(Leaf::Flag, false, "valid")),
            (Key::IsSnapshot, find(Leaf::Flag, true, "")),
            (Key::SnapshotIndex, find(Leaf::Number, true, "index")),
            (Key::SnapshotTerm, find(Leaf::Number, true, "term")),
            (Key::SnapshotData, find(Leaf::Bytes, true, "")),
        ];
        let code = String::from_iter(parts.into_iter().filter_map(|(key, path)| Some(self.value(key, path?))));
        self.implement(index, &code);
        let replies = Vec::from_iter(&names.replies);
        let functions = format!(
            "impl crate::PeerscopeLab {{
                fn cast<T, U>(value: &T) -> ::std::option::Option<&U> {{
                    let is_same = ::std::any::type_name::<T>() == ::std::any::type_name::<U>();
                    if is_same {{ Some(unsafe {{ &*(value as *const T as *const U) }}) }} else {{ None }}
                }}
                pub fn sends<T>(value: T) -> T {{
                    let (name, replies): (_, &[&str]) = (::std::any::type_name::<T>(), &{replies:?});
                    if let Some(message) = Self::cast::<T, ApplyMsg>(&value) {{
                        ::peerscope_lab::delivers(message);
                    }} else if replies.iter().any(|reply| name.contains(reply)) {{
                        ::peerscope_lab::passes_on(name);
                    }}
                    value
                }}
                pub fn takes<T>(line: &'static str, value: &T) -> ::std::option::Option<::peerscope_lab::service::Taken> {{
                    let borrowed = Self::cast::<T, &ApplyMsg>(value).map(|it| *it);
                    let optional = Self::cast::<T, ::std::option::Option<ApplyMsg>>(value).and_then(|it| it.as_ref());
                    let message = Self::cast::<T, ApplyMsg>(value).or(borrowed).or(optional)?;
                    Some(::peerscope_lab::service::takes(line, message))
                }}
            }}"
        );
        self.add_item(index, &functions);
        Some(())
    }
}

/// An expression for the role in `x`. A struct is the state of a leader.
fn role_of(variants: &[Variant]) -> String {
    if variants.is_empty() {
        return role::LEADER.to_string();
    }
    let names = || variants.iter().map(|variant| &variant.name);
    let best = |key| names().filter_map(|it| Some((rank(key, it)?, it))).min_by_key(|it| it.0).map(|it| it.1);
    let follower = if best("candidate").is_some() { role::FOLLOWER } else { role::NOT_LEADER };
    let arm = |Variant { name, condition }: &Variant| {
        let value = match Some(name) {
            own if own == best("leader") => role::LEADER,
            own if own == best("candidate") => role::CANDIDATE,
            _ if is_follower(name) => follower,
            _ => role::OTHER,
        };
        format!("{}Self::{name} {{ .. }} => {value},", condition.attribute())
    };
    format!("match x {{ {} }}", String::from_iter(variants.iter().map(arm)))
}

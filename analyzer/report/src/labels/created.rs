//! Finds the name that Rust source gives to the object that a line creates.
//!
//! It finds the line's only constructor, and then works outwards through wrappers such as `Arc::new`, to a binding or a
//! field. Any construct that it does not know gives no name.

use std::ops::Range;

use super::tokens::{Tokens, is_word};

/// The functions that create a channel.
const CHANNELS: [&str; 5] = ["channel", "sync_channel", "unbounded_channel", "bounded", "unbounded"];
/// The associated functions that create an object.
const CONSTRUCTORS: [&str; 7] =
    ["new", "const_new", "default", "from", "new_with", "with_max_readers", "const_with_max_readers"];
/// The types whose value stands for the object inside it.
const POINTERS: [&str; 4] = ["Arc", "Rc", "Box", "CachePadded"];
/// The types that get their value from a closure.
const LAZY: [&str; 3] = ["LazyLock", "LazyCell", "Lazy"];
/// Other types that are known not to be an alias of the type that is sought.
const UNRELATED: [&str; 9] =
    ["Mutex", "RwLock", "Condvar", "Notify", "Vec", "VecDeque", "String", "HashMap", "BTreeMap"];
/// The most tokens that are read of a type, a pattern or a tuple.
const MAX_TOKENS: usize = 200;

/// What a line creates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(super) enum Created<'a> {
    /// A value of this type, such as `Mutex`.
    Type(&'a str),
    Channel,
}

/// Returns the name of the object that `line` creates. A channel has the names of its ends, as in `tx/rx`.
pub(super) fn name(tokens: &Tokens, line: usize, created: Created<'_>) -> Option<String> {
    let mut value = only_constructor(tokens, line, created)?;
    // The object's position in the tuple around it, as in `(Mutex::new(false), Condvar::new())`.
    let mut position = None;
    let target = loop {
        if let Some(target) = target_of(tokens, &value) {
            break target;
        }
        if let Some(wrapper) = wrapper_of(tokens, &value) {
            value = wrapper;
            continue;
        }
        let (tuple, index) = tuple_of(tokens, &value)?;
        if position.replace(index).is_some() {
            return None;
        }
        value = tuple;
    };
    let name = match (target, position) {
        (Target::One("_"), _) => return None,
        (Target::One(name), None) => name.to_owned(),
        (Target::One(name), Some(index)) => format!("{name}.{index}"),
        (Target::Tuple(names), Some(index)) => (*names.get(index)?).to_owned(),
        (Target::Tuple(mut ends), None) if created == Created::Channel => {
            ends.retain(|end| *end != "_");
            ends.join("/")
        }
        (Target::Tuple(_), None) => return None,
    };
    (!matches!(&*name, "" | "_")).then_some(name)
}

/// A call that may have created the object.
enum Call {
    /// It names the object's type, or is a function that creates channels.
    Explicit(Range<usize>),
    /// `Default::default()`.
    Inferred(Range<usize>),
    /// `.into()`, or the constructor of a type that may be an alias.
    Possible,
}

/// The call on `line` that has created the object, if no other call there can have.
fn only_constructor(tokens: &Tokens, line: usize, created: Created<'_>) -> Option<Range<usize>> {
    let mut found: Option<Range<usize>> = None;
    for index in tokens.of_line(line) {
        let Some(call) = call_at(tokens, index, created) else { continue };
        // What builds the contents of the object, or converts it, is no rival unless it names the type.
        let is_part = |first: &Range<usize>| index < first.end || index == first.end + 1 && tokens.at(first.end) == ".";
        match call {
            Call::Inferred(_) | Call::Possible if found.as_ref().is_some_and(is_part) => {}
            Call::Explicit(call) | Call::Inferred(call) if found.is_none() => found = Some(call),
            _ => return None,
        }
    }
    found
}

fn call_at(tokens: &Tokens, index: usize, created: Created<'_>) -> Option<Call> {
    let word = tokens.at(index);
    if !is_word(word) {
        return None;
    }
    let is_method = tokens.before(index, 1) == ".";
    let after = after_turbofish(tokens, index + 1);
    let Created::Type(sought) = created else {
        let is_channel = CHANNELS.contains(&word) && !is_method && tokens.before(index, 1) != "fn";
        return if is_channel { call(tokens, index, after).map(Call::Explicit) } else { None };
    };
    if is_method {
        return (word == "into").then_some(Call::Possible);
    }
    if matches!((word, sought), ("const_mutex", "Mutex") | ("const_rwlock", "RwLock")) {
        return call(tokens, index, after).map(Call::Explicit);
    }
    if tokens.at(after) != "::" || !CONSTRUCTORS.contains(&tokens.at(after + 1)) {
        return None;
    }
    let call = call(tokens, index, after + 2)?;
    let is_known = [&POINTERS[..], &LAZY, &UNRELATED].iter().any(|types| types.contains(&word));
    match word {
        // An import such as `Mutex as AsyncMutex` keeps the end of the name.
        _ if word.ends_with(sought) => Some(Call::Explicit(call)),
        "Default" => Some(Call::Inferred(call)),
        _ if is_known || word.starts_with("Atomic") => None,
        _ => Some(Call::Possible),
    }
}

/// The tokens of the call whose path includes `word`, and whose arguments start at `open`.
fn call(tokens: &Tokens, word: usize, open: usize) -> Option<Range<usize>> {
    if tokens.at(open) != "(" {
        return None;
    }
    Some(start_of_path(tokens, word)..tokens.partner(open)? + 1)
}

fn start_of_path(tokens: &Tokens, word: usize) -> usize {
    let mut start = word;
    while tokens.before(start, 1) == "::" && word - start < MAX_TOKENS {
        start -= if is_word(tokens.before(start, 2)) { 2 } else { 1 };
    }
    start
}

/// Skips `::<...>`, if that starts at `index`.
fn after_turbofish(tokens: &Tokens, index: usize) -> usize {
    if tokens.at(index) != "::" || tokens.at(index + 1) != "<" {
        return index;
    }
    let mut depth = 0;
    for at in index + 1..index + MAX_TOKENS {
        match tokens.at(at) {
            "<" => depth += 1,
            ">" if depth == 1 => return at + 1,
            ">" => depth -= 1,
            _ => {}
        }
    }
    index
}

/// The expression around `value` that stands for the same object.
fn wrapper_of(tokens: &Tokens, value: &Range<usize>) -> Option<Range<usize>> {
    let Range { start, end } = *value;
    if [0, 1, 2, 3].map(|offset| tokens.at(end + offset)) == [".", "into", "(", ")"] {
        return Some(start..end + 4);
    }
    if let Some(arguments) = as_only_argument(tokens, value) {
        let path = [3, 2, 1].map(|distance| tokens.before(arguments.start, distance));
        let is_wrapper = match path {
            [pointer, "::", "new" | "from" | "pin" | "leak"] => POINTERS.contains(&pointer),
            [_, _, function] => function == "Some",
        };
        return is_wrapper.then(|| start_of_path(tokens, arguments.start - 1)..arguments.end);
    }
    if let Some(arguments) = as_result_of_closure(tokens, value) {
        let [lazy, "::", "new"] = [3, 2, 1].map(|distance| tokens.before(arguments.start, distance)) else {
            return None;
        };
        return LAZY.contains(&lazy).then(|| start_of_path(tokens, arguments.start - 1)..arguments.end);
    }
    match (tokens.before(start, 1), tokens.at(end)) {
        // A method call binds more tightly than the reference.
        ("&", next) if next != "." => Some(start - 1..end),
        // The value of a block. That of a function or of a branch goes elsewhere.
        ("{" | ";" | "}", "}") => {
            let open = tokens.partner(end)?;
            match tokens.before(open, 1) {
                "=" | "||" | ":" => Some(open..end + 1),
                "const" => Some(open - 1..end + 1),
                _ => None,
            }
        }
        _ => None,
    }
}

/// The parentheses around `value`, if they contain nothing else.
fn as_only_argument(tokens: &Tokens, value: &Range<usize>) -> Option<Range<usize>> {
    let close = value.end + usize::from(tokens.at(value.end) == ",");
    (tokens.before(value.start, 1) == "(" && tokens.at(close) == ")").then(|| value.start - 1..close + 1)
}

/// The parentheses of `(|| value)`.
fn as_result_of_closure(tokens: &Tokens, value: &Range<usize>) -> Option<Range<usize>> {
    if tokens.before(value.start, 1) != "||" {
        return None;
    }
    let start = value.start - if tokens.before(value.start, 2) == "move" { 2 } else { 1 };
    as_only_argument(tokens, &(start..value.end))
}

/// The tuple that has `value` as an element, and its position there.
fn tuple_of(tokens: &Tokens, value: &Range<usize>) -> Option<(Range<usize>, usize)> {
    let open = tokens.parent(value.start)?;
    let is_tuple = tokens.at(open) == "(" && matches!(tokens.before(open, 1), "(" | "=" | ":" | "||");
    let is_element = matches!(tokens.before(value.start, 1), "(" | ",") && matches!(tokens.at(value.end), ")" | ",");
    let is_only_grouped = value.start == open + 1 && tokens.at(value.end) == ")";
    if !is_tuple || !is_element || is_only_grouped || value.start - open > MAX_TOKENS {
        return None;
    }
    let mut position = 0;
    for index in (open + 1..value.start).filter(|index| tokens.parent(*index) == Some(open)) {
        match tokens.at(index) {
            "," => position += 1,
            // The commas of generic arguments and of closures separate no elements.
            "<" | "|" => return None,
            _ => {}
        }
    }
    Some((open..tokens.partner(open)? + 1, position))
}

/// What a value is stored in.
enum Target<'t> {
    One(&'t str),
    Tuple(Vec<&'t str>),
}

fn target_of<'t>(tokens: &'t Tokens, value: &Range<usize>) -> Option<Target<'t>> {
    match (tokens.before(value.start, 1), tokens.at(value.end)) {
        ("=", ";" | "}") => assigned(tokens, value.start - 1),
        (":", "," | "}") => field(tokens, value.start - 1).map(Target::One),
        _ => {
            let open = as_result_of_closure(tokens, value)?.start;
            let [cell, ".", "get_or_init"] = [3, 2, 1].map(|distance| tokens.before(open, distance)) else {
                return None;
            };
            is_name(tokens, open.checked_sub(3)?).then_some(Target::One(cell))
        }
    }
}

/// Whether the token is a name. In the definition of a macro, `$name` stands for some other.
fn is_name(tokens: &Tokens, index: usize) -> bool {
    is_word(tokens.at(index)) && !matches!(tokens.before(index, 1), "$" | "#" | "'") && tokens.at(index) != "self"
}

/// The field before the `colon` of a struct expression.
fn field(tokens: &Tokens, colon: usize) -> Option<&str> {
    let open = tokens.parent(colon)?;
    let type_end = tokens.before(open, 1);
    let is_struct = tokens.at(open) == "{" && (type_end.starts_with(char::is_uppercase) || type_end == ">");
    (is_struct && is_name(tokens, colon - 1)).then(|| tokens.at(colon - 1))
}

/// What the statement with this `equals` sign declares or assigns.
fn assigned(tokens: &Tokens, equals: usize) -> Option<Target<'_>> {
    let mut at = start_of_statement(tokens, equals)?;
    while tokens.at(at) == "#" {
        let open = if tokens.at(at + 1) == "!" { at + 2 } else { at + 1 };
        at = tokens.partner(open)?.max(at) + 1;
    }
    if tokens.at(at) == "pub" {
        at = if tokens.at(at + 1) == "(" { tokens.partner(at + 1)? + 1 } else { at + 1 };
    }
    // A `const` is not listed, because each use of it is another object.
    if !matches!(tokens.at(at), "let" | "static") {
        let is_path = (at..equals).all(|index| is_word(tokens.at(index)) == (index - at).is_multiple_of(2));
        let has_only_dots = (at + 1..equals).step_by(2).all(|index| tokens.at(index) == ".");
        let is_place = at < equals && is_path && has_only_dots && is_name(tokens, equals - 1);
        return is_place.then(|| Target::One(tokens.at(equals - 1)));
    }
    at += if matches!(tokens.at(at + 1), "mut" | "ref") { 2 } else { 1 };
    if tokens.at(at) == "(" {
        return names_of_tuple(tokens, at).map(Target::Tuple);
    }
    (is_name(tokens, at) && matches!(tokens.at(at + 1), ":" | "=")).then(|| Target::One(tokens.at(at)))
}

fn start_of_statement(tokens: &Tokens, inside: usize) -> Option<usize> {
    let mut start = inside;
    for _ in 0..MAX_TOKENS {
        match tokens.before(start, 1) {
            "" | ";" | "{" | "}" | "(" | "[" => return Some(start),
            ")" | "]" => start = tokens.partner(start - 1)?,
            _ => start -= 1,
        }
    }
    None
}

/// The names of a pattern such as `(tx, mut rx)`.
fn names_of_tuple(tokens: &Tokens, open: usize) -> Option<Vec<&str>> {
    let close = tokens.partner(open)?.min(open + MAX_TOKENS);
    let inside = Vec::from_iter((open + 1..close).map(|index| tokens.at(index)));
    let mut names = Vec::new();
    for element in inside.strip_suffix(&[","]).unwrap_or(&inside).split(|token| *token == ",") {
        match element {
            [name] | ["mut", name] if is_word(name) => names.push(*name),
            _ => return None,
        }
    }
    Some(names)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    const MUTEX: Created<'_> = Created::Type("Mutex");

    /// The name of what the line with `//<` creates, or else the first line.
    fn named(text: &str, created: Created<'_>) -> Option<String> {
        let line = text.lines().position(|line| line.contains("//<")).unwrap_or(0) + 1;
        name(&Tokens::new(text.into()), line, created)
    }

    #[test]
    fn a_lock_has_the_name_of_its_binding_or_field() {
        for (text, expected) in [
            ("static STATS: Mutex<u64> = Mutex::new(0);", "STATS"),
            ("#[used] pub(crate) static BYTES: Mutex<[u8; 4]> = parking_lot::const_mutex([0; 4]);", "BYTES"),
            ("let mut state = ::std::sync::Mutex::<Vec<u8>>::default();", "state"),
            ("let shared = Arc::new(tokio::sync::Mutex::new(State::new()));", "shared"),
            ("let leaked = &Box::leak(Box::new(AsyncMutex::new(Default::default())));", "leaked"),
            ("let shared: Arc<Mutex<u8>> = Mutex::new(0).into();", "shared"),
            ("let raft = Arc::new(\n Mutex::new(Raft { //<\n me: 1,\n }),\n);", "raft"),
            ("let outer = Outer {\n #[cfg(test)]\n log: Mutex::new(vec![]), //<\n};", "log"),
            ("Self { count: AtomicU64::new(0), queue: Arc::new(Mutex::new(0)) }", "queue"),
            ("Self {\n table: Default::default(), //<\n}", "table"),
            ("self.inner.cache = Some(Mutex::new(0));", "cache"),
            ("static ALL: LazyLock<Mutex<u8>> = LazyLock::new(|| Mutex::new(0));", "ALL"),
            ("static ALL: Lazy<Mutex<u8>> = Lazy::new(|| {\n let all = 1;\n Mutex::new(all) //<\n});", "ALL"),
            ("lazy_static! {\n pub static ref ALL: Mutex<u8> =\n Mutex::new(0); //<\n}", "ALL"),
            ("fn f() { #![allow(unused)] let first = Mutex::new(0); }", "first"),
            ("CELL.get_or_init(|| Mutex::new(0))", "CELL"),
            ("let pair = Arc::new((Mutex::new(false), Condvar::new()));", "pair.0"),
            ("let (signal, flag) = (Condvar::new(), Mutex::new(false));", "flag"),
            ("let real = Mutex::new(\"let fake = Mutex::new(0);\"); // let other = Mutex::new(0);", "real"),
        ] {
            assert_eq!(named(text, MUTEX).as_deref(), Some(expected), "{text}");
        }
    }

    #[test]
    fn a_channel_has_the_names_of_its_ends() {
        for (text, expected) in [
            ("let (tx, mut rx) = mpsc::channel::<Vec<(u8, u8)>>();", Some("tx/rx")),
            ("let (votes, _): (Sender<u8>, _) =\n crossbeam::bounded(1); //<", Some("votes")),
            ("let ends = unbounded_channel();", Some("ends")),
            ("let (_, _) = channel();", None),
            ("let (tx, rx) = if wide { unbounded() } else { bounded(1) };", None),
            ("let (tx, rx) = self.channel();", None),
            ("let ((a, b), (c, d)) = (channel(), channel());", None),
        ] {
            assert_eq!(named(text, Created::Channel).as_deref(), expected, "{text}");
        }
    }

    #[test]
    fn a_doubtful_line_gives_no_name() {
        for text in [
            "let (a, b) = (Mutex::new(0), Mutex::new(0));",
            "let a = Mutex::new(Mutex::new(0));",
            "Pair { a: Mutex::new(0), b: Default::default() }",
            "Pair { a: Mutex::new(0), b: 0.into() }",
            "Pair { b: Alias::new(0), a: Mutex::new(0) }",
            "let (a, b) = (Mutex::new(0), Alias::new(0));",
            "let guard = Mutex::new(0).lock();",
            "let guard = &Mutex::new(0).lock();",
            "let server = Server::new(Mutex::new(0));",
            "let handle = start(Arc::new(Mutex::new(0)));",
            "let make = || Mutex::new(0);",
            "let all = (0..3).map(|_| Mutex::new(0)).collect();",
            "let all = [Mutex::new(0)];",
            "let (a, b) = (HashMap::<u8, u8>::new(), Mutex::new(0));",
            "let is_same = other == Mutex::new(0);",
            "let _ = Mutex::new(0);",
            "let Wrapper(inner) = Mutex::new(0);",
            "const INIT: Mutex<u8> = Mutex::new(0);",
            "fn make() -> Mutex<u8> { Mutex::new(0) }",
            "let map = table! { key: Mutex::new(0) };",
            "Self { $field: Mutex::new(0) }",
            "let $name = Mutex::new(0);",
            "*slot = Mutex::new(0);",
            "let other = RwLock::new(0);",
            "// let old = Mutex::new(0);",
        ] {
            assert_eq!(named(text, MUTEX), None, "{text}");
        }
    }

    const PIECES: [&str; 28] = [
        "let",
        "static",
        "pub",
        "a",
        "Self",
        "Mutex::new(",
        "Arc::new(",
        "Lazy::new(||",
        "channel",
        "::",
        "<",
        ">",
        "(",
        ")",
        "{",
        "}",
        "[",
        "]",
        "=",
        ":",
        ";",
        ",",
        "#",
        "&",
        ".into()",
        "\n",
        "'",
        "r#\"",
    ];

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn any_text_gives_no_name_or_one_of_its_words(
            pieces in prop::collection::vec(prop::sample::select(&PIECES[..]), 0..30),
            noise in "[\"'\\\\/*é\n#r]{0,6}",
        ) {
            let text = pieces.join(" ") + &noise;
            let tokens = Tokens::new(text.clone());
            for line in 0..8 {
                for found in [MUTEX, Created::Channel].iter().filter_map(|created| name(&tokens, line, *created)) {
                    prop_assert!(text.contains(found.split(['/', '.']).next().unwrap()), "{found}");
                }
            }
        }

        #[test]
        fn wrappers_layout_and_neighbors_do_not_change_the_name(
            target in prop::sample::select(&[("let it =", ";"), ("static it: T<(A, B)> =", ";"), ("S { b: 1, it:", "}")][..]),
            wrappers in prop::collection::vec(
                prop::sample::select(&[("Arc::new(", ")"), ("Some(", ",)"), ("Lazy::new(|| { f();", "})")][..]),
                0..4,
            ),
            gap in prop::sample::select(&[" ", "\n", " /* let no = ( */ ", " // Mutex::new(\n"][..]),
        ) {
            let mut before = format!("let early = Mutex::new('(');\n{}{gap}", target.0);
            let mut after = format!("{gap}{}\nlet late = Mutex::new(1);", target.1);
            for (open, close) in wrappers {
                before += &format!("{open}{gap}");
                after.insert_str(0, &format!("{gap}{close}"));
            }
            let line = before.matches('\n').count() + 1;
            let tokens = Tokens::new(format!("{before}Mutex::new({gap}\")\"){after}"));
            prop_assert_eq!(name(&tokens, line, MUTEX), Some("it".to_owned()));
        }
    }
}

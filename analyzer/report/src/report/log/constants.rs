//! Shows the fields of a Go program's RPC with the names of their constants.
//!
//! The fields hold numbers. The event's field `constants` maps some of them to the name of their value.

use peerscope_format::shape::Slot;
use peerscope_format::value::{MapRef, ValueRef};

use crate::model::Event;

const CONSTANTS: &str = "constants";

fn names(event: Event<'_>) -> Option<MapRef<'_>> {
    if event.kind()?.topic() == "rpc" { event.field(CONSTANTS) } else { None }
}

pub(crate) fn has_names(event: Event<'_>) -> bool {
    names(event).is_some() || event.field::<MapRef<'_>>("args").is_some_and(|args| args.get(CONSTANTS).is_some())
}

/// The own fields of `event`, each with its value and the text to show for that, such as `ErrWrongGroup` for 5.
pub(crate) fn named_fields(event: Event<'_>) -> impl Iterator<Item = (&str, Slot, ValueRef<'_>, String)> {
    let names = names(event);
    let own = event.record().fields().filter(|(_, slot, _)| !matches!(slot, Slot::Common(_)));
    own.filter(move |(field, ..)| names.is_none() || *field != CONSTANTS).map(move |(field, slot, value)| {
        let text = match (value, names) {
            (ValueRef::Map(message), Some(names)) => message_text(message, names),
            _ => names.and_then(|names| names.get(field)).unwrap_or(value).to_string(),
        };
        (field, slot, value, text)
    })
}

/// The request or reply of a `net/rpc` call. Its nested structs are flattened, so two fields can have the same name.
fn message_text(message: MapRef<'_>, names: MapRef<'_>) -> String {
    let is_unique = |field: &str| message.iter().filter(|(other, _)| *other == field).count() == 1;
    let fields = message.iter().map(|(field, value)| match (names.get(field), value) {
        (Some(name), _) if is_unique(field) => format!("{field}: {name}"),
        (_, ValueRef::Text(text)) => format!("{field}: {text:?}"),
        _ => format!("{field}: {value}"),
    });
    format!("{{{}}}", Vec::from_iter(fields).join(", "))
}

/// Puts the names into `text`, the log message that stands for a `net/rpc` call in real time.
pub(super) fn in_message(text: String, args: Option<MapRef<'_>>) -> String {
    let get = |name: &str| args?.get(name);
    match (get("request").or_else(|| get("reply")), get(CONSTANTS)) {
        (Some(numbered @ ValueRef::Map(message)), Some(ValueRef::Map(names))) => {
            text.replace(&numbered.to_string(), &message_text(message, names))
        }
        _ => text,
    }
}

#[cfg(test)]
mod tests {
    use crate::report::log::{describe, describe_with};
    use crate::testing::trace_from_jsonl;

    #[test]
    fn a_constant_is_shown_by_its_name_and_keeps_its_number() {
        let trace = trace_from_jsonl(
            r#"{"ts":1,"task":1,"kind":"rpc.reply","rpc":1,"Err":5,"Seq":5,"constants":{"Err":"ErrWrongGroup"}}
            {"ts":2,"task":1,"kind":"rpc.reply","rpc":2,"reply":{"Kind":2,"File":"a"},"constants":{"Kind":"Wait"}}
            {"ts":3,"task":1,"kind":"log","topic":"rpc","msg":"returns {reply}","args":{"reply":{"Kind":2},"constants":{"Kind":"Wait"}}}"#,
        );
        let named = Vec::from_iter(trace.events().map(describe));
        assert_eq!(named[0], "rpc.reply rpc=1 Err=ErrWrongGroup Seq=5");
        assert_eq!(named[1], r#"rpc.reply rpc=2 reply={Kind: Wait, File: "a"}"#);
        assert_eq!(named[2], "returns {Kind: Wait}");
        let numbered = Vec::from_iter(trace.events().map(|event| describe_with(event, false)));
        assert_eq!(numbered[0], "rpc.reply rpc=1 Err=5 Seq=5");
    }
}

//! Reads a `raft_state!` declaration, and marks the writes to the fields that it names.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;

use syn::parse::{ParseStream, Parser};
use syn::visit::{self, Visit};
use syn::{Expr, Ident, Item, Member, Token, Type};

use super::source::{File, branches, last_name, range, type_name, words};
use super::{effects, mapping};

/// The keys of the macro that have a counterpart under `[rust]`.
const KEYS: [(&str, &str); 10] = [
    ("term", "term"),
    ("role", "role"),
    ("vote", "vote"),
    ("log", "log"),
    ("commit", "commit"),
    ("applied", "last_applied"),
    ("next", "next_index"),
    ("matched", "match_index"),
    ("snapshot", "snapshot_index"),
    ("snapshot_term", "snapshot_term"),
];

struct Declaration {
    state: String,
    keys: Vec<(String, Expr)>,
}

fn parse(input: ParseStream<'_>) -> syn::Result<Declaration> {
    let (state, _, _): (Type, Token![as], Ident) = (input.parse()?, input.parse()?, input.parse()?);
    let content;
    syn::braced!(content in input);
    let key = |input: ParseStream<'_>| {
        let (key, _, value): (Ident, Token![:], Expr) = (input.parse()?, input.parse()?, input.parse()?);
        if input.parse::<Option<Token![=>]>>()?.is_some() {
            input.parse::<Expr>()?;
        }
        Ok((key.to_string(), value))
    };
    Ok(Declaration { state: type_name(&state), keys: content.parse_terminated(key, Token![,])?.into_iter().collect() })
}

fn declarations(files: &[File<'_>]) -> Vec<Declaration> {
    let read = |item: &Item| match item {
        Item::Macro(it) if last_name(&it.mac.path) == "raft_state" => parse.parse2(it.mac.tokens.clone()).ok(),
        _ => None,
    };
    files.iter().flat_map(File::items).filter_map(read).collect()
}

/// The variable of a place such as `self.state.log[i]`, and then its fields.
fn names_of(place: &Expr) -> Vec<String> {
    let parts = successors(Some(place), |part| match part {
        Expr::Field(it) => Some(&*it.base),
        Expr::Index(it) => Some(&*it.expr),
        Expr::Unary(it) => Some(&*it.expr),
        Expr::Paren(it) => Some(&*it.expr),
        Expr::Reference(it) => Some(&*it.expr),
        _ => effects::receiver(part),
    });
    let mut names = Vec::from_iter(parts.filter_map(|part| match part {
        Expr::Field(it) if let Member::Named(name) = &it.member => Some(name.to_string()),
        Expr::Path(it) => Some(last_name(&it.path)),
        _ => None,
    }));
    names.reverse();
    names
}

/// The declared fields, as keys of `[rust]`.
pub(super) fn overrides(files: &[File<'_>]) -> Vec<(String, String)> {
    let mut all = Vec::new();
    for Declaration { state, keys } in declarations(files) {
        all.push((mapping::TYPE.into(), state));
        for (key, value) in keys.iter().filter(|(_, value)| matches!(value, Expr::Field(_))) {
            let path = Vec::from_iter(names_of(value).into_iter().skip(1)).join(".");
            all.extend(KEYS.iter().find(|(own, _)| own == key).map(|(_, name)| ((*name).into(), path)));
        }
    }
    all
}

pub(super) fn mark_writes(files: &[File<'_>]) {
    let mut fields = BTreeMap::<String, BTreeSet<String>>::new();
    for (key, value) in declarations(files).into_iter().flat_map(|it| it.keys) {
        let mut named = NamedFields(Vec::new());
        named.visit_expr(&value);
        named.0.into_iter().for_each(|field| _ = fields.entry(field).or_default().insert(key.clone()));
    }
    for file in files {
        file.functions().iter().for_each(|function| Marker { file, fields: &fields }.visit_block(function.body));
    }
}

/// Collects the fields in an expression and in its patterns.
struct NamedFields(Vec<String>);

impl Visit<'_> for NamedFields {
    fn visit_member(&mut self, member: &Member) {
        if let Member::Named(name) = member {
            self.0.push(name.to_string());
        }
    }
}

struct Marker<'a> {
    file: &'a File<'a>,
    /// The keys that each field is a part of.
    fields: &'a BTreeMap<String, BTreeSet<String>>,
}

impl Marker<'_> {
    fn keys(&self, expression: &Expr) -> Option<String> {
        let place = match expression {
            Expr::MethodCall(call) if effects::writes(&call.method.to_string()) => &call.receiver,
            _ => effects::assignment(expression).map(|(place, _)| place).filter(|it| !matches!(it, Expr::Path(_)))?,
        };
        let names = names_of(place);
        // Messages have a `term` too.
        let is_message =
            |word| matches!(word, "reply" | "response" | "resp" | "args" | "request" | "req" | "entry" | "msg");
        if words(&names.first()?.replace('_', " ")).any(is_message) || self.file.text_of(expression).starts_with('#') {
            return None;
        }
        Some(Vec::from_iter(self.fields.get(names.last()?)?.iter().cloned()).join(" "))
    }
}

impl Visit<'_> for Marker<'_> {
    fn visit_expr(&mut self, expression: &Expr) {
        let Some(keys) = self.keys(expression) else { return visit::visit_expr(self, expression) };
        self.file.insert(range(expression).start, &format!(" ::peerscope::raft::wrote({keys:?}, "));
        visit::visit_expr(self, expression);
        self.file.insert(range(expression).end, ")");
    }

    fn visit_macro(&mut self, invocation: &syn::Macro) {
        branches(invocation).iter().for_each(|branch| self.visit_expr(branch));
    }

    fn visit_item(&mut self, _: &Item) {}
}

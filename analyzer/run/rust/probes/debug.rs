//! Implements `Debug` for the user's types that lack it, so that an expression shows their fields.

use std::ops::Range;

use proc_macro2::TokenStream;
use syn::spanned::Spanned;
use syn::{Attribute, Fields, GenericParam, Generics, Ident, Item, Variant};

use super::RUNTIME;
use super::expression::words;

/// These derive `Debug`. All but the first are those of prost.
const DERIVES: [&str; 3] = ["Debug", "Message", "Oneof"];

/// Returns an `impl` on one line, if `item` is a struct or an enum in `text` that seems to need it.
///
/// A wrong guess costs a compilation: the compiler rejects a second `impl`, which is then taken back.
pub(super) fn implementation(item: &Item, text: &str) -> Option<String> {
    match item {
        Item::Struct(it) => with_arms(&arm("Self", &it.ident, &it.fields), &it.attrs, &it.ident, &it.generics, text),
        Item::Enum(it) => {
            let arm_of = |variant: &Variant| arm(&format!("Self::{}", variant.ident), &variant.ident, &variant.fields);
            with_arms(&String::from_iter(it.variants.iter().map(arm_of)), &it.attrs, &it.ident, &it.generics, text)
        }
        _ => None,
    }
}

fn with_arms(arms: &str, attributes: &[Attribute], name: &Ident, generics: &Generics, text: &str) -> Option<String> {
    if attributes.iter().any(derives_debug) || is_implemented(name, text) {
        return None;
    }
    let head = head(name, generics, text)?;
    let signature = format!("fn fmt(&self, peerscope_out: &mut {RUNTIME}::Formatter<'_>) -> {RUNTIME}::Formatted");
    Some(format!("{head} {{ #[inline] {signature} {{ match *self {{ {arms}}} }} }}"))
}

fn derives_debug(attribute: &Attribute) -> bool {
    let Ok(list) = attribute.meta.require_list() else { return false };
    words(list.tokens.clone()).iter().any(|word| DERIVES.contains(&word.as_str()))
}

fn is_implemented(name: &Ident, text: &str) -> bool {
    let start = format!("Debug for {name}");
    text.split(&start).skip(1).any(|rest| rest.starts_with([' ', '<', '\n']))
}

/// A part of `text` without its comments and line breaks.
fn on_one_line(text: &str, bytes: Range<usize>) -> Option<String> {
    let code = text.get(bytes)?.parse::<TokenStream>().ok()?.to_string();
    (!code.contains('\n')).then_some(code)
}

/// The `impl` up to its body. As with a derived one, each type parameter must have `Debug`.
fn head(name: &Ident, generics: &Generics, text: &str) -> Option<String> {
    let code = |node: &dyn Spanned| on_one_line(text, node.span().byte_range());
    let mut parameters = Vec::new();
    let mut arguments = Vec::new();
    for parameter in &generics.params {
        match parameter {
            GenericParam::Lifetime(it) => {
                parameters.push(code(it)?);
                arguments.push(it.lifetime.to_string());
            }
            GenericParam::Type(it) => {
                let bounds = if it.bounds.is_empty() { String::new() } else { code(&it.bounds)? };
                parameters.push(format!("{}: {RUNTIME}::Debug + {bounds}", it.ident));
                arguments.push(it.ident.to_string());
            }
            GenericParam::Const(it) => {
                parameters.push(format!("const {}: {}", it.ident, code(&it.ty)?));
                arguments.push(it.ident.to_string());
            }
        }
    }
    let conditions = match &generics.where_clause {
        Some(clause) => code(clause)?,
        None => String::new(),
    };
    Some(format!("impl<{}> {RUNTIME}::Debug for {name}<{}> {conditions}", parameters.join(", "), arguments.join(", ")))
}

/// The arm that shows a struct or a variant. A field that has no `Debug` either shows the name of its type.
fn arm(path: &str, name: &Ident, fields: &Fields) -> String {
    let mut pattern = String::new();
    let mut calls = String::new();
    for (position, field) in fields.iter().enumerate() {
        let variable = format!("peerscope_{position}");
        let value = format!("{RUNTIME}::value({variable}).as_debug()");
        match &field.ident {
            Some(field) => {
                pattern += &format!("{field}: ref {variable}, ");
                calls += &format!(".field(\"{field}\", {value})");
            }
            None => {
                pattern += &format!("{position}: ref {variable}, ");
                calls += &format!(".field({value})");
            }
        }
    }
    let builder = if matches!(fields, Fields::Named(_)) { "debug_struct" } else { "debug_tuple" };
    format!("{path} {{ {pattern}}} => peerscope_out.{builder}(\"{name}\"){calls}.finish(), ")
}

//! Raises the compiler's recursion limit in a copy.
//!
//! Some macros, such as the `select!` of early futures 0.3, recurse once for each token, and our edits add tokens.

use proc_macro2::{TokenStream, TokenTree};
use syn::Meta;

use super::source::range;

/// The compiler's default is 128.
const RAISED_DEFAULT: &str = "#![recursion_limit = \"1280\"] ";

/// Makes the limit ten times as high in the text of a crate's root file.
pub(crate) fn raise_recursion_limit(text: &mut String) {
    // The attribute must not come before a byte order mark.
    *text = text.trim_start_matches('\u{feff}').into();
    let Ok(file) = syn::parse_str::<syn::File>(text) else { return };
    match file.attrs.iter().find_map(|attribute| end_of_limit(&attribute.meta)) {
        // The digit goes before the closing quote.
        Some(end) if text[..end].ends_with('"') => text.insert(end - 1, '0'),
        Some(_) => {}
        None => text.insert_str(0, RAISED_DEFAULT),
    }
}

/// Where the value ends, if this attribute sets the limit.
fn end_of_limit(attribute: &Meta) -> Option<usize> {
    match attribute {
        Meta::NameValue(limit) if limit.path.is_ident("recursion_limit") => Some(range(&limit.value).end),
        Meta::List(list) if list.path.is_ident("cfg_attr") => end_of_conditional_limit(list.tokens.clone()),
        _ => None,
    }
}

fn end_of_conditional_limit(tokens: TokenStream) -> Option<usize> {
    let is_name = |token: &TokenTree| matches!(token, TokenTree::Ident(name) if name == "recursion_limit");
    let value = tokens.into_iter().skip_while(|token| !is_name(token)).nth(2)?;
    Some(value.span().byte_range().end)
}

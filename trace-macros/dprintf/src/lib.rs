//! The procedural macro behind `peerscope::dprintf!`. Do not depend on this crate directly: use the crate `peerscope`,
//! whose documentation has the syntax and an example.
//!
//! The macro splits the template into constant text and values, and passes them to `peerscope::__line!`. It uses only
//! `proc_macro`, to keep build times short.

mod call;
mod line;
mod names;
mod template;
mod tokens;

use proc_macro::{Delimiter, Group, Ident, TokenStream, TokenTree};

use crate::call::Call;
use crate::line::Line;
use crate::tokens::{Failure, Tokens, group, is_punct, literal_at, punct, segment, word};

/// `dprintf!(path_of_peerscope; [peer,] [topic,] "template", values...)`; see `peerscope::dprintf!`.
#[doc(hidden)]
#[proc_macro]
pub fn dprintf(input: TokenStream) -> TokenStream {
    expand(input).unwrap_or_else(|Failure(span, message)| {
        // The compiler underlines everything from the first token to the last.
        let mut text = Group::new(Delimiter::Brace, literal_at(&message, span).into());
        text.set_span(span);
        let error = [TokenTree::Ident(Ident::new("compile_error", span)), punct('!', span), TokenTree::Group(text)];
        error.into_iter().collect()
    })
}

fn expand(input: TokenStream) -> Result<TokenStream, Failure> {
    let mut tokens = input.into_iter();
    // The macro that users call passes `$crate;` first.
    let home: Tokens = tokens.by_ref().take_while(|token| !is_punct(token, ';')).collect();
    let Call { level, peer, topic, template, span, arguments } = Call::parse(tokens.collect())?;
    let mut body = vec![group(peer), literal_at(&topic, span), literal_at(&level, span), word(&level.to_uppercase())];
    let pieces = template::parse(&template).map_err(|message| Failure(span, message))?;
    body.extend(Line::new(arguments, span).expand(&pieces)?);
    Ok([home, segment("__line"), vec![punct('!', span), group(body)]].into_iter().flatten().collect())
}

/// `quote_names!(other_macro!(... #[name] ...))` calls the other macro with `"name"`.
#[doc(hidden)]
#[proc_macro]
pub fn quote_names(input: TokenStream) -> TokenStream {
    names::quote_in_call(input)
}

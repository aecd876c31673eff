//! Turns the names of an event's fields into string literals, which `macro_rules!` cannot do.

use proc_macro::{Group, Literal, TokenStream, TokenTree};

/// Replaces each `#[a.b]` among the arguments of the macro call `input` with `"a.b"`.
pub(crate) fn quote_in_call(input: TokenStream) -> TokenStream {
    let quote_in = |token| match token {
        TokenTree::Group(arguments) => Group::new(arguments.delimiter(), quote(arguments.stream())).into(),
        other => other,
    };
    input.into_iter().map(quote_in).collect()
}

fn quote(arguments: TokenStream) -> TokenStream {
    let mut quoted = Vec::new();
    for token in arguments {
        let follows_mark = matches!(quoted.last(), Some(TokenTree::Punct(mark)) if *mark == '#');
        match token {
            TokenTree::Group(name) if follows_mark => {
                let text: String = name.stream().into_iter().map(|part| part.to_string()).collect();
                quoted.pop();
                quoted.push(Literal::string(&text.replace("r#", "")).into());
            }
            other => quoted.push(other),
        }
    }
    quoted.into_iter().collect()
}

//! Small helpers that read and build tokens.

use proc_macro::{Delimiter, Group, Ident, Literal, Punct, Spacing, Span, TokenStream, TokenTree};

pub(crate) type Tokens = Vec<TokenTree>;

/// A compile error in the macro call, with its span.
pub(crate) struct Failure(pub(crate) Span, pub(crate) String);

/// Strips the `r#` of a raw identifier.
pub(crate) fn plain(name: &str) -> &str {
    name.strip_prefix("r#").unwrap_or(name)
}

/// Returns the identifier for the variable `name`, which may be a keyword. Returns `None` if the name is invalid.
pub(crate) fn captured(name: &str, span: Span) -> Option<TokenTree> {
    // Parsing `r#self.term` would give an error of its own.
    if name.contains(|it: char| it.is_ascii_punctuation() && it != '_') {
        return None;
    }
    // Parse the name, because `Ident::new` panics on an invalid one. `self` and `Self` cannot be raw identifiers.
    let source = if matches!(name, "self" | "Self") { name.to_owned() } else { format!("r#{name}") };
    let mut tokens = source.parse::<TokenStream>().ok()?.into_iter();
    match (tokens.next(), tokens.next()) {
        (Some(TokenTree::Ident(mut ident)), None) => {
            ident.set_span(span);
            Some(TokenTree::Ident(ident))
        }
        _ => None,
    }
}

pub(crate) fn is_punct(token: &TokenTree, character: char) -> bool {
    matches!(token, TokenTree::Punct(punct) if punct.as_char() == character)
}

pub(crate) fn punct(character: char, span: Span) -> TokenTree {
    let mut punct = Punct::new(character, Spacing::Alone);
    punct.set_span(span);
    TokenTree::Punct(punct)
}

pub(crate) fn group(tokens: Tokens) -> TokenTree {
    TokenTree::Group(Group::new(Delimiter::Parenthesis, tokens.into_iter().collect()))
}

pub(crate) fn literal_at(text: &str, span: Span) -> TokenTree {
    let mut literal = Literal::string(text);
    literal.set_span(span);
    TokenTree::Literal(literal)
}

pub(crate) fn list(tokens: Tokens) -> TokenTree {
    TokenTree::Group(Group::new(Delimiter::Bracket, tokens.into_iter().collect()))
}

pub(crate) fn word(name: &str) -> TokenTree {
    TokenTree::Ident(Ident::new(name, Span::call_site()))
}

/// Builds `::name`.
pub(crate) fn segment(name: &str) -> Tokens {
    vec![TokenTree::Punct(Punct::new(':', Spacing::Joint)), punct(':', Span::call_site()), word(name)]
}

/// Builds `::core::format_args!(arguments)`.
pub(crate) fn format_args(arguments: Tokens) -> Tokens {
    [segment("core"), segment("format_args"), vec![punct('!', Span::call_site()), group(arguments)]].concat()
}

/// Splits `tokens` at each comma that is not inside brackets or generic arguments. It drops empty parts.
pub(crate) fn split(tokens: impl IntoIterator<Item = TokenTree>) -> Vec<Tokens> {
    let mut parts = Vec::new();
    let mut part = Tokens::new();
    let mut depth = 0_usize;
    for token in tokens {
        let follows =
            |characters: &str| part.last().is_some_and(|last| characters.chars().any(|it| is_punct(last, it)));
        // After an operand, `<` compares or shifts. Elsewhere it opens a turbofish, or a path such as `<A as B>::c`.
        if is_punct(&token, '<') && (depth > 0 || part.is_empty() || follows(":=&|*/%+-!")) {
            depth += 1;
        } else if is_punct(&token, '>') && !follows("-") {
            depth = depth.saturating_sub(1);
        }
        if is_punct(&token, ',') && depth == 0 {
            parts.push(std::mem::take(&mut part));
        } else {
            part.push(token);
        }
    }
    parts.push(part);
    parts.retain(|part| !part.is_empty());
    parts
}

/// Returns the tokens of a macro's fragment, such as an `expr`, which arrives inside an invisible group.
pub(crate) fn unwrapped(part: &[TokenTree]) -> Tokens {
    match part {
        [TokenTree::Group(group)] if group.delimiter() == Delimiter::None => {
            unwrapped(&group.stream().into_iter().collect::<Tokens>())
        }
        _ => part.to_vec(),
    }
}

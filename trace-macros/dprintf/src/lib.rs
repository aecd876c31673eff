//! The procedural macro behind `peerscope::dprintf!`. Do not depend on this crate directly: use the crate `peerscope`,
//! whose documentation has the syntax and an example.
//!
//! The macro splits the template into constant text and values, and passes them to `peerscope::__dprintf!`. It uses
//! only `proc_macro`, to keep build times short.

mod template;

use proc_macro::{Delimiter, Group, Ident, Literal, Punct, Spacing, Span, TokenStream, TokenTree};

use crate::template::{Place, Template};

/// `dprintf!(path_of_peerscope; [peer,] [topic,] "template", values...)`; see `peerscope::dprintf!`.
#[doc(hidden)]
#[proc_macro]
pub fn dprintf(input: TokenStream) -> TokenStream {
    expand(input).unwrap_or_else(|Failure(span, message)| {
        let error = [
            TokenTree::Ident(Ident::new("compile_error", span)),
            punct('!', span),
            TokenTree::Group(Group::new(Delimiter::Brace, TokenTree::Literal(Literal::string(&message)).into())),
        ];
        error.into_iter().collect()
    })
}

/// A compile error in the macro call, with its span.
struct Failure(Span, String);

type Tokens = Vec<TokenTree>;

fn expand(input: TokenStream) -> Result<TokenStream, Failure> {
    let mut tokens = input.into_iter();
    // The macro that users call passes `$crate;` first.
    let home: Tokens = tokens.by_ref().take_while(|token| !is_punct(token, ';')).collect();
    let parts = split(tokens.collect(), ',');
    let usage = || Failure(Span::call_site(), "expected `dprintf!([peer,] [topic,] \"template\" [, values])`".into());
    let at = parts.iter().position(|part| text(part).is_some()).ok_or_else(usage)?;
    let (front, back) = parts.split_at(at);
    let (literal, values) = back.split_first().ok_or_else(usage)?;
    let (template, span) = text(literal).ok_or_else(usage)?;
    let (peer, topic) = match front {
        [] => (None, None),
        [one] if matches!(&one[..], [TokenTree::Ident(word)] if word.to_string() != "peer") => (None, Some(one)),
        [one] => (Some(one), None),
        [peer, topic] => (Some(peer), Some(topic)),
        _ => return Err(usage()),
    };
    let topic = match topic.map(|topic| &topic[..]) {
        None => "log".to_owned(),
        Some([TokenTree::Ident(topic)]) => topic.to_string(),
        Some(_) => return Err(Failure(span, "the topic must be one identifier: dprintf!(peer, vote, \"...\")".into())),
    };

    let template = Template::parse(&template).map_err(|message| Failure(span, message))?;
    let values = Values::new(values, &template, span)?;
    let mut out: Tokens = home;
    out.extend([punct(':', span), punct(':', span)]);
    // Make the first colon joint, so that the two parse as `::`.
    if let Some(TokenTree::Punct(first)) = out.iter_mut().rev().nth(1) {
        *first = Punct::new(':', Spacing::Joint);
    }
    out.extend([TokenTree::Ident(Ident::new("__dprintf", Span::call_site())), punct('!', span)]);
    let mut body: Tokens = vec![group(peer.cloned().unwrap_or_default())];
    body.push(TokenTree::Literal(Literal::string(&topic)));
    body.push(literal_at(&template.text(), span));
    // For `format_args!`, replace names with positions, because it does not accept every name.
    let variable = |name: &str| TokenTree::Ident(Ident::new(&format!("value_{}", plain(name)), Span::mixed_site()));
    let mentioned = values.all.iter().filter(|(name, ..)| template.places().any(|place| place.name == *name));
    let mentioned: Vec<&str> = mentioned.map(|(name, ..)| &name[..]).collect();
    let position = |name: &str| mentioned.iter().position(|other| *other == name).unwrap_or_default().to_string();
    let mut message: Tokens = vec![literal_at(&template.text_with(position), span)];
    message.extend(mentioned.iter().flat_map(|name| [punct(',', span), variable(name)]));
    body.push(group(message));
    for (name, format, expression) in &values.all {
        body.push(group(vec![
            variable(name),
            TokenTree::Literal(Literal::string(name)),
            literal_at(format, span),
            group(expression.clone()),
        ]));
    }
    out.push(group(body));
    Ok(out.into_iter().collect())
}

/// The values of a log line. Each has a name, the format of its placeholder, and an expression.
struct Values {
    all: Vec<(String, String, Tokens)>,
}

impl Values {
    fn new(parts: &[Tokens], template: &Template, span: Span) -> Result<Self, Failure> {
        let mut named: Vec<(String, Tokens, bool)> = Vec::new();
        for (place, part) in parts.iter().filter(|part| !part.is_empty()).enumerate() {
            match &part[..] {
                [TokenTree::Ident(name), equals, ..] if is_punct(equals, '=') && !starts_comparison(&part[2..]) => {
                    named.push((plain(&name.to_string()).to_owned(), part[2..].to_vec(), false));
                }
                _ => named.push((place.to_string(), part.clone(), false)),
            }
        }
        let mut all: Vec<(String, String, Tokens)> = Vec::new();
        for Place { name, source, format, done } in template.places() {
            let expression = if let Some((_, expression, used)) = named.iter_mut().find(|(other, ..)| other == source) {
                *used = true;
                expression.clone()
            } else if is_position(source) {
                return Err(Failure(span, format!("the template refers to argument {source}, which is missing")));
            } else {
                let captured = captured(source, span).ok_or_else(|| {
                    Failure(span, format!("`{source}` is not an identifier; use a named argument: `x = {source}`"))
                })?;
                vec![captured]
            };
            if !all.iter().any(|(other, ..)| other == name) {
                let expression = done.as_ref().map_or(expression.clone(), |done| formatted(done, expression, span));
                all.push((name.clone(), format.clone(), expression));
            }
        }
        // A named value that the template does not mention is still recorded, as an extra field.
        for (name, expression, used) in named {
            if used {
                continue;
            }
            let name = match &expression[..] {
                [TokenTree::Ident(variable)] if is_position(&name) => plain(&variable.to_string()).to_owned(),
                _ if is_position(&name) => {
                    return Err(Failure(
                        span,
                        format!("argument {name} is not used in the template; name it to record it as a field"),
                    ));
                }
                _ => name,
            };
            all.push((name, "{:?}".into(), expression));
        }
        Ok(Values { all })
    }
}

/// Builds an expression such as `::core::format_args!("{:x}", expression)`.
fn formatted(format: &str, expression: Tokens, span: Span) -> Tokens {
    let mut tokens: Tokens = Vec::new();
    for word in ["core", "format_args"] {
        tokens.push(TokenTree::Punct(Punct::new(':', Spacing::Joint)));
        tokens.push(punct(':', span));
        tokens.push(TokenTree::Ident(Ident::new(word, Span::call_site())));
    }
    let arguments = [literal_at(format, span), punct(',', span)].into_iter().chain(expression).collect();
    tokens.extend([punct('!', span), group(arguments)]);
    tokens
}

/// Strips the `r#` of a raw identifier.
fn plain(name: &str) -> &str {
    name.strip_prefix("r#").unwrap_or(name)
}

/// Returns the identifier for the variable `name`, which may be a keyword. Returns `None` if the name is invalid.
fn captured(name: &str, span: Span) -> Option<TokenTree> {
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

fn is_position(name: &str) -> bool {
    name.starts_with(|first: char| first.is_ascii_digit())
}

/// Whether `rest` starts with a second `=`. The `==` in `a == b` arrives as two tokens, and does not name a value.
fn starts_comparison(rest: &[TokenTree]) -> bool {
    rest.first().is_some_and(|token| is_punct(token, '='))
}

fn is_punct(token: &TokenTree, character: char) -> bool {
    matches!(token, TokenTree::Punct(punct) if punct.as_char() == character)
}

fn punct(character: char, span: Span) -> TokenTree {
    let mut punct = Punct::new(character, Spacing::Alone);
    punct.set_span(span);
    TokenTree::Punct(punct)
}

fn group(tokens: Tokens) -> TokenTree {
    TokenTree::Group(Group::new(Delimiter::Parenthesis, tokens.into_iter().collect()))
}

fn literal_at(text: &str, span: Span) -> TokenTree {
    let mut literal = Literal::string(text);
    literal.set_span(span);
    TokenTree::Literal(literal)
}

/// Splits `tokens` at each top-level `separator`. It also splits at commas inside a turbofish, so such an expression
/// must be put in parentheses.
fn split(tokens: Tokens, separator: char) -> Vec<Tokens> {
    let mut parts = vec![Tokens::new()];
    for token in tokens {
        if is_punct(&token, separator) {
            parts.push(Tokens::new());
        } else if let Some(last) = parts.last_mut() {
            last.push(token);
        }
    }
    parts
}

/// Returns the text of a part that is a single string literal. A macro's `literal` fragment arrives inside an invisible
/// group.
fn text(part: &[TokenTree]) -> Option<(String, Span)> {
    match part {
        [TokenTree::Literal(literal)] => Some((template::unquote(&literal.to_string())?, literal.span())),
        [TokenTree::Group(group)] if group.delimiter() == Delimiter::None => {
            text(&group.stream().into_iter().collect::<Tokens>())
        }
        _ => None,
    }
}

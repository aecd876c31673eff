//! Reads the arguments of the macros whose syntax is known.

use proc_macro2::{TokenStream, TokenTree};
use syn::parse::{ParseStream, Parser};
use syn::punctuated::Punctuated;
use syn::{Expr, Macro, Token};

use super::expression::words;

/// These evaluate their arguments as they are written. Another macro may quote them, or give them a meaning of its own.
const TRANSPARENT: [&str; 3] = ["join", "try_join", "vec"];

/// A branch of a `select!`.
pub(super) struct Branch {
    /// The line of its `=>`.
    pub(super) line: u32,
    /// The identifiers in its pattern.
    pub(super) names: Vec<String>,
    pub(super) body: Expr,
}

fn name(invocation: &Macro) -> String {
    invocation.path.segments.last().map(|segment| segment.ident.to_string()).unwrap_or_default()
}

/// The arguments of any macro that looks like a call.
pub(super) fn arguments(invocation: &Macro) -> Vec<Expr> {
    let parsed = invocation.parse_body_with(Punctuated::<Expr, Token![,]>::parse_terminated);
    parsed.map(Vec::from_iter).unwrap_or_default()
}

/// The same, if they can be edited.
pub(super) fn editable_arguments(invocation: &Macro) -> Vec<Expr> {
    if TRANSPARENT.contains(&&*name(invocation)) { arguments(invocation) } else { Vec::new() }
}

/// The branches of the `select!` of tokio, futures or crossbeam. Other macros have none.
pub(super) fn branches(invocation: &Macro) -> Vec<Branch> {
    if !matches!(&*name(invocation), "select" | "select_biased") {
        return Vec::new();
    }
    parse_branches.parse2(invocation.tokens.clone()).unwrap_or_default()
}

fn parse_branches(input: ParseStream<'_>) -> syn::Result<Vec<Branch>> {
    let mut all = Vec::new();
    let mut head = Vec::new();
    let mut pattern = None;
    // Crossbeam has `recv(r) -> pattern =>`, and the others have `pattern = future =>`.
    let mut pattern_follows = false;
    while !input.is_empty() {
        if let Some(arrow) = input.parse::<Option<Token![=>]>>()? {
            let body = match input.peek(syn::token::Brace) {
                true => Expr::Block(input.parse()?),
                false => Expr::parse_with_earlier_boundary_rule(input)?,
            };
            let rest = std::mem::take(&mut head);
            let own = pattern.take().or(std::mem::take(&mut pattern_follows).then_some(rest));
            let names = words(TokenStream::from_iter(own.unwrap_or_default()));
            all.push(Branch { line: arrow.spans[0].start().line as u32, names, body });
        } else if input.parse::<Option<Token![->]>>()?.is_some() {
            head.clear();
            pattern_follows = true;
        } else if pattern.is_none() && input.parse::<Option<Token![=]>>()?.is_some() {
            pattern = Some(std::mem::take(&mut head));
        } else if input.parse::<Option<Token![;]>>()?.is_some() {
            // It ends tokio's `biased;`.
            head.clear();
        } else {
            head.push(input.parse::<TokenTree>()?);
        }
    }
    Ok(all)
}

//! A parsed source file, and the text that is inserted into it.

use std::cell::RefCell;
use std::ops::Range;

use syn::parse::{ParseStream, Parser};
use syn::spanned::Spanned;
use syn::{Block, Expr, FnArg, ImplItem, Item, Pat, Signature, Token, Type};

use super::Sources;

pub(super) struct File<'s> {
    pub(super) path: &'s str,
    pub(super) text: &'s str,
    pub(super) syntax: syn::File,
    /// At one offset, what begins a block comes first. Otherwise they stay in their order.
    insertions: RefCell<Vec<(usize, bool, String)>>,
}

pub(super) struct Function<'f> {
    /// The type of a method, or else empty.
    pub(super) owner: String,
    pub(super) name: String,
    pub(super) signature: &'f Signature,
    pub(super) body: &'f Block,
}

impl<'s> File<'s> {
    /// Leaves out the files with syntax errors. The compiler reports those, if they are modules at all.
    pub(super) fn parse_all(sources: &'s Sources) -> Vec<File<'s>> {
        let parse = |(path, text): (&'s String, &'s String)| {
            let text = text.trim_start_matches('\u{feff}');
            Some(File { path, text, syntax: syn::parse_str(text).ok()?, insertions: RefCell::default() })
        };
        sources.iter().filter(|(path, _)| path.ends_with(".rs")).filter_map(parse).collect()
    }

    pub(super) fn edited(files: &[File<'_>]) -> Sources {
        let changed = files.iter().filter(|file| !file.insertions.borrow().is_empty());
        changed.map(|file| (file.path.to_owned(), file.finish())).collect()
    }

    fn finish(&self) -> String {
        let (mut insertions, mut result, mut done) = (self.insertions.take(), String::new(), 0);
        insertions.sort_by_key(|(offset, begins_block, _)| (*offset, !begins_block));
        for (offset, _, text) in insertions {
            result.extend([&self.text[done..offset], &text]);
            done = offset;
        }
        result + &self.text[done..]
    }

    pub(super) fn insert(&self, offset: usize, text: &str) {
        self.insertions.borrow_mut().push((offset, false, text.replace('\n', " ")));
    }

    pub(super) fn begin_block(&self, block: &Block, text: &str) {
        let offset = block.brace_token.span.open().byte_range().end;
        self.insertions.borrow_mut().push((offset, true, text.replace('\n', " ")));
    }

    pub(super) fn end_block(&self, block: &Block, text: &str) {
        self.insert(block.brace_token.span.close().byte_range().start, text);
    }

    /// Adds items after the last one. The file itself may end in a comment.
    pub(super) fn append(&self, text: &str) {
        self.insert(self.syntax.items.last().map_or(0, |item| range(item).end), text);
    }

    pub(super) fn text_of(&self, node: &dyn Spanned) -> &'s str {
        self.text.get(range(node)).unwrap_or_default()
    }

    /// The "file:line" of a node, as a string literal.
    pub(super) fn site(&self, node: &dyn Spanned) -> String {
        format!("{:?}", format!("{}:{}", self.path, node.span().start().line))
    }

    pub(super) fn name(&self) -> &'s str {
        self.path.rsplit('/').next().unwrap_or_default()
    }

    /// Its items, including those of inline modules that are not tests.
    pub(super) fn items(&self) -> Vec<&Item> {
        let (mut items, mut position) = (Vec::from_iter(&self.syntax.items), 0);
        while let Some(item) = items.get(position) {
            if let Item::Mod(module) = item
                && !module.ident.to_string().starts_with("test")
            {
                items.extend(module.content.iter().flat_map(|(_, inner)| inner));
            }
            position += 1;
        }
        items
    }

    /// Its functions and methods, apart from those that are `const`.
    pub(super) fn functions(&self) -> Vec<Function<'_>> {
        let mut all = Vec::new();
        for item in self.items() {
            match item {
                Item::Fn(function) => all.push((String::new(), &function.sig, &*function.block)),
                Item::Impl(block) => all.extend(block.items.iter().filter_map(|item| match item {
                    ImplItem::Fn(method) => Some((type_name(&block.self_ty), &method.sig, &method.block)),
                    _ => None,
                })),
                _ => {}
            }
        }
        all.retain(|(_, signature, _)| signature.constness.is_none());
        all.into_iter()
            .map(|(owner, signature, body)| Function { owner, name: signature.ident.to_string(), signature, body })
            .collect()
    }
}

impl Function<'_> {
    /// Whether its result has the type of that of `start`.
    pub(super) fn returns_index(&self, file: &File<'_>) -> bool {
        file.text_of(&self.signature.output).replace(' ', "").contains("Result<(u64,u64)")
    }

    /// The names of its parameters after `self`.
    pub(super) fn parameters(&self) -> Vec<String> {
        let name = |input: &FnArg| match input {
            FnArg::Typed(typed) if let Pat::Ident(binding) = &*typed.pat => Some(binding.ident.to_string()),
            _ => None,
        };
        self.signature.inputs.iter().filter_map(name).collect()
    }
}

pub(super) fn range(node: &dyn Spanned) -> Range<usize> {
    node.span().byte_range()
}

pub(super) fn last_name(path: &syn::Path) -> String {
    path.segments.last().map(|segment| segment.ident.to_string()).unwrap_or_default()
}

pub(super) fn type_name(named: &Type) -> String {
    if let Type::Path(named) = named { last_name(&named.path) } else { String::new() }
}

/// The identifiers in a piece of source.
pub(super) fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter: char| !letter.is_alphanumeric() && letter != '_').filter(|word| !word.is_empty())
}

/// The code of each branch of a `select!`. Other macros have none.
pub(super) fn branches(invocation: &syn::Macro) -> Vec<Expr> {
    let parse = |input: ParseStream<'_>| {
        let mut all = Vec::new();
        while !input.is_empty() {
            if input.parse::<Option<Token![=>]>>()?.is_none() {
                input.parse::<proc_macro2::TokenTree>()?;
            } else if input.peek(syn::token::Brace) {
                all.push(Expr::Block(input.parse()?));
            } else {
                all.push(Expr::parse_with_earlier_boundary_rule(input)?);
            }
        }
        Ok(all)
    };
    if !last_name(&invocation.path).starts_with("select") {
        return Vec::new();
    }
    parse.parse2(invocation.tokens.clone()).unwrap_or_default()
}

/// Whether a file is a part of the solution's key/value server.
pub(super) fn is_of_server(path: &str) -> bool {
    path.contains("src/kvraft/") && !path.ends_with("/client.rs")
}

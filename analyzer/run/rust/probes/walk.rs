//! Chooses the sites of a file, and inserts their code.
//!
//! That code is only ever a statement before another, or a block around the guard of an arm. No expression of the user moves into a call or out of its
//! temporary scope, so borrows, moves and the order of drops stay as they are.

use std::collections::BTreeSet;
use std::ops::Range;

use proc_macro2::{Span, TokenStream};
use syn::parse::{ParseStream, Parser};
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{Attribute, Block, Expr, FnArg, Signature, Stmt, Type};

use super::edits::Edits;
use super::operands::{self, bindings};
use super::{Edited, Expression, Function, Kind, RUNTIME, Site, Wanted, debug, macros};

pub(super) fn file(text: &str, syntax: &syn::File, wanted: &Wanted, first_site: u32) -> Edited {
    let mut walk = Walk {
        text,
        wanted,
        first_site,
        edits: Edits::default(),
        sites: Vec::new(),
        functions: Vec::new(),
        types: BTreeSet::new(),
        taken_lines: BTreeSet::new(),
        has_edited_macro: false,
        owner: None,
        function: None,
        scope: Vec::new(),
    };
    walk.visit_file(syntax);
    let Walk { mut edits, sites, functions, types, has_edited_macro, .. } = walk;
    let (text, columns) = edits.apply(text);
    Edited { text, sites, functions, columns, types, has_edited_macro, edits }
}

struct Walk<'a> {
    text: &'a str,
    wanted: &'a Wanted,
    first_site: u32,
    edits: Edits,
    sites: Vec<Site>,
    functions: Vec<Function>,
    types: BTreeSet<usize>,
    /// A line has the count of the first thing that begins on it.
    taken_lines: BTreeSet<u32>,
    has_edited_macro: bool,
    /// The type or trait whose methods these are.
    owner: Option<String>,
    /// The function whose code this is. `None` in code that must stay as it is.
    function: Option<Current>,
    /// The local variables.
    scope: Vec<String>,
}

#[derive(Clone)]
struct Current {
    name: String,
    is_counted: bool,
}

/// A site that is about to get its code.
struct Chosen {
    line: u32,
    number: u32,
    /// `None` if it is only counted.
    values: Option<Vec<Expression>>,
}

/// Where the code of a statement's site goes.
struct Start {
    offset: usize,
    /// That of the statement itself, after its attributes.
    line: u32,
    /// Its `#[cfg]` attributes, which the code repeats.
    conditions: String,
}

fn line_of(span: Span) -> u32 {
    span.start().line as u32
}

fn bytes(node: &dyn Spanned) -> Range<usize> {
    node.span().byte_range()
}

/// The offset of a block's first statement, which is after its inner attributes.
fn inside(block: &Block) -> usize {
    block.stmts.first().map_or(block.brace_token.span.close().byte_range().start, |first| bytes(first).start)
}

/// Whether it is a stray `;`. Its expression has no place in the text.
fn is_empty(statement: &Stmt) -> bool {
    matches!(statement, Stmt::Expr(Expr::Verbatim(tokens), _) if tokens.is_empty())
}

fn after(block: &Block) -> usize {
    block.brace_token.span.close().byte_range().end
}

fn type_name(named: &Type) -> Option<String> {
    match named {
        Type::Path(named) => Some(named.path.segments.last()?.ident.to_string()),
        Type::Reference(reference) => type_name(&reference.elem),
        _ => None,
    }
}

fn has_let(condition: &Expr) -> bool {
    match condition {
        Expr::Let(_) => true,
        Expr::Binary(chain) => has_let(&chain.left) || has_let(&chain.right),
        _ => false,
    }
}

fn outcome(site: u32, has_held: bool) -> String {
    format!("{RUNTIME}::outcome({site}, {has_held}); ")
}

impl Walk<'_> {
    /// Adds a site, if one is wanted there. Only a site that `may_ask` can have values.
    fn choose(
        &mut self,
        (line, kind): (u32, Kind),
        may_ask: bool,
        operands: impl FnOnce(&[String]) -> Vec<String>,
    ) -> Option<Chosen> {
        let wanted = self.wanted;
        let function = self.function.clone()?;
        if wanted.own_places.as_ref().is_some_and(|own| !own.contains(&(line, kind))) {
            return None;
        }
        let is_first = self.taken_lines.insert(line);
        if kind == Kind::Statement && !is_first {
            return None;
        }
        let is_asked = may_ask && wanted.lines.contains(&line) && (is_first || kind == Kind::Round);
        let has_counted_kind = wanted.counts_statements || wanted.counts_entries && kind == Kind::Entry;
        let is_counted = function.is_counted && has_counted_kind;
        if !is_asked && !is_counted {
            return None;
        }
        let values = is_asked.then(|| self.values_at(line, operands));
        let names = values.as_ref().map(|values| values.iter().map(|value| value.name.clone()).collect());
        let number = self.first_site + self.sites.len() as u32;
        self.sites.push(Site { line, kind, function: function.name, values: names });
        Some(Chosen { line, number, values })
    }

    fn values_at(&self, line: u32, operands: impl FnOnce(&[String]) -> Vec<String>) -> Vec<Expression> {
        if !self.wanted.expressions.is_empty() {
            return self.wanted.expressions.clone();
        }
        let mut paths = operands(&self.scope);
        paths.retain(|path| !self.wanted.fallbacks.dropped_operands.contains(&(line, path.clone())));
        paths.into_iter().map(Expression::of_operand).collect()
    }

    /// Inserts the code of a site as one block. Returns its number if the user has asked about it.
    ///
    /// No semicolon follows, because `#[tokio::test]` gives its runtime the line that follows the last `;` but one.
    fn write(&mut self, offset: usize, site: Chosen) -> Option<u32> {
        let Chosen { line, number, values } = site;
        let Some(values) = values else {
            self.edits.insert(offset, format!("{{ {RUNTIME}::step({number}); }} "));
            return None;
        };
        self.edits.insert(offset, format!("{{ if {RUNTIME}::question({number}) {{ "));
        let is_operand = self.wanted.expressions.is_empty();
        for Expression { name, code, is_plain, .. } in values {
            let id = (line, name);
            let part = if self.wanted.fallbacks.without_debug.contains(&id) { ".type_name" } else { "" };
            let show = format!("{RUNTIME}::value(&({code})){part}.show({is_operand});");
            let text = format!("if {RUNTIME}::begin({is_plain}) {{ let _peerscope = {RUNTIME}::Evaluation; {show} }} ");
            self.edits.insert_value(offset, text, id);
        }
        self.edits.insert(offset, "} } ");
        Some(number)
    }

    fn start_of(&self, statement: &dyn Spanned) -> Start {
        let span = statement.span();
        let mut start = Start { offset: span.byte_range().start, line: line_of(span), conditions: String::new() };
        let text = &self.text[span.byte_range()];
        // A doc comment is an attribute too.
        if !text.starts_with(['#', '/']) {
            return start;
        }
        let split = |input: ParseStream<'_>| {
            let attributes = input.call(Attribute::parse_outer)?;
            let line = line_of(input.span());
            input.parse::<TokenStream>()?;
            Ok((attributes, line))
        };
        let Ok((attributes, line)) = split.parse_str(text) else { return start };
        start.line += line - 1;
        for attribute in attributes.iter().filter(|attribute| attribute.path().is_ident("cfg")) {
            if let Ok(list) = attribute.meta.require_list() {
                start.conditions += &format!("#[cfg({})] ", list.tokens);
            }
        }
        start
    }

    /// Puts a site before a statement. Returns its number if the user has asked about it.
    fn before(&mut self, start: &Start, may_ask: bool, operands: impl FnOnce(&[String]) -> Vec<String>) -> Option<u32> {
        let site = self.choose((start.line, Kind::Statement), may_ask, operands)?;
        self.edits.insert(start.offset, &start.conditions);
        self.write(start.offset, site)
    }

    /// Visits an expression that is a statement, or the value of a block or an arm.
    fn statement(&mut self, expression: &Expr) {
        let start = self.start_of(expression);
        let operands = |scope: &[String]| operands::of_expression(expression, scope);
        match expression {
            // These count their rounds, and not how often they begin.
            Expr::While(_) | Expr::Loop(_) => self.visit_expr(expression),
            Expr::ForLoop(repetition) => {
                self.before(&start, !self.asks_for_rounds(repetition), operands);
                self.visit_expr(expression);
            }
            _ => {
                let asked = self.before(&start, true, operands);
                self.with_outcome(expression, asked);
            }
        }
    }

    /// Visits an expression. If it is an `if`, the site that was `asked` about gets its outcome.
    fn with_outcome(&mut self, expression: &Expr, asked: Option<u32>) {
        match expression {
            Expr::If(choice) => self.conditional(choice, asked),
            _ => self.visit_expr(expression),
        }
    }

    fn conditional(&mut self, choice: &syn::ExprIf, asked: Option<u32>) {
        let outer = self.scope.len();
        self.visit_expr(&choice.cond);
        if let Some(site) = asked {
            self.edits.insert(inside(&choice.then_branch), outcome(site, true));
        }
        self.visit_block(&choice.then_branch);
        self.scope.truncate(outer);
        let failure = asked.map(|site| outcome(site, false)).unwrap_or_default();
        match choice.else_branch.as_ref().map(|(_, branch)| &**branch) {
            Some(Expr::Block(last)) => {
                self.edits.insert(inside(&last.block), failure);
                self.visit_block(&last.block);
            }
            Some(next) => self.in_braces(next, |walk, offset| {
                walk.edits.insert(offset, failure);
                walk.statement(next);
            }),
            None if asked.is_some() => self.edits.insert(after(&choice.then_branch), format!(" else {{ {failure}}}")),
            None => {}
        }
    }

    /// Makes a block of an expression that is a temporary scope already, if `visit` puts a statement before it.
    fn in_braces(&mut self, expression: &Expr, visit: impl FnOnce(&mut Self, usize)) {
        let Range { start, end } = bytes(expression);
        let first = self.edits.len();
        visit(self, start);
        if self.edits.prefix_insertion(first, start, "{ ") {
            self.edits.insert(end, " }");
        }
    }

    /// Gives the guard of an arm a site, so that a question sees each of its tests, and not only those that held.
    fn guard(&mut self, line: u32, names: Vec<String>, condition: &Expr) {
        let outer = self.scope.len();
        self.scope.extend(names);
        let operands = |scope: &[String]| operands::of_expression(condition, scope);
        if let Some(site) = self.choose((line, Kind::Round), true, operands) {
            let Range { start, end } = bytes(condition);
            self.edits.insert(start, "{ ");
            let asked = self.write(start, site);
            let report = asked.map(|site| format!("{RUNTIME}::outcome({site}, _peerscope); ")).unwrap_or_default();
            self.edits.insert(start, "let _peerscope: bool = ");
            self.edits.insert(end, format!("; {report}_peerscope }}"));
        }
        self.scope.truncate(outer);
    }

    /// Visits an arm of a `match` or a `select!`, which declares `names`.
    fn arm(&mut self, line: u32, may_ask: bool, names: Vec<String>, body: &Expr) {
        let outer = self.scope.len();
        self.scope.extend(names.iter().cloned());
        let has_body_on_line = line_of(body.span()) == line && !matches!(body, Expr::Block(_));
        let operands = |scope: &[String]| {
            let read = if has_body_on_line { operands::of_expression(body, scope) } else { Vec::new() };
            if read.is_empty() { names } else { read }
        };
        let site = self.choose((line, Kind::Statement), may_ask, operands);
        match body {
            Expr::Block(body) => {
                if let Some(site) = site {
                    self.write(inside(&body.block), site);
                }
                self.visit_block(&body.block);
            }
            _ => self.in_braces(body, |walk, offset| {
                let asked = site.and_then(|site| walk.write(offset, site));
                if has_body_on_line { walk.with_outcome(body, asked) } else { walk.statement(body) }
            }),
        }
        self.scope.truncate(outer);
    }

    /// An expression with a variable of the loop can only be evaluated in its rounds.
    fn asks_for_rounds(&self, repetition: &syn::ExprForLoop) -> bool {
        let names = bindings(&repetition.pat);
        self.wanted.expressions.iter().any(|expression| names.iter().any(|name| expression.mentions(name)))
    }

    fn add_debug(&mut self, item: &syn::Item) {
        let Some(code) = debug::implementation(item, self.text) else { return };
        let end = bytes(item).end;
        if !self.wanted.fallbacks.types.contains(&end) {
            self.edits.insert(end, format!(" {}{code}", self.start_of(item).conditions));
            self.types.insert(end);
        }
    }

    fn function(&mut self, signature: &Signature, body: &Block) {
        let name = match &self.owner {
            Some(owner) => format!("{owner}::{}", signature.ident),
            None => signature.ident.to_string(),
        };
        let first_line = line_of(signature.fn_token.span);
        let is_const = signature.constness.is_some();
        let is_counted = !self.wanted.fallbacks.functions.contains(&first_line);
        let current = (!is_const).then(|| Current { name: name.clone(), is_counted });
        self.functions.push(Function {
            name,
            first_line,
            last_line: line_of(body.brace_token.span.close()),
            is_const,
            bytes: signature.fn_token.span.byte_range().start..after(body),
        });
        let parameters = Vec::from_iter(signature.inputs.iter().flat_map(|input| match input {
            FnArg::Typed(typed) => bindings(&typed.pat),
            FnArg::Receiver(_) => Vec::new(),
        }));
        let mut scope = parameters.clone();
        scope.extend(signature.receiver().map(|_| "self".to_owned()));
        let outer_owner = self.owner.take();
        let outer_function = std::mem::replace(&mut self.function, current);
        let outer_scope = std::mem::replace(&mut self.scope, scope);
        if let Some(site) = self.choose((first_line, Kind::Entry), true, |_| parameters) {
            self.write(inside(body), site);
        }
        self.visit_block(body);
        self.owner = outer_owner;
        self.function = outer_function;
        self.scope = outer_scope;
    }
}

impl Visit<'_> for Walk<'_> {
    fn visit_item(&mut self, item: &syn::Item) {
        let owner = match item {
            syn::Item::Impl(methods) => type_name(&methods.self_ty),
            syn::Item::Trait(methods) => Some(methods.ident.to_string()),
            _ => None,
        };
        let outer_owner = std::mem::replace(&mut self.owner, owner);
        // The compiler evaluates a `const` or a `static`, also one in a function.
        let outer_function = self.function.take();
        visit::visit_item(self, item);
        self.owner = outer_owner;
        self.function = outer_function;
        if self.wanted.adds_debug {
            self.add_debug(item);
        }
    }

    fn visit_item_fn(&mut self, function: &syn::ItemFn) {
        self.function(&function.sig, &function.block);
    }

    fn visit_impl_item_fn(&mut self, method: &syn::ImplItemFn) {
        self.function(&method.sig, &method.block);
    }

    fn visit_trait_item_fn(&mut self, method: &syn::TraitItemFn) {
        if let Some(body) = &method.default {
            self.function(&method.sig, body);
        }
    }

    fn visit_block(&mut self, block: &Block) {
        let outer = self.scope.len();
        visit::visit_block(self, block);
        self.scope.truncate(outer);
    }

    fn visit_stmt(&mut self, statement: &Stmt) {
        match statement {
            _ if is_empty(statement) => {}
            Stmt::Item(item) => self.visit_item(item),
            Stmt::Expr(expression, _) => self.statement(expression),
            Stmt::Macro(call) => {
                self.before(&self.start_of(call), true, |scope| operands::of_macro(&call.mac, scope));
                self.visit_macro(&call.mac);
            }
            Stmt::Local(local) => self.visit_local(local),
        }
    }

    fn visit_local(&mut self, local: &syn::Local) {
        let operands = |scope: &[String]| match &local.init {
            Some(init) => operands::of_expression(&init.expr, scope),
            None => Vec::new(),
        };
        let asked = self.before(&self.start_of(local), true, operands);
        match &local.init {
            Some(syn::LocalInit { expr, diverge: Some((_, otherwise)), .. }) => {
                self.visit_expr(expr);
                if let (Some(site), Expr::Block(otherwise)) = (asked, &**otherwise) {
                    self.edits.insert(inside(&otherwise.block), outcome(site, false));
                }
                self.visit_expr(otherwise);
                // With a `#[cfg]`, the statement may be missing. Its outcome is then ignored.
                if let Some(site) = asked {
                    self.edits.insert(local.semi_token.span.byte_range().end, format!(" {}", outcome(site, true)));
                }
            }
            Some(init) => self.with_outcome(&init.expr, asked),
            None => {}
        }
        self.scope.extend(bindings(&local.pat));
    }

    fn visit_expr_if(&mut self, choice: &syn::ExprIf) {
        self.conditional(choice, None);
    }

    fn visit_expr_let(&mut self, condition: &syn::ExprLet) {
        self.visit_expr(&condition.expr);
        self.scope.extend(bindings(&condition.pat));
    }

    /// Spells the loop as the compiler does: `loop { if CONDITION { BODY } else { break; } }`.
    fn visit_expr_while(&mut self, repetition: &syn::ExprWhile) {
        let keyword = repetition.while_token.span;
        let operands = |scope: &[String]| operands::of_expression(&repetition.cond, scope);
        let site = self.choose((line_of(keyword), Kind::Statement), true, operands);
        let is_edited = site.is_some();
        let mut asked = None;
        if let Some(site) = site {
            let Range { start, end } = keyword.byte_range();
            self.edits.insert(start, "loop { ");
            asked = self.write(start, site);
            self.edits.replace(start..end, "   if");
        }
        let outer = self.scope.len();
        self.visit_expr(&repetition.cond);
        if let Some(site) = asked {
            self.edits.insert(inside(&repetition.body), outcome(site, true));
        }
        self.visit_block(&repetition.body);
        self.scope.truncate(outer);
        if is_edited {
            let failure = asked.map(|site| outcome(site, false)).unwrap_or_default();
            self.edits.insert(after(&repetition.body), format!(" else {{ {failure}break; }} }}"));
        }
    }

    fn visit_expr_loop(&mut self, repetition: &syn::ExprLoop) {
        if let Some(site) = self.choose((line_of(repetition.loop_token.span), Kind::Statement), true, |_| Vec::new()) {
            self.write(inside(&repetition.body), site);
        }
        self.visit_block(&repetition.body);
    }

    fn visit_expr_for_loop(&mut self, repetition: &syn::ExprForLoop) {
        self.visit_expr(&repetition.expr);
        let outer = self.scope.len();
        self.scope.extend(bindings(&repetition.pat));
        let place = (line_of(repetition.for_token.span), Kind::Round);
        if let Some(site) = self.choose(place, self.asks_for_rounds(repetition), |_| Vec::new()) {
            self.write(inside(&repetition.body), site);
        }
        self.visit_block(&repetition.body);
        self.scope.truncate(outer);
    }

    fn visit_arm(&mut self, arm: &syn::Arm) {
        let line = line_of(arm.pat.span());
        let guard = match &arm.pat {
            // The variables of an `if let` guard could not leave the block around it.
            syn::Pat::Guard(guarded) if !has_let(&guarded.guard) => {
                Some((line_of(guarded.if_token.span), &guarded.guard))
            }
            _ => None,
        };
        let is_guard_asked = guard.is_some_and(|(own_line, _)| own_line == line);
        // The arm comes first, so the count of its line is how often it was taken.
        self.arm(line, !is_guard_asked, bindings(&arm.pat), &arm.body);
        if let Some((own_line, condition)) = guard {
            self.guard(own_line, bindings(&arm.pat), condition);
        }
    }

    fn visit_expr_closure(&mut self, closure: &syn::ExprClosure) {
        let outer = self.scope.len();
        self.scope.extend(closure.inputs.iter().flat_map(bindings));
        self.visit_expr(&closure.body);
        self.scope.truncate(outer);
    }

    fn visit_macro(&mut self, invocation: &syn::Macro) {
        let before = self.edits.len();
        for argument in macros::editable_arguments(invocation) {
            self.visit_expr(&argument);
        }
        for mut branch in macros::branches(invocation) {
            branch.names.retain(|name| operands::is_variable(name));
            self.arm(branch.line, true, branch.names, &branch.body);
        }
        self.has_edited_macro |= self.edits.len() > before;
    }

    // The compiler evaluates the expressions in all of the following.

    fn visit_expr_const(&mut self, _: &syn::ExprConst) {}

    fn visit_expr_repeat(&mut self, array: &syn::ExprRepeat) {
        self.visit_expr(&array.expr);
    }

    fn visit_type(&mut self, _: &Type) {}

    fn visit_generic_argument(&mut self, _: &syn::GenericArgument) {}

    fn visit_attribute(&mut self, _: &Attribute) {}
}

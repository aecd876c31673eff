//! Finds where a key/value server begins to work on an `ApplyMsg`. That work lasts to the end of the block.
//!
//! Syntax only suggests that a variable is such a message. The generated function `takes` checks its type.

use std::collections::BTreeSet;

use syn::visit::{self, Visit};
use syn::{Block, Expr, Member, Pat, Stmt};

use super::source::{File, Function, branches, range, words};

/// The fields of the course's `ApplyMsg`, in the editions where that is a struct.
const FIELDS: [&str; 3] = ["command_valid", "command", "command_index"];

pub(super) fn insert(file: &File<'_>, function: &Function<'_>) {
    Visitor { file, function, taken: BTreeSet::new() }.visit_block(function.body);
}

struct Visitor<'a> {
    file: &'a File<'a>,
    function: &'a Function<'a>,
    /// After its first inspection, a part of a message may have been moved out.
    taken: BTreeSet<String>,
}

impl Visitor<'_> {
    /// The statement that must precede the code which `visit` visits, if that is the first to inspect a message.
    fn guard(&mut self, visit: impl FnOnce(&mut Head<'_>)) -> Option<String> {
        let mut head = Head { file: self.file, function: self.function, found: None };
        visit(&mut head);
        let (name, site) = head.found?;
        let guard = format!(" let _peerscope_message = crate::PeerscopeLab::takes({site}, &{name}); ");
        self.taken.insert(name).then_some(guard)
    }

    /// Visits the body of an arm or a closure, which need not be a block.
    fn visit_body(&mut self, body: &Expr) {
        // No other edit wraps these, so the braces cannot cross its parentheses.
        if matches!(body, Expr::Match(_) | Expr::If(_))
            && let Some(guard) = self.guard(|head| head.visit_expr(body))
        {
            self.file.insert(range(body).start, &format!("{{{guard}"));
            self.file.insert(range(body).end, " }");
        }
        self.visit_expr(body);
    }
}

impl Visit<'_> for Visitor<'_> {
    fn visit_block(&mut self, block: &Block) {
        for statement in block.stmts.iter().filter(|it| !matches!(it, Stmt::Item(_))) {
            if let Some(guard) = self.guard(|head| head.visit_stmt(statement)) {
                self.file.insert(range(statement).start, &guard);
            }
            self.visit_stmt(statement);
        }
    }

    fn visit_arm(&mut self, arm: &syn::Arm) {
        self.visit_body(&arm.body);
    }

    fn visit_expr_closure(&mut self, closure: &syn::ExprClosure) {
        self.visit_body(&closure.body);
    }

    fn visit_macro(&mut self, invocation: &syn::Macro) {
        branches(invocation).iter().for_each(|branch| self.visit_body(branch));
    }
}

/// Searches the part of a statement that has no scope of its own.
struct Head<'a> {
    file: &'a File<'a>,
    function: &'a Function<'a>,
    /// The variable, and the site of its inspection.
    found: Option<(String, String)>,
}

impl Head<'_> {
    fn find(&mut self, value: &Expr) {
        self.found = self.found.take().or(variable(value).map(|name| (name, self.file.site(value))));
    }

    fn matches(&mut self, value: &Expr, pattern: &Pat) {
        let is_binding = matches!(pattern, Pat::Type(_) | Pat::Ident(_));
        if !is_binding && words(self.file.text_of(pattern)).any(|word| word == "ApplyMsg") {
            self.find(value);
        }
    }
}

impl Visit<'_> for Head<'_> {
    fn visit_expr(&mut self, expression: &Expr) {
        match expression {
            Expr::Match(it) => {
                it.arms.iter().for_each(|arm| self.matches(&it.expr, &arm.pat));
                self.visit_expr(&it.expr);
            }
            Expr::Let(it) => {
                self.matches(&it.expr, &it.pat);
                self.visit_expr(&it.expr);
            }
            Expr::Field(syn::ExprField { base, member: Member::Named(field), .. })
                if let Some(name) = variable(base) =>
            {
                // Many other types have a `command`.
                let has_index = self.file.text_of(self.function.body).contains(&format!("{name}.command_index"));
                if has_index && FIELDS.iter().any(|it| field == it) {
                    self.find(base);
                }
            }
            Expr::If(it) => self.visit_expr(&it.cond),
            Expr::Closure(_) | Expr::While(_) => {}
            _ => visit::visit_expr(self, expression),
        }
    }

    fn visit_local(&mut self, local: &syn::Local) {
        if let Some(init) = &local.init {
            self.matches(&init.expr, &local.pat);
            self.visit_expr(&init.expr);
        }
    }

    fn visit_block(&mut self, _: &Block) {}
}

/// The local variable that an expression names or borrows.
fn variable(expression: &Expr) -> Option<String> {
    match expression {
        Expr::Path(it) => it.path.get_ident().map(ToString::to_string).filter(|name| name != "self"),
        Expr::Reference(it) => variable(&it.expr),
        _ => None,
    }
}

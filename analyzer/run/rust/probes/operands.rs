//! Finds the variables and fields that a statement reads.

use syn::visit::{self, Visit};
use syn::{Expr, Member, Pat};

use super::macros;

/// More would not fit a row.
const MAX_OPERANDS: usize = 8;

/// Whether a name in a pattern is a new variable, and not a variant, a constant or a keyword.
pub(super) fn is_variable(name: &str) -> bool {
    !name.starts_with(char::is_uppercase) && !["_", "mut", "ref"].contains(&name)
}

/// The variables that a pattern declares.
pub(super) fn bindings(pattern: &Pat) -> Vec<String> {
    struct Bindings(Vec<String>);
    impl Visit<'_> for Bindings {
        fn visit_pat_ident(&mut self, binding: &syn::PatIdent) {
            let name = binding.ident.to_string();
            if is_variable(&name) && !self.0.contains(&name) {
                self.0.push(name);
            }
            visit::visit_pat_ident(self, binding);
        }

        fn visit_expr(&mut self, _: &Expr) {}
    }
    let mut found = Bindings(Vec::new());
    found.visit_pat(pattern);
    found.0
}

/// The operands of `expression` that exist before it runs. `scope` has the local variables.
pub(super) fn of_expression(expression: &Expr, scope: &[String]) -> Vec<String> {
    let mut operands = Operands { scope, hidden: Vec::new(), found: Vec::new() };
    operands.visit_expr(expression);
    operands.found
}

pub(super) fn of_macro(invocation: &syn::Macro, scope: &[String]) -> Vec<String> {
    let mut operands = Operands { scope, hidden: Vec::new(), found: Vec::new() };
    operands.visit_macro(invocation);
    operands.found
}

struct Operands<'a> {
    scope: &'a [String],
    /// The variables that the expression itself has declared so far.
    hidden: Vec<String>,
    found: Vec<String>,
}

/// The names in `a.b.0`, if the expression has that form.
fn field_path(expression: &Expr) -> Option<Vec<String>> {
    match expression {
        Expr::Path(path) if path.qself.is_none() => Some(vec![path.path.get_ident()?.to_string()]),
        Expr::Field(field) => {
            let mut names = field_path(&field.base)?;
            names.push(match &field.member {
                Member::Named(name) => name.to_string(),
                Member::Unnamed(position) => position.index.to_string(),
            });
            Some(names)
        }
        _ => None,
    }
}

impl Operands<'_> {
    fn add(&mut self, names: &[String]) {
        let exists = self.scope.contains(&names[0]) && !self.hidden.contains(&names[0]);
        let path = names.join(".");
        // All of `self` says little about one line.
        if exists && path != "self" && !self.found.contains(&path) && self.found.len() < MAX_OPERANDS {
            self.found.push(path);
        }
    }

    /// Adds the variables in a format string, such as `"{key} {entry:?}"`.
    fn add_placeholders(&mut self, template: &str) {
        for rest in template.replace("{{", "").split('{').skip(1) {
            if let Some((name, _)) = rest.split_once(['}', ':']) {
                self.add(&[name.to_owned()]);
            }
        }
    }
}

impl Visit<'_> for Operands<'_> {
    fn visit_expr(&mut self, expression: &Expr) {
        if let Some(names) = field_path(expression) {
            return self.add(&names);
        }
        match expression {
            // Its target is not read, and may have no value yet.
            Expr::Assign(assignment) if field_path(&assignment.left).is_some() => self.visit_expr(&assignment.right),
            // A closure has nothing to show.
            Expr::Call(call) => call.args.iter().for_each(|argument| self.visit_expr(argument)),
            Expr::Match(choice) => self.visit_expr(&choice.expr),
            Expr::If(choice) => self.visit_expr(&choice.cond),
            Expr::ForLoop(repetition) => self.visit_expr(&repetition.expr),
            Expr::Let(condition) => {
                self.visit_expr(&condition.expr);
                self.visit_pat(&condition.pat);
            }
            _ => visit::visit_expr(self, expression),
        }
    }

    fn visit_pat(&mut self, pattern: &Pat) {
        self.hidden.extend(bindings(pattern));
    }

    fn visit_macro(&mut self, invocation: &syn::Macro) {
        for argument in macros::arguments(invocation) {
            match &argument {
                Expr::Lit(syn::ExprLit { lit: syn::Lit::Str(template), .. }) => {
                    self.add_placeholders(&template.value())
                }
                _ => self.visit_expr(&argument),
            }
        }
    }

    /// The statements of a block have their own sites.
    fn visit_block(&mut self, _: &syn::Block) {}
}

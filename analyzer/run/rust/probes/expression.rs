//! An expression whose value is printed.

use proc_macro2::{TokenStream, TokenTree};
use syn::visit::{self, Visit};
use syn::{BinOp, Expr};

#[derive(Clone, Debug)]
pub struct Expression {
    /// As the user or the source spells it.
    pub name: String,
    /// The same on one line, without comments.
    pub(super) code: String,
    /// Whether it seems only to read memory. Any other is evaluated in a copy of the process.
    pub(super) is_plain: bool,
    words: Vec<String>,
}

impl Expression {
    /// The compiler is left to reject whatever cannot harm the code around the expression.
    pub fn parse(text: &str) -> Result<Expression, String> {
        let invalid = |why: &str| format!("invalid expression `{text}`: {why}");
        let tokens: TokenStream =
            text.parse().map_err(|_| invalid("expected Rust, with all brackets and quotes closed"))?;
        let code = tokens.to_string();
        if tokens.is_empty() {
            return Err(invalid("it is empty"));
        }
        if code.contains('\n') {
            return Err(invalid("write a line break in a string as `\\n`"));
        }
        let mut survey = Survey::default();
        match syn::parse2(tokens.clone()) {
            Ok(syntax) => survey.visit_expr(&syntax),
            Err(_) => survey.may_have_effect = true,
        }
        if let Some(jump) = survey.jump {
            return Err(invalid(&format!("`{jump}` would leave the line; leave it out")));
        }
        Ok(Expression { name: text.into(), code, is_plain: !survey.may_have_effect, words: words(tokens) })
    }

    /// A variable, or a path of fields in one.
    pub(super) fn of_operand(path: String) -> Expression {
        Expression { name: path.clone(), code: path, is_plain: true, words: Vec::new() }
    }

    pub(super) fn mentions(&self, name: &str) -> bool {
        self.words.iter().any(|word| word == name)
    }
}

/// The identifiers in `tokens`.
pub(super) fn words(tokens: TokenStream) -> Vec<String> {
    let mut all = Vec::new();
    for token in tokens {
        match token {
            TokenTree::Ident(word) => all.push(word.to_string()),
            TokenTree::Group(group) => all.extend(words(group.stream())),
            _ => {}
        }
    }
    all
}

#[derive(Default)]
struct Survey {
    may_have_effect: bool,
    /// An operator that continues elsewhere in the user's function.
    jump: Option<&'static str>,
}

impl Visit<'_> for Survey {
    fn visit_expr(&mut self, expression: &Expr) {
        match expression {
            Expr::Await(_) => self.jump = Some(".await"),
            Expr::Try(_) => self.jump = Some("?"),
            Expr::Return(_) => self.jump = Some("return"),
            // A jump in these stays in them.
            Expr::Closure(_) | Expr::Async(_) => {
                self.may_have_effect = true;
                return;
            }
            Expr::Path(_) | Expr::Field(_) | Expr::Index(_) | Expr::Lit(_) | Expr::Range(_) => {}
            Expr::Paren(_) | Expr::Reference(_) | Expr::Unary(_) | Expr::Cast(_) => {}
            Expr::Binary(binary) if !assigns(binary.op) => {}
            // The most common question about a collection.
            Expr::MethodCall(call) if call.method == "len" || call.method == "is_empty" => {}
            _ => self.may_have_effect = true,
        }
        visit::visit_expr(self, expression);
    }
}

fn assigns(operator: BinOp) -> bool {
    use BinOp::*;
    let is_arithmetic = matches!(operator, Add(_) | Sub(_) | Mul(_) | Div(_) | Rem(_));
    let is_logical = matches!(operator, And(_) | Or(_) | BitAnd(_) | BitOr(_) | BitXor(_) | Shl(_) | Shr(_));
    let is_comparison = matches!(operator, Eq(_) | Ne(_) | Lt(_) | Le(_) | Gt(_) | Ge(_));
    !(is_arithmetic || is_logical || is_comparison)
}

//! Makes each function that has Raft's state, or the key/value server, as a parameter keep it within reach of the runtime.
//!
//! The runtime keeps an address, so a parameter that is owned is watched only in a block that cannot move it.

use syn::visit::{self, Visit};
use syn::{Block, Expr, FnArg, Pat, ReceiverKind, Type};

use super::effects::Names;
use super::probes::Probed;
use super::source::{File, Function, branches, is_of_server, type_name, words};

pub(super) fn insert(file: &File<'_>, function: &Function<'_>, probed: &Probed, names: &Names) {
    let is_server = is_of_server(file.path);
    let holders = if is_server { &probed.servers } else { &probed.holders };
    let watch = |block: &Block, reference: &str, is_mutable: bool| {
        let site = file.site(&function.signature.ident);
        let call = if is_server {
            format!("::peerscope_lab::service::watch({reference}, {site}, {:?})", function.name)
        } else {
            format!("::peerscope_lab::watch({reference}, {site}, {is_mutable})")
        };
        file.begin_block(block, &format!(" let _peerscope_watch = unsafe {{ {call} }};"));
    };
    for input in &function.signature.inputs {
        let (name, holder, is_owned, is_mutable) = match input {
            FnArg::Receiver(own) => match &own.kind {
                ReceiverKind::Reference(.., mutable) => {
                    ("self".into(), function.owner.clone(), false, mutable.is_some())
                }
                ReceiverKind::Value => ("self".into(), function.owner.clone(), true, own.mutability.is_some()),
                // Such as `Pin<&mut Self>`.
                ReceiverKind::Typed(_, pointer) if file.text_of(pointer).contains('&') => {
                    ("self".into(), function.owner.clone(), false, true)
                }
                _ => continue,
            },
            FnArg::Typed(typed) if let Pat::Ident(binding) = &*typed.pat => match &*typed.ty {
                Type::Reference(to) => (binding.ident.to_string(), type_name(&to.elem), false, to.mutability.is_some()),
                owned => (binding.ident.to_string(), type_name(owned), true, binding.mutability.is_some()),
            },
            FnArg::Typed(_) => continue,
        };
        // In a server, a parameter of the type `Node` may be Raft's.
        let is_ambiguous = is_server && holder == "Node" && name != "self";
        if !holders.contains(&holder) || is_ambiguous || function.name == "drop" {
            continue;
        }
        if !is_owned {
            watch(function.body, &format!("&*{name}"), is_mutable);
        } else if let Some(block) = final_owner(file, function.body, &name, names) {
            watch(block, &format!("&{name}"), is_mutable);
        }
    }
}

/// The block in which a variable stays where it is: `block`, or the closure or future that it is moved into.
fn final_owner<'b>(file: &File<'_>, block: &'b Block, name: &str, names: &Names) -> Option<&'b Block> {
    let mut uses = Uses { file, name, names, may_move: false, calls_method: false, takers: Vec::new() };
    uses.visit_block(block);
    match uses.takers[..] {
        _ if uses.may_move => None,
        // A method needs the whole value, so no field has been moved out.
        [] => uses.calls_method.then_some(block),
        [Some(taker)] => final_owner(file, taker, name, names),
        _ => None,
    }
}

struct Uses<'a, 'b> {
    file: &'a File<'a>,
    name: &'a str,
    names: &'a Names,
    may_move: bool,
    calls_method: bool,
    /// The bodies of the closures and futures that take it.
    takers: Vec<Option<&'b Block>>,
}

impl<'b> Visit<'b> for Uses<'_, 'b> {
    fn visit_expr(&mut self, expression: &'b Expr) {
        let is_it = |part: &Expr| matches!(part, Expr::Path(it) if it.path.is_ident(self.name));
        let taker = match expression {
            Expr::Field(it) if is_it(&it.base) => return,
            Expr::Reference(it) if is_it(&it.expr) => return,
            Expr::MethodCall(it) if is_it(&it.receiver) => {
                let method = it.method.to_string();
                self.may_move |= self.names.consumers.contains(&method) || !self.names.is_own(&method);
                self.calls_method = true;
                return it.args.iter().for_each(|argument| self.visit_expr(argument));
            }
            Expr::Async(it) if it.capture.is_some() => Some(&it.block),
            Expr::Closure(it) if it.capture.is_some() => match &*it.body {
                Expr::Block(body) => Some(&body.block),
                Expr::Loop(body) => Some(&body.body),
                _ => None,
            },
            _ => {
                self.may_move |= is_it(expression);
                return visit::visit_expr(self, expression);
            }
        };
        if words(self.file.text_of(expression)).any(|word| word == self.name) {
            self.takers.push(taker);
        }
    }

    /// Another variable may have the same name.
    fn visit_pat_ident(&mut self, binding: &'b syn::PatIdent) {
        self.may_move |= binding.ident == self.name;
    }

    fn visit_macro(&mut self, invocation: &'b syn::Macro) {
        let branches = branches(invocation);
        let Uses { file, name, names, may_move, calls_method, .. } = *self;
        let mut inner = Uses { file, name, names, may_move, calls_method, takers: Vec::new() };
        branches.iter().for_each(|branch| inner.visit_expr(branch));
        (self.may_move, self.calls_method) = (inner.may_move || !inner.takers.is_empty(), inner.calls_method);
    }
}

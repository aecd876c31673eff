//! Hooks into the code that the course provides: its network, testers and persister, and the interface of a solution.

use std::path::Path;

use syn::visit::{self, Visit};
use syn::{Expr, ReturnType};

use super::Course;
use super::probes::Probed;
use super::source::{File, Function, range, words};

pub(super) const UNKNOWN_APPLY_MESSAGE: &str =
    "`ApplyMsg` has no `index` and no bytes of a command; give it the fields that it has in the course";

/// The folder of the Raft, if `path` is its tester.
pub(super) fn raft_folder(path: &str) -> Option<&str> {
    let folder = path.strip_suffix("/config.rs").or(path.strip_suffix("/tester.rs"))?;
    folder.ends_with("src/raft").then_some(folder)
}

pub(super) fn hook_network(files: &[File<'_>], glue: &Path) {
    let mut edition = "labrpc.rs";
    for file in files {
        for function in file.functions() {
            let hook = match (function.owner.as_str(), function.name.as_str(), &function.parameters()[..]) {
                ("Client", "call", _) | ("Server", "dispatch", _) => {
                    file.insert(range(&function.signature.ident).end, "_unrecorded");
                    if !file.text_of(&function.signature.output).contains("Result") {
                        edition = "labrpc_old.rs";
                    }
                    continue;
                }
                ("Network", "add_server", [server]) => format!("add_server({server}.name())"),
                ("Network", "connect", [client, server]) => format!("connect(&{client}, &{server})"),
                ("Network", "enable", [client, yes]) => format!("enable(&{client}, {yes})"),
                ("Network", "delete_server", [server]) => format!("crash(&{server})"),
                ("Network", "set_reliable", [yes]) => format!("fault(\"drop\", !{yes}, &[])"),
                ("Network", "set_long_reordering", [yes]) => format!("fault(\"reorder\", {yes}, &[])"),
                _ => continue,
            };
            file.begin_block(function.body, &format!(" ::peerscope_lab::network::{hook};"));
        }
    }
    append(files, "src/lib.rs", &format!(" include!({:?});", glue.join(edition)));
}

fn append(files: &[File<'_>], path_end: &str, code: &str) {
    files.iter().filter(|file| file.path.ends_with(path_end)).for_each(|file| file.append(code));
}

pub(super) fn hook_solution(files: &[File<'_>], course: Course) {
    // Any module can add functions to this type, and call those of another.
    append(files, "src/lib.rs", " pub(crate) struct PeerscopeLab;");
    for file in files {
        file.functions().iter().for_each(|function| hook(file, function, course));
    }
    hook_install(files);
}

/// The error says why no scenario can run on the Raft, and has the remedy.
pub(super) fn add_scenarios(files: &[File<'_>], glue: &Path, probed: &Probed) -> Result<(), String> {
    if !probed.has_apply_message {
        return Err(UNKNOWN_APPLY_MESSAGE.into());
    }
    add_scenario(files, ("kvraft", "store_scenario"), "", glue);
    add_raft_scenario(files, glue)
        .map_err(|why| format!("{why}; restore the course's tester, or pass `--scenarios never`"))
}

fn hook(file: &File<'_>, function: &Function<'_>, course: Course) {
    let (parameters, site) = (function.parameters(), file.site(&function.signature.ident));
    let begin = |code: &str| file.begin_block(function.body, &format!(" {code};"));
    match (function.owner.as_str(), function.name.as_str(), &parameters[..]) {
        ("SimplePersister", "save_raft_state" | "save_state_and_snapshot", _) => begin("::peerscope_lab::persists()"),
        ("SimplePersister", "raft_state", _) => begin("::peerscope_lab::loads()"),
        ("Node" | "RaftHandle", "snapshot", [index, _]) if index.contains("ind") => {
            begin(&format!("::peerscope_lab::offers_snapshot({index} as i64)"));
        }
        // The task goes on to start the peer's service.
        ("RaftHandle", "new", [peers, me, ..]) if course == Course::MadRaft => begin(&format!(
            "{{ use ::madsim::edited_version_0_1; let all: Vec<_> = {peers}.iter().map(|peer| peer.to_string()).collect();
            ::std::mem::forget(::peerscope_lab::network::start({site}, &all[{me}], {me}, &all)); }}"
        )),
        ("Config", _, [peer, ..]) if file.text_of(function.body).contains("add_server") => {
            if let Some(first) = function.body.stmts.iter().find(|it| file.text_of(it).contains("create_client")) {
                let start = format!("::peerscope_lab::network::start({site}, &{peer}.to_string(), {peer}, &[])");
                file.insert(range(first).start, &format!("let _peerscope_peer = {start}; "));
            }
        }
        ("Clerk", "get", [_]) | ("Clerk", "put" | "append", [_, _]) if file.name() == "client.rs" => {
            hook_operation(file, function);
        }
        _ => {}
    }
}

fn hook_operation(file: &File<'_>, function: &Function<'_>) {
    let (returned, result) = match &function.signature.output {
        ReturnType::Default => ("()", "None"),
        ReturnType::Type(_, returned) if file.text_of(returned) == "String" => ("String", "Some(&result)"),
        ReturnType::Type(..) => return,
    };
    let (site, arguments) = (file.site(&function.signature.ident), function.parameters().join(", &"));
    let begin = format!("::peerscope_lab::Operation::begin({site}, {:?}, &[&{arguments}])", function.name);
    wrap_body(file, function, &begin, returned, &format!("peerscope_before.end({result})"));
}

/// Hooks the `start` that the tester and the service call. Returns a gap if it does not have the course's signature.
pub(super) fn hook_start(files: &[File<'_>], raft_folder: &str) -> Option<String> {
    let of_raft = files.iter().filter(|file| file.path.starts_with(raft_folder));
    let mut all = of_raft.flat_map(|file| file.functions().into_iter().map(move |function| (file, function)));
    let (file, function) = all.find(|(_, it)| it.owner == "Node" && it.name == "start")?;
    let signature = file.text_of(function.signature);
    let takes_message = signature.contains(": &M)") && words(signature).any(|word| word == "Message");
    let (ReturnType::Type(_, returned), [command], true) =
        (&function.signature.output, &function.parameters()[..], takes_message && function.returns_index(file))
    else {
        return Some(
            "the index that `start` returns, because `Node::start` does not have the course's signature".into(),
        );
    };
    let site = file.site(&function.signature.ident);
    let after = format!(
        "if let Ok((peerscope_index, _)) = &result {{
            let mut peerscope_data = Vec::new();
            let _ = ::labcodec::encode({command}, &mut peerscope_data);
            ::peerscope_lab::start::accepts({site}, *peerscope_index, {command}, &peerscope_data);
        }}"
    );
    wrap_body(file, &function, "::peerscope_lab::start::begins()", file.text_of(returned), &after);
    None
}

/// Hooks the `cond_install_snapshot` that does the work. The others only pass the call on.
fn hook_install(files: &[File<'_>]) {
    let all = files.iter().flat_map(|file| file.functions().into_iter().map(move |function| (file, function)));
    let named = all.filter(|(file, it)| {
        it.name.starts_with("cond_install") && file.text_of(&it.signature.output).ends_with("bool")
    });
    let work = |(file, function): &(&File<'_>, Function<'_>)| {
        let code = function.body.stmts.iter().map(|statement| file.text_of(statement));
        (code.clone().flat_map(words).any(|word| word == "if"), code.map(str::len).sum::<usize>())
    };
    if let Some((file, function)) = named.max_by_key(work)
        && let Some(index) = function.parameters().iter().find(|name| name.contains("index"))
    {
        let site = file.site(&function.signature.ident);
        let after = format!("::peerscope_lab::decides_on_snapshot({site}, peerscope_before, result)");
        wrap_body(file, &function, &format!("{index} as i64"), "bool", &after);
    }
}

/// Evaluates `before` first. However the function returns, `after` can then use `peerscope_before` and `result`.
fn wrap_body(file: &File<'_>, function: &Function<'_>, before: &str, returned: &str, after: &str) {
    let is_async = function.signature.asyncness.is_some();
    let (opening, closing) = if is_async { ("async {", "}.await") } else { ("(|| {", "})()") };
    file.begin_block(function.body, &format!(" let peerscope_before = {before}; let result: {returned} = {opening}"));
    file.end_block(function.body, &format!("{closing}; {after}; result"));
}

fn add_raft_scenario(files: &[File<'_>], glue: &Path) -> Result<(), String> {
    let find = |name: &str| {
        let file = files.iter().find(|file| file.path.ends_with(name));
        file.ok_or_else(|| format!("{name} is missing or cannot be parsed"))
    };
    let tester = find("src/raft/config.rs")?;
    find("src/raft/tests.rs")?;
    let lacks = |what: &str| format!("{} has no {what}", tester.path);
    let functions = tester.functions();
    let constructor = functions.iter().find(|it| it.owner == "Config" && it.name == "new");
    let constructor = constructor.ok_or_else(|| lacks("`Config::new`"))?;
    let start = functions.iter().find(|it| tester.text_of(it.body).contains("add_server"));
    let start = start.ok_or_else(|| lacks("call of `add_server`"))?;
    let mut channel = ApplyChannel(None);
    channel.visit_block(start.body);
    let (Some(receiver), Some(peer)) = (channel.0, start.parameters().into_iter().next()) else {
        return Err(format!("{} does not read the apply channel with `for_each`", tester.path));
    };
    let name = tester.text_of(receiver);
    let divert =
        format!("peerscope_scenario::divert({peer}, {name}, unbounded().1, labrpc::peerscope_glue::block_on_stream)");
    tester.insert(range(receiver).start, &format!("({{ #[cfg(peerscope_raft_scenario)] let {name} = {divert}; "));
    tester.insert(range(receiver).end, " })");
    // The edition of 2020 has no snapshots in its interface.
    let has_snapshots = words(tester.text).any(|word| word == "cond_install_snapshot");
    let is_unwritten = files.iter().any(|file| {
        let is_stub =
            |body| words(file.text_of(body)).any(|it| matches!(it, "your_code_here" | "unimplemented" | "todo"));
        let is_single = |function: &Function<'_>| function.body.stmts.len() == 1;
        let functions = file.functions();
        functions
            .iter()
            .any(|it| it.owner == "Node" && it.name == "snapshot" && is_single(it) && is_stub(&it.body.stmts[0]))
    });
    let flags = ", false".repeat(constructor.parameters().len().saturating_sub(1));
    let snapshots = if has_snapshots && !is_unwritten { "$code" } else { "()" };
    let macros = format!(
        "macro_rules! new_config {{ ($size:expr) => {{ super::Config::new($size{flags}) }} }}
        macro_rules! with_snapshots {{ ($code:expr) => {{ {snapshots} }} }}"
    );
    add_scenario(files, ("raft", "raft_scenario"), &macros, glue);
    Ok(())
}

/// The wrapper of `rustc` sets the `cfg` of a scenario, unless that does not compile.
fn add_scenario(files: &[File<'_>], (module, name): (&str, &str), macros: &str, glue: &Path) {
    let (condition, code) = (format!("#[cfg(peerscope_{name})]"), glue.join(format!("{name}.rs")));
    let inner = format!(" {condition} mod peerscope_scenario {{ {macros} include!({code:?}); }}");
    append(files, &format!("src/{module}/config.rs"), &inner);
    let test = format!(" {condition} include!({:?});", glue.join(format!("{name}_test.rs")));
    append(files, &format!("src/{module}/tests.rs"), &test);
}

/// Finds the variable on which `for_each` is called.
struct ApplyChannel<'f>(Option<&'f Expr>);

impl<'f> Visit<'f> for ApplyChannel<'f> {
    fn visit_expr_method_call(&mut self, call: &'f syn::ExprMethodCall) {
        match &*call.receiver {
            receiver @ Expr::Path(_) if call.method == "for_each" => self.0 = Some(receiver),
            _ => visit::visit_expr_method_call(self, call),
        }
    }
}

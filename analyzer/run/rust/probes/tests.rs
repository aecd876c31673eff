//! `tests/simulate/questions.rs` compiles and runs edited code.

use super::*;

fn asking(lines: &[u32]) -> Wanted {
    Wanted { lines: lines.iter().copied().collect(), ..Wanted::default() }
}

fn counting() -> Wanted {
    Wanted { counts_statements: true, ..Wanted::default() }
}

/// The lines that have a site must be those that end in a comment.
#[test]
fn only_code_that_runs_and_can_be_edited_has_sites() {
    let text = "impl Raft {
        const fn size() -> usize {
            1
        }
        async fn run(&mut self) { //
            const LIMIT: usize = {
                2
            };
            let state = self //
                .state
                .map(|it| it + 1);
            #[cfg(unix)]
            step(); //
            if a { //
                b() //
            } else if c { //
            } else {
                d() //
            }
            while let Some(x) = next() { //
                match x { //
                    1 => one(), //
                    _ =>  //
                        other(), //
                }
            }
            select! { //
                x = a.recv() => { //
                    take(x); //
                }
                _ = b => break, //
            }
            unknown! { //
                x => take(x),
            }
        }
    }";
    let edited = edit(text, &counting(), 0).unwrap();
    let marked = (1..).zip(text.lines()).filter(|(_, line)| line.ends_with("//")).map(|(number, _)| number);
    assert_eq!(Vec::from_iter(edited.sites.iter().map(|site| site.line)), Vec::from_iter(marked));
    assert!(edited.sites.iter().all(|site| site.function == "Raft::run"));
    assert_eq!(edited.text.lines().count(), text.lines().count());
    syn::parse_str::<syn::File>(&edited.text).unwrap();
}

#[test]
fn a_stray_semicolon_is_no_statement() {
    let edited = edit("\nfn f() {\n    ;\n    let a = 1;;\n    struct A {};\n}", &counting(), 0).unwrap();
    assert_eq!(Vec::from_iter(edited.sites.iter().map(|site| site.line)), [2, 4]);
    syn::parse_str::<syn::File>(&edited.text).unwrap();
}

#[test]
fn only_a_type_that_lacks_debug_gets_it() {
    let text = "#[derive(Clone, Debug)] struct Derived;
        #[derive(prost::Message)] struct Generated {}
        struct Own; impl Debug for Own {}
        #[cfg(unix)] struct O<'a, T: Copy = u8>(&'a T) where // why
            T: Eq;
        fn f() { enum Local {} }";
    let edited = edit(text, &Wanted { adds_debug: true, ..Wanted::default() }, 0).unwrap();
    let ends = ["T: Eq;", "Local {}"].map(|end| text.find(end).unwrap() + end.len());
    assert_eq!(edited.types, BTreeSet::from(ends));
    assert_eq!(edited.type_at(edited.text.find("for Local").unwrap()), Some(ends[1]));
    assert_eq!(edited.text.matches("#[cfg(unix)]").count(), 2);
    assert_eq!(edited.text.lines().count(), text.lines().count());
    syn::parse_str::<syn::File>(&edited.text).unwrap();
}

#[test]
fn operands_are_the_locals_that_exist_before_the_line() {
    for (statement, expected) in [
        ("if a.term > self.state.term && LIMIT > b {}", "a.term self.state.term b"),
        ("self.term = a.0;", "a.0"),
        ("self.term += 1;", "self.term"),
        ("self.send(a, helper);", "a"),
        ("let c = a.iter().map(|b| b + 1);", "a"),
        ("if let Some(b) = a && b > 0 {}", "a"),
        ("assert_eq!(a.len(), b);", "a b"),
        ("write(format!(\"{{a}} {b:?} {}\", 1));", "b"),
        ("match a { _ => b }", "a"),
    ] {
        let text = format!("fn f(&self, a: A, b: B) {{\n{statement}\n}}");
        let edited = edit(&text, &asking(&[2]), 0).unwrap();
        assert_eq!(edited.sites[0].values.as_ref().unwrap().join(" "), expected, "{statement}");
    }
}

#[test]
fn the_line_of_a_guarded_arm_asks_at_the_guard_and_counts_at_the_arm() {
    let text = "fn f(a: A, b: u8) {\n match a {\n Some(c) if c > b => g(a),\n c if let Some(d) = c => g(d),\n }\n}";
    let edited = edit(text, &Wanted { counts_statements: true, ..asking(&[3, 4]) }, 0).unwrap();
    let arms = edited.sites.iter().filter(|site| site.line > 2);
    let values = Vec::from_iter(arms.map(|site| (site.line, site.values.as_ref().map(|names| names.join(" ")))));
    assert_eq!(values, [(3, None), (3, Some("c b".into())), (4, Some("c".into()))]);
    syn::parse_str::<syn::File>(&edited.text).unwrap();
}

#[test]
fn positions_map_back_to_the_original() {
    let text = "fn f(é: u8) {\n    while é > 0 { g(é).await }\n}\nfn g() {}";
    let edited = edit(text, &Wanted { counts_statements: true, ..asking(&[2]) }, 0).unwrap();
    let column = |text: &str| text.lines().nth(1).unwrap().find("await").unwrap() + 1;
    assert_eq!(edited.columns.original(2, column(&edited.text)), column(text));
    let [value, call] = ["&(é)", "g(é)"].map(|code| edited.text.find(code).unwrap());
    assert_eq!(edited.value_at(value), Some(&(2, "é".to_owned())));
    assert_eq!(edited.value_at(call), None);
    assert_eq!(edited.function_at(call).unwrap().name, "f");
}

#[test]
fn the_code_that_a_lab_has_added_has_no_sites() {
    let own_places = Some(places("fn f(\n) {\n    g();\n}"));
    let edited = edit("fn f(\n) { watch();\n    after(g());\n} fn added() {}", &Wanted { own_places, ..counting() }, 0);
    assert_eq!(Vec::from_iter(edited.unwrap().sites.iter().map(|site| site.line)), [1, 3]);
}

#[test]
fn only_an_expression_that_reads_is_plain() {
    let is_plain = |text: &str| Expression::parse(text).unwrap().is_plain;
    for text in ["a", "self.log[i - 1].term == *b", "a.b.len() // count"] {
        assert!(is_plain(text), "{text}");
    }
    for text in ["a.pop()", "a += 1", "a = 1", "(a, b)", "format!(\"{a}\")", "a.map(|it| it?)", "a b"] {
        assert!(!is_plain(text), "{text}");
    }
    for text in ["", "a)", "a.await", "f(a?)", "return", "\"\n\""] {
        assert!(Expression::parse(text).unwrap_err().starts_with("invalid expression"), "{text}");
    }
}

//! What `confirm` tries before it calls a change a fix, and what its first line says.

use crate::project::{Project, folder};

const LIMITS: &str = "-j 1 -n 60 --for 60min --values never";
const FIX_PRICE: &str = "sed -i 's/items + 3/items * 3/' shop.go";
const DROP_CHECK: &str = r"sed -i '/^\tcheckStock/d' shop_test.go";
const STILL_IN_PROGRAM: &str = "^not shown: only a change to the test has removed it";

#[test]
#[ignore = "needs Go"]
fn a_weakened_test_is_no_fix_although_the_program_has_changed() {
    let project = Project::new(folder("weakened"));
    let confirm = format!("peerscope confirm --seed 1 {LIMITS} -- $TESTS -run LastItem");
    project.expect(&format!("{FIX_PRICE} && {DROP_CHECK} && {confirm}"), 2, STILL_IN_PROGRAM);

    // The old test passes with a real repair, so the same edit of the test no longer matters.
    let repair = "sed -i 's/s.left.Add(-1)/s.left.CompareAndSwap(1, 0)/' shop.go";
    let fixed = "^fixed: \nnear the failure passed in 60 runs\n\
                 A search of TestLastItem found no failure in 60 runs. .* rarer than 1 in 20 \nnot old tests";
    project.expect(&format!("{repair} && {confirm}"), 0, fixed);

    // Now the old tests do not build with the new program, and nothing tests the repair.
    let rename = "sed -i 's/func Tax/func Duty/' shop.go && sed -i '/^func TestTax/,$d' shop_test.go";
    let unchecked = "^not shown: only the old tests show the failure\nthey do not build with it .*undefined: Tax";
    project.expect(&format!("{rename} && {confirm}"), 2, unchecked);
}

#[test]
#[ignore = "needs Go"]
fn a_wrong_result_is_not_fixed_by_dropping_the_call_of_its_check() {
    let project = Project::new(folder("weakened"));
    let test = "package a
        import \"testing\"
        \nfunc TestTotal(t *testing.T) {
            checkTotal(t, Price(2))
        }
        \nfunc checkTotal(t *testing.T, total int) {
            if total != 6 { t.Fatal(total) }
        }";
    project.write("total_test.go", test);
    project.expect("commit", 0, "");
    let confirm = format!("peerscope confirm --seed 1 {LIMITS} -- $TESTS -run Total");
    let weaken = r"sed -i '/^ *checkTotal/d' total_test.go && sed -i 's/return items/println(); &/' shop.go";
    project.expect(
        &format!("{weaken} && {confirm}"),
        2,
        "^not shown: the change edits the assertion at total_test.go:5",
    );
}

#[test]
#[ignore = "needs Go"]
fn each_open_bug_is_measured_with_the_test_that_showed_it() {
    let project = Project::new(folder("weakened"));
    let run = |command| format!("peerscope {command} {LIMITS} -- $TESTS -run 'LastItem|Price'");
    project.expect(&run("search --seed 1"), 1, "This is bug 2");
    let answer = format!(
        "{STILL_IN_PROGRAM}.*; gone: test-failed at shop_test.go:30 .*; not known: bug [12]$\n\
         ^  [12]. not known: test-failed at shop_test.go:25 .*old: [1-9]"
    );
    project.expect(&format!("{FIX_PRICE} && {DROP_CHECK} && {}", run("confirm")), 2, &answer);
    project.expect("peerscope bugs", 0, "TestLastItem\nnot TestPrice");
}

#[test]
#[ignore = "needs Go"]
fn an_old_test_that_the_change_breaks_is_reported() {
    let project = Project::new(folder("weakened"));
    project.expect("sed -i 's|price - 10|price / 10|' shop.go && commit", 0, "");
    let edit = "sed -i 's|price / 10|price / 5|' shop.go && sed -i 's/!= 5/!= 10/' shop_test.go";
    project.expect(&format!("peerscope search --seed 1 {LIMITS} -- $TESTS -run 'Price|Tax'"), 1, "This is bug 1");
    let confirm = format!("{FIX_PRICE} && {edit} && peerscope confirm {LIMITS} -- $TESTS -run 'Price|Tax'");
    project.expect(&confirm, 0, "^fixed: \nbut: the old TestTax fails with the new program: test-failed");
}

#[test]
#[ignore = "needs Go"]
fn the_first_line_names_what_is_gone_and_what_remains() {
    let project = Project::new(folder("weakened"));
    project.expect(&format!("peerscope search --seed 1 {LIMITS} -- $TESTS -run 'Price|Tax'"), 1, "This is bug 2");
    project.expect(&format!("{FIX_PRICE} && git diff >.git/fix.patch && git checkout -q ."), 0, "");
    let confirm = |more: &str| format!("peerscope confirm {LIMITS} --patch .git/fix.patch {more}");
    let fixed = r"fixed: `?test-failed at shop_test.go:31 \(bug 1\)`?";
    let both = format!(r"{fixed}; still fails: `?test-failed at shop_test.go:37 \(bug 2\)`?$");

    project.expect(&confirm("-- $TESTS -run 'Price|Tax'"), 1, &format!("^{both}"));
    project.expect(&confirm("--format markdown -- $TESTS -run 'Price|Tax'"), 1, &format!("^# {both}"));
    project.expect(&confirm("--format json -- $TESTS -run 'Price|Tax'"), 1, r#""answer":"still fails""#);
    project.expect(&confirm("-- $TESTS -run Price"), 0, &format!("^{fixed}; not known: bug 2$"));
}

#[test]
#[ignore = "needs Go"]
fn a_new_failure_is_not_hidden_behind_one_that_remains() {
    let project = Project::new(folder("weakened"));
    let test = "package a
        import \"testing\"
        \nfunc TestOnePrice(t *testing.T) {
            if Price(1) != 4 { t.Fatal(\"another price\") }
        }";
    project.write("one_test.go", test);
    project.expect("commit", 0, "");
    project.expect(&format!("peerscope search --seed 1 {LIMITS} -- $TESTS -run 'Price|Tax'"), 1, "This is bug 2");
    let answer = "^still fails: .*\\(bug 2\\); gone: .*\\(bug 1\\); new: bug 3$\n\
                  ^also in the new version: test-failed at one_test.go:5\n^  test `TestOnePrice` failed: another price";
    project.expect(&format!("{FIX_PRICE} && peerscope confirm {LIMITS} -- $TESTS -run 'Price|Tax'"), 1, answer);
}

#[test]
#[ignore = "needs Go"]
fn the_rarer_half_of_a_lost_wakeup_is_found() {
    let confirm =
        "sed -i 's|// FIX ||' mailbox.go && peerscope confirm --seed 1 -j 1 -n 300 --for 60min --values never";
    Project::new(folder("partial_fix")).expect(&format!("{confirm} -- $TESTS"), 1, "^still fails: \nnot ^fixed");
}

#[test]
#[ignore = "needs Go"]
fn a_longer_sleep_in_the_program_is_no_fix_but_a_longer_timeout_is() {
    let project = Project::new(folder("longer_wait"));
    let confirm = |edit: &str, test: &str| {
        format!(
            "git checkout -q . && sed -i '{edit}' load.go && peerscope confirm --seed 1 {LIMITS} -- $TESTS -run {test}"
        )
    };
    let longer = "s/= time.Millisecond/= 300 * time.Millisecond/";
    project.expect(&confirm(longer, "Sleep"), 1, "^still fails: ");
    project.expect(&confirm(longer, "Timer"), 1, "^still fails: ");
    project.expect(&confirm(longer, "Timeout"), 0, "^fixed: ");
}

#[test]
#[ignore = "needs Go"]
fn two_defects_behind_one_assertion_have_a_number_each() {
    let project = Project::new(folder("weakened"));
    let test = "package a
        import \"testing\"
        \nfunc TestSharedPrice(t *testing.T) { same(t, Price(2), 6) }
        \nfunc TestSharedOther(t *testing.T) { same(t, 1, 2) }
        \nfunc same(t *testing.T, got, want int) {
            if got != want { t.Fatal(got) }
        }";
    project.write("shared_test.go", test);
    project.expect("commit", 0, "");
    let run = |command| format!("peerscope {command} {LIMITS} -- $TESTS -run Shared");
    for _ in 0..2 {
        project.expect(&run("search"), 1, "This is bug [12]\nanother defect, bug [12]");
    }
    let answer = r"^fixed: .*\(bug [12]\); still fails: .*\(bug [12]\)$";
    project.expect(&format!("{FIX_PRICE} && {}", run("confirm")), 1, answer);
}

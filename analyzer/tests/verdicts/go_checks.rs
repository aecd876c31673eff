//! A search says which of Go's own checks it has not made, or has overridden.

use crate::project::{Project, folder};

#[test]
#[ignore = "needs Go"]
fn data_races_and_go_vet_are_mentioned() {
    let project = Project::new(folder("passes/slash_in_subtest"));
    project.write("say/say.go", "package say\n\nimport \"log\"\n\nfunc Say() { log.Printf(\"%d\", \"one\") }\n");
    project.write("say/say_test.go", "package say\n\nimport \"testing\"\n\nfunc TestSay(*testing.T) { Say() }\n");
    let search = "peerscope search --seed 1 -j 1 -n 1 --for 60min -- go test ./say";
    let expected = "^not checked: data races\n^not checked: `go vet`( fails.* say/say.go:5|, which needs)\n^1 passed";
    project.expect(search, 0, expected);
    project.expect(&format!("{search} -vet=off"), 0, "not go vet");
}

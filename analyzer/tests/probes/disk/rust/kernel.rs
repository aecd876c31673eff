//! Runs the probes of `script.txt` without a simulator.

mod calls;

use std::{env, fs};

fn main() {
    let script = fs::read_to_string("script.txt").unwrap();
    let project = env::current_dir().unwrap();
    let directory = project.join("node/data");
    fs::create_dir_all(&directory).unwrap();
    let helper = calls::start_helper();
    let mut outcomes = String::new();
    for (index, probe) in script.split("\n\n").enumerate() {
        env::set_current_dir(&directory).unwrap();
        let results = calls::run(probe, &helper);
        outcomes += &calls::outcome(&results, &directory.join(index.to_string()));
    }
    fs::write(project.join("outcomes.txt"), outcomes).unwrap();
}

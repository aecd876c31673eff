//! Separates imported server logs (etcd, HashiCorp Raft, TiKV) that come from different Raft clusters.
//!
//! The terms of unrelated clusters must not be compared. Logs are grouped by their library and by the cluster ids that
//! they contain, and each group's events get their own `cluster` name.

use std::collections::{BTreeMap, BTreeSet};

use peerscope_format::value::Value;
use peerscope_format::wire::{Definition, Problem, ProblemKind, Tables};

use super::import::Imported;

/// The formats of server logs. A cluster runs only one of these libraries.
const SERVERS: [&str; 3] = ["etcd", "hashicorp-raft", "tikv"];

/// If the files are logs of several clusters, qualifies their events' `cluster` and returns a note for the user.
pub(super) fn separate<'f>(files: impl Iterator<Item = &'f mut Imported>) -> Option<String> {
    let mut clusters: BTreeMap<String, Vec<&mut Imported>> = BTreeMap::new();
    let mut files: Vec<_> = files.collect();
    for server in SERVERS {
        let logs: Vec<_> =
            files.extract_if(.., |file| file.image.header.meta("imported") == Some(&server.into())).collect();
        let groups = merge_overlapping(logs.iter().map(|log| &log.cluster_ids));
        for log in logs {
            let name = match groups.iter().find(|ids| !ids.is_disjoint(&log.cluster_ids)).and_then(BTreeSet::first) {
                _ if groups.len() < 2 => server.to_owned(),
                Some(id) => format!("{server}-{id}"),
                None => {
                    let detail = "the log does not identify its cluster; check each cluster's logs separately".into();
                    log.problems.push(Problem { kind: ProblemKind::Unexpected, offset: 0, detail });
                    format!("{server}-unknown-{}", clusters.len())
                }
            };
            clusters.entry(name).or_default().push(log);
        }
    }
    if clusters.len() < 2 {
        return None;
    }
    for (name, logs) in clusters.iter_mut() {
        logs.iter_mut().for_each(|log| qualify(&mut log.image.tables, name));
    }
    let names = Vec::from_iter(clusters.into_keys());
    Some(format!("the logs are checked as separate clusters: {}", super::runs::enumerate(&names)))
}

fn merge_overlapping<'s>(sets: impl Iterator<Item = &'s BTreeSet<String>>) -> Vec<BTreeSet<String>> {
    let mut groups: Vec<BTreeSet<String>> = Vec::new();
    for set in sets.filter(|set| !set.is_empty()) {
        let merged =
            groups.extract_if(.., |group| !group.is_disjoint(set)).flatten().chain(set.iter().cloned()).collect();
        groups.push(merged);
    }
    groups
}

fn qualify(tables: &mut Tables, name: &str) {
    let contexts: Vec<_> = tables.contexts.iter().map(|(id, context)| (id, context.clone())).collect();
    for (id, mut context) in contexts {
        context.cluster = Some(Value::Text(match context.cluster {
            Some(Value::Text(group)) => format!("{name}/{group}"),
            Some(Value::U64(group)) => format!("{name}/{group}"),
            _ => name.to_owned(),
        }));
        tables.define(Definition::Context(id, context), usize::MAX).expect("the id is already defined");
    }
}

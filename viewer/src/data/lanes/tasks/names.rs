//! Labels the timeline's task lanes, and decides which tasks may share a lane. Tasks may share one if they have the
//! same spawn site and their names differ only in numbers.

use std::collections::BTreeMap;

use peerscope_report::report::escape::clip;
use peerscope_trace::model::TaskId;
use peerscope_trace::value::Id;
use peerscope_trace::vocabulary::Body;

use crate::data::lanes::material::Material;
use crate::data::lanes::owners::Job;
use crate::data::lanes::shown;
use crate::data::words::names;

/// The task's name; `None` if it was given none and is only known by a number.
fn name(material: &Material<'_, '_>, task: TaskId) -> Option<String> {
    let tasks = material.trace.tasks();
    let name = tasks.name(task);
    match tasks.id(task) {
        Id::Text(_) => Some(name.into_owned()),
        number => (name != number.to_string()).then(|| name.into_owned()),
    }
}

/// `name` with `…` for each number in it.
pub(in crate::data::lanes) fn form(name: &str) -> String {
    let mut form = String::with_capacity(name.len());
    let mut in_number = false;
    for character in clip(name, 200).chars() {
        let digit = character.is_ascii_digit();
        if !digit {
            form.push(character);
        } else if !in_number {
            form.push('…');
        }
        in_number = digit;
    }
    form
}

/// Tasks with the same spawn site and the same name, numbers aside: "append 0->1" and "append 0->2".
pub(super) struct Site {
    /// Sorted by their first events.
    pub(super) jobs: Vec<Job>,
    /// Whether another site uses the name, as all of Go's anonymous functions do.
    is_ambiguous: bool,
}

/// Groups `jobs` by site, in order of first appearance.
pub(super) fn sites(material: &Material<'_, '_>, jobs: &[Job]) -> Vec<Site> {
    let mut by_name: BTreeMap<Option<String>, BTreeMap<Option<&str>, Vec<Job>>> = BTreeMap::new();
    for job in jobs {
        let named = by_name.entry(name(material, job.task).as_deref().map(form)).or_default();
        named.entry(names::spawned_at(material.trace, job.task)).or_default().push(*job);
    }
    let mut sites = Vec::new();
    for named in by_name.into_values() {
        let is_ambiguous = named.len() > 1;
        sites.extend(named.into_values().map(|jobs| Site { jobs, is_ambiguous }));
    }
    sites.iter_mut().for_each(|site| site.jobs.sort_unstable_by_key(|job| job.first));
    sites.sort_unstable_by_key(|site| site.jobs[0].first);
    sites
}

/// The prefix that similar names share, up to the first number: "append" for "append 0->1".
pub(in crate::data::lanes) fn stem(name: &str) -> String {
    let form = form(name);
    let words = form.split('…').next().unwrap_or_default().trim();
    if words.is_empty() { shown(&form) } else { shown(words) }
}

/// The label and description of a lane with these `jobs` of `site`. `how` describes their order in time.
pub(super) fn words(material: &Material<'_, '_>, site: &Site, jobs: &[Job], how: &str) -> (String, String) {
    let first = jobs[0].task;
    let src = names::spawned_at(material.trace, first);
    let spawned = src.map_or_else(String::new, |src| format!(", spawned at {}", shown(src)));
    if jobs.len() == 1 {
        let label = names::task(material.trace, first);
        let about = match name(material, first) {
            Some(_) => format!("Task {label}{spawned}{}.", how_it_ended(material, first)),
            None => {
                let number = names::short_task(material.trace, first).replacen('t', "T", 1);
                format!("{number}{spawned}{}.", how_it_ended(material, first))
            }
        };
        return (label, about);
    }
    let count = jobs.len();
    let at = src.filter(|_| site.is_ambiguous).map(|src| format!(" {}", shown(names::file_name(src))));
    let at = at.unwrap_or_default();
    match name(material, first) {
        Some(name) => {
            let same = jobs.iter().all(|job| self::name(material, job.task).as_deref() == Some(&name));
            let name = if same { shown(&name) } else { stem(&name) };
            (format!("{name}{at} ×{count}"), format!("{count} {how} tasks “{name}”{spawned}."))
        }
        None => (format!("tasks{at} ×{count}"), format!("{count} {how} tasks{spawned}.")),
    }
}

/// The tooltip suffix for a task that ended with an outcome other than `ok`. Empty for any other task.
fn how_it_ended(material: &Material<'_, '_>, task: TaskId) -> String {
    let end = material.trace.lifetime(task).end;
    match end.map(|end| material.trace.event(end).body()) {
        Some(Body::TaskEnd(body)) => match body.how {
            Some(how) if how != "ok" => format!("; outcome: {}", shown(how)),
            _ => String::new(),
        },
        _ => String::new(),
    }
}

//! The options that select events, for `log`, `export`, `test --log` and `run --log`.

use peerscope_report::prints::Selection;
use peerscope_report::report::log::Options;

use super::times::{self, Times};
use super::{Names, Where, names};
use crate::cli::Failure;

#[derive(clap::Args)]
pub(crate) struct Filters {
    /// Show only the lines that the program itself has logged
    #[arg(long)]
    own: bool,
    /// Show only these peers (comma-separated IDs or names)
    #[arg(long, value_name = "PEERS", value_parser = names)]
    peer: Vec<Names>,
    /// Show only these tasks (comma-separated IDs or names)
    #[arg(long, value_name = "TASKS", value_parser = names)]
    task: Vec<Names>,
    /// Show only this term
    #[arg(long)]
    term: Option<u64>,
    /// Show only these topics (comma-separated, such as `vote,log,lock,rpc`)
    #[arg(long, value_name = "TOPICS", value_parser = names)]
    topic: Vec<Names>,
    /// Show only this range of time since the start, such as `1.5s..2s` or `3s..`
    #[arg(long, value_name = "FROM..TO", value_parser = times::parse)]
    time: Option<Times>,
    #[command(flatten)]
    filter: Where,
}

impl Filters {
    pub(crate) fn selection(&self) -> Result<Selection, Failure> {
        let options = Options {
            peers: self.peer.concat(),
            tasks: self.task.concat(),
            term: self.term,
            topics: self.topic.concat(),
            times: self.time.clone().map(|time| time.range),
            ..Options::default()
        };
        Ok(Selection { options, query: self.filter.query()?, is_own: self.own, ..Selection::default() })
    }

    pub(crate) fn are_given(&self) -> bool {
        let has_list = !self.peer.is_empty() || !self.task.is_empty() || !self.topic.is_empty();
        has_list || self.own || self.term.is_some() || self.time.is_some() || !self.filter.text().is_empty()
    }
}

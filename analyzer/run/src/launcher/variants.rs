//! Builds a simulated Go command in the other ways that some of its runs need, each when it is first needed.

use std::sync::Arc;

use peerscope_trace::parallel::lock;

use super::command::{Build, CommandTarget, Variant};
use super::kept;
use crate::Error;
use crate::go::Overlay;
use crate::target::Run;

impl CommandTarget {
    /// Returns the build for a run in real time, or for one without the race detector.
    pub(super) fn variant(&self, run: &Run<'_>) -> Result<Arc<Build>, Error> {
        let variant = match run.seed {
            _ if run.is_plain => Variant::Plain,
            Some(_) if run.without_race => Variant::WithoutRace,
            _ => Variant::RealTime,
        };
        let mut builds = lock(&self.variants);
        if let Some(build) = builds.get(&(run.binary, variant)) {
            return Ok(build.clone());
        }
        let build = self.session.untimed(|| self.build_variant(variant, run))?;
        Ok(builds.entry((run.binary, variant)).or_insert(Arc::new(build)).clone())
    }

    fn build_variant(&self, variant: Variant, run: &Run<'_>) -> Result<Build, Error> {
        let (settings, observer) = (&self.session.checker.settings, self.session.options.observer);
        self.build.overlay.iter().try_for_each(Overlay::take_back_executables)?;
        let overlay = match variant {
            Variant::RealTime => kept::undoing_edits(&self.session, |kept| {
                self.project.as_ref().map(|it| it.restored(kept).instrument(settings, false, observer)).transpose()
            })?,
            Variant::Plain => None,
            Variant::WithoutRace => self.build.overlay.clone(),
        };
        let build = Build { overlay, is_simulated: variant == Variant::WithoutRace, ..Build::default() };
        let prebuilt = self.prebuild(&build, &Run { test: None, others: &[], ..*run });
        if variant == Variant::Plain && prebuilt.is_none() {
            return Err(Error::Refused("plain runs in real time, because their build has failed".into()));
        }
        let binaries = prebuilt.as_ref().zip(self.session.checker.packages.as_ref()).map(|(it, all)| it.direct(all));
        Ok(Build { prebuilt, binaries: binaries.unwrap_or_default(), ..build })
    }
}

//! The `run` subcommand, which runs one variant (such as `buggy` or `fixed`) of a sample program and records its trace.

use std::path::PathBuf;

use peerscope::{Builder, Test};
use peerscope_samples::registry::{self, Sample, Variant};

/// How to run a sample or kernel.
#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    /// Run this variant instead of the first one
    #[arg(long)]
    variant: Option<String>,
    /// Run the variant `fixed`
    #[arg(long, overrides_with = "variant")]
    fixed: bool,
    /// Seed the sample's random choices
    #[arg(long, value_name = "N", default_value_t = 1)]
    seed: u64,
    /// Write the trace to this file [default: NAME.VARIANT.pscope]
    #[arg(short, long, value_name = "FILE")]
    pub(crate) output: Option<PathBuf>,
}

impl Options {
    pub(crate) fn variant(&self) -> Option<&str> {
        if self.fixed { Some("fixed") } else { self.variant.as_deref() }
    }
}

/// Runs the sample in this process. A failure of the sample's own test is expected of a bug, and is not an error.
pub(crate) fn run(name: &str, options: &Options) -> Result<(), String> {
    let (sample, variant) = choose(name, options)?;
    start_recorder(options, sample, variant)?;

    let test = Test::begin(sample.name);
    let verdict = (variant.run)(options.seed);
    test.end(verdict.as_ref().copied().map_err(String::as_str));
    let trace = peerscope::trace_path().unwrap_or_default();
    match verdict {
        Ok(()) => println!("{} ({}): test passed", sample.name, variant.name),
        Err(reason) => println!("{} ({}): test failed: {reason}", sample.name, variant.name),
    }
    println!("trace: {}", trace.display());
    Ok(())
}

fn choose(name: &str, options: &Options) -> Result<(&'static Sample, &'static Variant), String> {
    let sample =
        registry::find(name).ok_or_else(|| format!("unknown sample {name:?}; see `peerscope-samples list`"))?;
    let variant = match options.variant() {
        None => &sample.variants[0],
        Some(name) => sample.variant(name).ok_or_else(|| {
            let names: Vec<_> = sample.variants.iter().map(|variant| variant.name).collect();
            format!("unknown variant {name:?} of {}: expected one of {}", sample.name, names.join(", "))
        })?,
    };
    Ok((sample, variant))
}

/// Starts recording to the `--output` file, or else to the one in the environment, or else in the working directory.
fn start_recorder(options: &Options, sample: &Sample, variant: &Variant) -> Result<(), String> {
    let path = match &options.output {
        Some(path) => path.clone(),
        None if std::env::var_os("PEERSCOPE_TRACE").is_some() && peerscope::is_recording() => {
            peerscope::meta("sample", sample.name);
            peerscope::meta("variant", variant.name);
            peerscope::meta("seed", options.seed);
            return Ok(());
        }
        None => PathBuf::from(format!("{}.{}.pscope", sample.name, variant.name)),
    };
    let builder = Builder::new(path).meta("sample", sample.name).meta("variant", variant.name);
    builder.meta("seed", options.seed).start().map_err(|error| error.to_string())
}

//! The MCP server of Peerscope. It lets an assistant make a test fail, ask why, and confirm a fix.
//!
//! Each tool starts the `peerscope` command, so the assistant gets the same answers as a person at a terminal. The test
//! command is fixed when the server starts, and no argument of a tool can change it beyond selecting a test. An
//! expression to print is compiled into the test, so it may only read values.

mod arguments;
mod child;
mod expression;
mod pages;
mod server;
mod tools;

use std::error::Error;
use std::path::PathBuf;
use std::process::ExitCode;

use clap::Parser;
use rmcp::ServiceExt;

/// Serve Peerscope's tools over the Model Context Protocol, on standard input and output
#[derive(Parser)]
#[command(version)]
struct Args {
    /// The peerscope command
    #[arg(long, value_name = "FILE", default_value = "peerscope")]
    peerscope: PathBuf,
    /// The test command and its arguments, such as `go test ./raft` or `cargo test`
    #[arg(value_name = "CMD", required = true, trailing_var_arg = true, allow_hyphen_values = true)]
    command: Vec<String>,
}

async fn serve(args: Args) -> Result<(), Box<dyn Error>> {
    // A call that is still in progress when the client closes keeps the tools alive, so they cannot own this.
    let scratch = tempfile::Builder::new().prefix("peerscope-mcp").tempdir()?;
    let server = server::Server::new(tools::Tools::new(args.peerscope, args.command, scratch.path().into())?);
    server.serve(rmcp::transport::stdio()).await?.waiting().await?;
    Ok(())
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    match serve(Args::parse()).await {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("peerscope-mcp: {error}");
            ExitCode::from(2)
        }
    }
}
